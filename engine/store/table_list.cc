#include "engine/store/table_list.h"

#include <algorithm>
#include <iterator>
#include <span>

namespace etalon::store {
namespace {

std::span<const DeletedRange> RangesOver(const std::vector<DeletedRange>& ranges,
                                         const TableBounds& bounds) {
  const auto first = std::partition_point(ranges.begin(), ranges.end(),
                                          [&](const auto& r) { return r.end <= bounds.smallest; });
  const auto last = std::partition_point(first, ranges.end(),
                                         [&](const auto& r) { return r.begin <= bounds.largest; });
  return {first, last};
}

bool HidesWholeTable(const DeletedRange& range, const TableBounds& bounds) {
  return range.begin <= bounds.smallest && bounds.largest < range.end &&
         bounds.sequence < range.sequence;
}

}  // namespace

std::uint64_t TableInfo::BytesIn(std::string_view begin, std::string_view end) const {
  if (bounds.largest < begin || (!end.empty() && end <= bounds.smallest)) return 0;
  return static_cast<std::uint64_t>(summary->ShareOf(begin, end) * static_cast<double>(bytes));
}

ReclaimPlan PlanReclaim(const TableList& tables, std::uint64_t oldest_snapshot) {
  ReclaimPlan plan;
  for (auto upper = tables.begin(); upper != tables.end(); ++upper) {
    if (upper->summary->deleted().empty()) continue;
    std::uint64_t garbage = 0;
    const bool own = upper->level == tables.back().level && upper->summary->may_hide_own_records();
    for (auto lower = own ? upper : std::next(upper); lower != tables.end(); ++lower) {
      if (lower != upper && lower->level == upper->level && lower->level > 0) continue;
      const bool last_level = lower->level > 0 && lower->level == tables.back().level;
      for (const DeletedRange& range : RangesOver(upper->summary->deleted(), lower->bounds)) {
        const std::uint64_t bytes = lower->BytesIn(range.begin, range.end);
        if (range.sequence > oldest_snapshot) {
          plan.held_bytes += bytes;
          continue;
        }
        garbage += bytes;
        if (last_level && HidesWholeTable(range, lower->bounds)) plan.dead.push_back(&*lower);
      }
    }
    if (garbage > 0) plan.sources.push_back({&*upper, garbage});
    plan.garbage_bytes += garbage;
  }
  // Several deletions may hide the same table.
  std::sort(plan.dead.begin(), plan.dead.end());
  plan.dead.erase(std::unique(plan.dead.begin(), plan.dead.end()), plan.dead.end());
  return plan;
}

}  // namespace etalon::store
