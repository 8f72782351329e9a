#include "engine/store/compaction/table_list.h"

#include <algorithm>
#include <cmath>
#include <deque>
#include <iterator>
#include <map>
#include <span>
#include <utility>

#include "engine/store/keys.h"

namespace etalon::store {
namespace {

bool HidesWholeTable(const DeletedRange& range, const TableBounds& bounds) {
  return range.begin <= bounds.smallest && bounds.largest < range.end &&
         bounds.sequence < range.sequence;
}

// The deletions that hide records of one table.
struct Deletions {
  std::vector<const DeletedRange*> all;
  std::vector<const DeletedRange*> seen_by_all_snapshots;
};

// Ranges overlap if a bucket left, came back and left again before a compaction.
std::uint64_t BytesInUnion(const TableInfo& table, std::vector<const DeletedRange*> ranges) {
  std::sort(ranges.begin(), ranges.end(),
            [](const auto* a, const auto* b) { return a->begin < b->begin; });
  std::uint64_t bytes = 0;
  std::string_view counted_until;
  for (const DeletedRange* range : ranges) {
    if (range->end <= counted_until) continue;
    bytes += table.BytesIn(std::max<std::string_view>(range->begin, counted_until), range->end);
    counted_until = range->end;
  }
  return bytes;
}

}  // namespace

std::span<const DeletedRange> RangesOver(const std::vector<DeletedRange>& ranges,
                                         const TableBounds& bounds) {
  const auto first = std::partition_point(ranges.begin(), ranges.end(),
                                          [&](const auto& r) { return r.end <= bounds.smallest; });
  const auto last = std::partition_point(first, ranges.end(),
                                         [&](const auto& r) { return r.begin <= bounds.largest; });
  return {first, last};
}

std::uint64_t TableInfo::BytesIn(std::string_view begin, std::string_view end) const {
  if (bounds.largest < begin || (!end.empty() && end <= bounds.smallest)) return 0;
  return static_cast<std::uint64_t>(summary->ShareOf(begin, end) * static_cast<double>(bytes));
}

std::uint64_t LiveBytesIn(const TableList& tables, std::string_view begin, std::string_view end) {
  const TableBounds wanted{std::string(begin), std::string(end)};
  std::deque<DeletedRange> clipped;
  std::vector<const DeletedRange*> newer;
  std::uint64_t live = 0;
  for (const TableInfo& table : tables) {
    if (const std::uint64_t bytes = table.BytesIn(begin, end); bytes > 0) {
      live += bytes - std::min(bytes, BytesInUnion(table, newer));
    }
    for (const DeletedRange& range : RangesOver(table.summary->deleted(), wanted)) {
      clipped.push_back(
          {std::max(range.begin, wanted.smallest), std::min(range.end, wanted.largest)});
      newer.push_back(&clipped.back());
    }
  }
  return live;
}

std::uint64_t CompressedBytes(const TableList& tables, std::uint64_t raw_bytes) {
  if (raw_bytes == 0) return 0;
  std::uint64_t before = 0;
  std::uint64_t after = 0;
  for (const TableInfo& table : tables) {
    before += table.raw_bytes;
    after += std::min(table.bytes, table.raw_bytes);
  }
  if (after == before) return raw_bytes;
  const double ratio = static_cast<double>(after) / static_cast<double>(before);
  return static_cast<std::uint64_t>(std::ceil(ratio * static_cast<double>(raw_bytes)));
}

ReclaimPlan PlanReclaim(const TableList& tables, std::uint64_t oldest_snapshot,
                        bool has_last_level) {
  ReclaimPlan plan;
  const int last = has_last_level && !tables.empty() ? tables.back().level : -1;
  std::map<const TableInfo*, Deletions> hidden;
  for (auto upper = tables.begin(); upper != tables.end(); ++upper) {
    if (upper->summary->deleted().empty()) continue;
    std::uint64_t garbage = 0;
    const bool own = upper->level == last && upper->summary->may_hide_own_records();
    for (auto lower = own ? upper : std::next(upper); lower != tables.end(); ++lower) {
      if (lower != upper && lower->level == upper->level && lower->level > 0) continue;
      const bool last_level = lower->level > 0 && lower->level == last;
      for (const DeletedRange& range : RangesOver(upper->summary->deleted(), lower->bounds)) {
        Deletions& deletions = hidden[&*lower];
        deletions.all.push_back(&range);
        if (range.sequence > oldest_snapshot) continue;
        deletions.seen_by_all_snapshots.push_back(&range);
        garbage += lower->BytesIn(range.begin, range.end);
        if (last_level && HidesWholeTable(range, lower->bounds)) plan.dead.push_back(&*lower);
      }
    }
    if (garbage > 0) plan.sources.push_back({&*upper, garbage});
  }
  for (auto& [table, deletions] : hidden) {
    const bool held = deletions.all.size() > deletions.seen_by_all_snapshots.size();
    std::vector<const DeletedRange*> metadata = deletions.seen_by_all_snapshots;
    std::erase_if(metadata, [](const auto* range) { return !range->end.starts_with(kMetaPrefix); });
    plan.metadata_bytes += BytesInUnion(*table, std::move(metadata));
    const std::uint64_t garbage = BytesInUnion(*table, std::move(deletions.seen_by_all_snapshots));
    plan.garbage_bytes += garbage;
    if (!held) continue;
    plan.held_bytes += std::max(BytesInUnion(*table, std::move(deletions.all)), garbage) - garbage;
  }
  // Several deletions may hide the same table.
  std::sort(plan.dead.begin(), plan.dead.end());
  plan.dead.erase(std::unique(plan.dead.begin(), plan.dead.end()), plan.dead.end());
  return plan;
}

}  // namespace etalon::store
