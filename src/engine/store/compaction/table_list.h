// The table files of a store at one moment, and how the space of deleted ranges is freed in them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/store/compaction/table_summary.h"

namespace etalon::store {

// The shape of the levels (docs/internals/store.md, "RocksDB levels").
inline constexpr int kDeepestLevel = 6;  // RocksDB has seven levels by default.
inline constexpr std::size_t kLevel0Trigger = 12;
inline constexpr std::uint64_t kBaseLevelBuffers = 8;
inline constexpr std::uint64_t kLevelRatio = 6;
// Below the base level, a compaction of RocksDB reads about this many tables.
inline constexpr std::uint64_t kTablesPerCompaction = 12;

struct TableInfo {
  std::string name;
  int level = 0;
  std::uint64_t bytes = 0;
  TableBounds bounds;
  std::shared_ptr<const TableSummary> summary;
  std::uint64_t records = 0;
  std::uint64_t deletions = 0;                                // Of single records and of ranges.
  std::shared_ptr<const std::string> sampled_keys = nullptr;  // See KeySampler. May be null.
  std::uint64_t raw_bytes = 0;  // Of its keys and values before compression; 0 if unknown.

  // An empty `end` means no end.
  std::uint64_t BytesIn(std::string_view begin, std::string_view end) const;
};

// Ordered by level, and from new to old within level 0.
using TableList = std::vector<TableInfo>;

// Those of a summary's deleted ranges that overlap `bounds`.
std::span<const DeletedRange> RangesOver(const std::vector<DeletedRange>& ranges,
                                         const TableBounds& bounds);

// Estimates the bytes in [begin, end) that no range deletion in these tables hides.
std::uint64_t LiveBytesIn(const TableList& tables, std::string_view begin, std::string_view end);

// Estimates the size that `raw_bytes` of keys and values will have in a table, from how well these
// tables are compressed. The result is never larger than `raw_bytes`.
std::uint64_t CompressedBytes(const TableList& tables, std::uint64_t raw_bytes);

struct ReclaimPlan {
  // A table with range deletions that hide records in older tables, or in itself if it belongs to
  // the last level.
  struct Source {
    const TableInfo* table = nullptr;
    std::uint64_t garbage_bytes = 0;
  };

  std::vector<Source> sources;
  // Tables of the last level in which every record is deleted. They can simply be removed.
  std::vector<const TableInfo*> dead;
  // Counts each record once, even if several `sources` hide it.
  std::uint64_t garbage_bytes = 0;
  std::uint64_t metadata_bytes = 0;  // The part of the garbage that is not records.
  std::uint64_t held_bytes = 0;      // Deleted, but still visible to a snapshot.
};

// Finds the records that range deletions hide from every snapshot. Records that were written to a
// range after its deletion do not count: they never lie in a deeper level than the deletion. The
// plan points into `tables`. If those are only some of a store's tables, `has_last_level` says
// whether they reach down to its last level.
ReclaimPlan PlanReclaim(const TableList& tables, std::uint64_t oldest_snapshot,
                        bool has_last_level = true);

}  // namespace etalon::store
