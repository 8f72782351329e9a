#include "engine/store/compaction/small_compactions.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <utility>

namespace etalon::store {
namespace {

// Adjacent tables of one level.
using Tables = std::span<const TableInfo>;

std::uint64_t Excess(std::uint64_t bytes, std::uint64_t over) {
  return bytes - std::min(bytes, over);
}

std::uint64_t BytesOf(Tables tables) {
  std::uint64_t bytes = 0;
  for (const TableInfo& table : tables) bytes += table.bytes;
  return bytes;
}

Tables LevelOf(const TableList& tables, int level) {
  return {std::ranges::lower_bound(tables, level, {}, &TableInfo::level),
          std::ranges::upper_bound(tables, level, {}, &TableInfo::level)};
}

// The next level that has tables. The result is empty if there is none.
Tables LevelBelow(const TableList& tables, int level) {
  const auto next = std::ranges::upper_bound(tables, level, {}, &TableInfo::level);
  return next == tables.end() ? Tables() : LevelOf(tables, next->level);
}

// A range deletion can continue in the next table. RocksDB compacts such tables only together.
bool Touch(const TableInfo& left, const TableInfo& right) {
  return left.bounds.largest >= right.bounds.smallest;
}

// Divides a level other than 0 into the runs of tables that can be compacted by themselves.
std::vector<Tables> RunsOf(Tables level) {
  std::vector<Tables> runs;
  for (std::size_t begin = 0, end = 1; begin < level.size(); begin = end++) {
    while (end < level.size() && Touch(level[end - 1], level[end])) ++end;
    runs.push_back(level.subspan(begin, end - begin));
  }
  return runs;
}

// The runs of `level` that a compaction of `upper` into it reads.
Tables Overlap(Tables level, Tables upper) {
  TableBounds all = upper.front().bounds;
  for (const TableInfo& table : upper) {
    all.smallest = std::min(all.smallest, table.bounds.smallest);
    all.largest = std::max(all.largest, table.bounds.largest);
  }
  auto first = std::ranges::partition_point(
      level, [&](const TableInfo& table) { return table.bounds.largest < all.smallest; });
  auto end = std::ranges::partition_point(
      level, [&](const TableInfo& table) { return table.bounds.smallest <= all.largest; });
  if (first >= end) return {};
  while (first != level.begin() && Touch(first[-1], *first)) --first;
  while (end != level.end() && Touch(end[-1], *end)) ++end;
  return {first, end};
}

class SmallCompactionPlanner {
 public:
  SmallCompactionPlanner(const TableList& tables, const CompactionSpace& space,
                         std::uint64_t oldest_snapshot, const std::set<std::string>& settled)
      : tables_(tables),
        oldest_snapshot_(oldest_snapshot),
        settled_(settled),
        base_bytes_(kBaseLevelBuffers * space.write_buffer_bytes),
        limit_(space.Limit()),
        spare_(std::min(Excess(space.free_bytes, space.reserve_bytes),
                        kTablesPerCompaction * space.table_bytes)),
        table_bytes_(std::clamp(space.reserve_bytes / 8, space.table_bytes / 8, space.table_bytes)),
        piece_bytes_(std::min(2 * table_bytes_, limit_ / 2)) {}

  // The deepest level comes first, so that level 0 fills up and slows the writers if they are
  // faster than these compactions.
  std::optional<SmallCompaction> RestoreLevelSizes() const {
    for (int level = kDeepestLevel - 1; level > 0; --level) {
      // RocksDB would have no level above one that is smaller than the base level.
      const std::uint64_t below = BytesOf(LevelBelow(tables_, level));
      const std::uint64_t target = below < base_bytes_ ? 0 : below / kLevelRatio;
      if (below == 0 || BytesOf(LevelOf(tables_, level)) <= target) continue;
      if (auto plan = PushDown(level, nullptr)) return plan;
    }
    // Its tables leave while there is still space for each of them.
    const Tables level0 = LevelOf(tables_, 0);
    const bool due =
        level0.size() >= kLevel0Trigger || BytesOf(level0) > std::max(spare_, table_bytes_);
    return due ? PushLevel0() : std::nullopt;
  }

  // The top level comes first, so that the last one is rewritten only once.
  std::optional<SmallCompaction> PushWanted(const TableFilter& wanted) const {
    // Deletions free nothing while an older snapshot is open.
    const TableFilter ready = [&](const TableInfo& table) {
      return table.bounds.sequence <= oldest_snapshot_ && wanted(table);
    };
    if (std::ranges::any_of(LevelOf(tables_, 0), ready)) {
      if (auto plan = PushLevel0()) return plan;
    }
    for (int level = 1; level <= kDeepestLevel; ++level) {
      if (auto plan = PushDown(level, ready)) return plan;
    }
    return std::nullopt;
  }

 private:
  // Moves the oldest tables of level 0 into an empty level, where they need no other input.
  std::optional<SmallCompaction> PushLevel0() const {
    const Tables level0 = LevelOf(tables_, 0);
    const Tables next = LevelBelow(tables_, 0);
    const int level = next.empty() ? kDeepestLevel : std::max(next.front().level - 1, 1);
    const Tables output = LevelOf(tables_, level);
    const auto space_for = [&](Tables oldest) { return SpaceFor(oldest, Overlap(output, oldest)); };
    std::size_t count = 1;
    while (count < level0.size() && space_for(level0.last(count + 1)) <= UsualBytes()) ++count;
    const Tables oldest = level0.last(count);
    if (space_for(oldest) > limit_) return std::nullopt;
    SmallCompaction plan = Merge(oldest, Overlap(output, oldest), level);
    plan.cuts = CutsFor(LevelBelow(tables_, level));
    return plan;
  }

  std::optional<SmallCompaction> PushDown(int level, const TableFilter& wanted) const {
    const Tables below = LevelBelow(tables_, level);
    std::vector<std::pair<double, Tables>> runs;  // The cheapest comes first.
    for (const Tables run : RunsOf(LevelOf(tables_, level))) {
      if (wanted && std::ranges::none_of(run, wanted)) continue;
      const auto rewritten = static_cast<double>(BytesOf(Overlap(below, run)));
      runs.emplace_back(rewritten / static_cast<double>(BytesOf(run) + 1), run);
    }
    std::ranges::stable_sort(runs, {}, &std::pair<double, Tables>::first);
    for (const auto& [cost, run] : runs) {
      if (auto plan = below.empty() ? DropDeletions(run) : MergeOrCut(run, below)) return plan;
    }
    return std::nullopt;
  }

  std::optional<SmallCompaction> MergeOrCut(Tables run, Tables below) const {
    const Tables overlap = Overlap(below, run);
    const std::uint64_t needed = SpaceFor(run, overlap);
    if (needed > UsualBytes() && MayRewrite(run)) {
      SmallCompaction plan = Merge(run, {}, run.front().level);
      plan.cuts = CutsFor(overlap);
      if (!plan.cuts.empty()) return plan;
    }
    if (needed > limit_) return std::nullopt;
    return Merge(run, overlap, below.front().level);
  }

  // The last level has deletions if a compaction kept them for a snapshot.
  std::optional<SmallCompaction> DropDeletions(Tables run) const {
    const auto deletes = [](const TableInfo& table) { return table.deletions > 0; };
    if (std::ranges::none_of(run, deletes) || !MayRewrite(run)) return std::nullopt;
    return Merge(run, {}, run.front().level);
  }

  bool MayRewrite(Tables run) const {
    const auto settled = [this](const TableInfo& table) { return settled_.contains(table.name); };
    return !std::ranges::all_of(run, settled) && SpaceFor(run, {}) <= limit_;
  }

  SmallCompaction Merge(Tables upper, Tables lower, int level) const {
    SmallCompaction plan;
    for (const Tables tables : {upper, lower}) {
      for (const TableInfo& table : tables) plan.inputs.push_back(table.name);
    }
    plan.output_level = level;
    plan.table_bytes = table_bytes_;
    plan.in_place = upper.front().level == level;
    return plan;
  }

  // Makes each output overlap only a piece of `below`.
  std::vector<std::string> CutsFor(Tables below) const {
    std::vector<std::string> cuts;
    std::uint64_t bytes = 0;
    for (const Tables run : RunsOf(below)) {
      if (bytes > 0 && bytes + BytesOf(run) > piece_bytes_) {
        cuts.push_back(run.front().bounds.smallest);
        bytes = 0;
      }
      bytes += BytesOf(run);
    }
    return cuts;
  }

  // The margin covers the space that RocksDB allocates ahead of its writes.
  std::uint64_t SpaceFor(Tables upper, Tables lower) const {
    TableList inputs(upper.begin(), upper.end());
    inputs.insert(inputs.end(), lower.begin(), lower.end());
    const bool has_last_level = inputs.back().level == tables_.back().level;
    const std::uint64_t output = Excess(
        BytesOf(inputs), PlanReclaim(inputs, oldest_snapshot_, has_last_level).garbage_bytes);
    return output + output / 8;
  }

  // A compaction takes more only if it cannot be divided. One that takes a part of the reserve
  // makes the disk count as full, so it may do that only where less than twice the reserve is free.
  std::uint64_t UsualBytes() const { return std::min(limit_, std::max(spare_, 2 * piece_bytes_)); }

  const TableList& tables_;
  const std::uint64_t oldest_snapshot_;
  const std::set<std::string>& settled_;
  const std::uint64_t base_bytes_;
  const std::uint64_t limit_;
  const std::uint64_t spare_;  // Above the reserve.
  const std::uint64_t table_bytes_;
  const std::uint64_t piece_bytes_;
};

}  // namespace

bool CompactionSpace::IsLow(const TableList& tables) const {
  // A level that is much larger than this has an empty base level above it.
  const std::uint64_t base =
      std::min(BytesOf(LevelBelow(tables, 0)), 2 * kBaseLevelBuffers * write_buffer_bytes);
  const std::uint64_t deeper = kTablesPerCompaction * table_bytes * std::clamp(threads - 1, 1, 2);
  const std::uint64_t inputs =
      std::min(BytesOf(tables), BytesOf(LevelOf(tables, 0)) + base + deeper);
  // The next checkpoint is both written and compacted before the space is measured again.
  return IsFull() || free_bytes - reserve_bytes < inputs + 2 * write_buffer_bytes;
}

bool CompactionSpace::HasSurplusLevel(const TableList& tables) const {
  for (int level = 1; level < kDeepestLevel; ++level) {
    const std::uint64_t below = BytesOf(LevelBelow(tables, level));
    const bool surplus = below > 0 && below < kBaseLevelBuffers * write_buffer_bytes;
    if (surplus && !LevelOf(tables, level).empty()) return true;
  }
  return false;
}

std::uint64_t CompactionSpace::Limit() const {
  return std::max(Excess(free_bytes, reserve_bytes / 4), free_bytes / 2);
}

std::optional<SmallCompaction> PlanSmallCompaction(const TableList& tables,
                                                   const CompactionSpace& space,
                                                   std::uint64_t oldest_snapshot,
                                                   const std::set<std::string>& settled,
                                                   const TableFilter& wanted) {
  const SmallCompactionPlanner planner(tables, space, oldest_snapshot, settled);
  std::optional<SmallCompaction> plan = planner.RestoreLevelSizes();
  return plan || !wanted ? plan : planner.PushWanted(wanted);
}

bool HasManyDeletions(const TableList& tables) {
  std::uint64_t entries = 0;
  std::uint64_t deletions = 0;
  for (const TableInfo& table : tables) {
    entries += table.records + table.deletions;
    deletions += table.deletions;
  }
  return deletions > entries / 100;
}

}  // namespace etalon::store
