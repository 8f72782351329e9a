// Plans compactions for a disk that lacks the space for RocksDB's own.
//
// RocksDB merges all of level 0 with all of the next level, and frees the inputs only at the end.
// A small compaction does the same work in pieces. It first cuts a table where the tables of the
// next level begin, and then merges one piece at a time (docs/internals/store.md, "Low space").
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/store/compaction/table_list.h"

namespace etalon::store {

struct CompactionSpace {
  std::uint64_t free_bytes = 0;
  std::uint64_t reserve_bytes = 0;  // As in Store::SetReserve.
  // These are as in RocksDbOptions.
  std::uint64_t write_buffer_bytes = 0;
  std::uint64_t table_bytes = 0;
  int threads = 1;

  // Whether the owner may be rejecting writes, which it accepts again at twice the reserve.
  bool IsFull() const { return free_bytes / 2 < reserve_bytes; }
  // Whether the disk is full, or RocksDB's compactions could take a part of the reserve.
  bool IsLow(const TableList& tables) const;
  // Whether a level has tables although the next one is smaller than a base level. Small
  // compactions empty such a level, but RocksDB 7.8 would keep it and let it grow.
  bool HasSurplusLevel(const TableList& tables) const;
  // The most that a small compaction may write. That leaves a quarter of the reserve to deletes,
  // unless less than half of the reserve is free.
  std::uint64_t Limit() const;
};

struct SmallCompaction {
  std::vector<std::string> inputs;  // The names of tables.
  int output_level = 0;
  std::uint64_t table_bytes = 0;  // The size at which an output ends.
  std::vector<std::string> cuts;  // Each of these keys begins a new output.
  bool in_place = false;          // The inputs are in the output level.
};

// Selects the tables that are to move to the last level, because that frees space. May be null.
using TableFilter = std::function<bool(const TableInfo&)>;

// Returns the next compaction that is due and fits. Levels above their size come first, and then
// the `wanted` tables. `settled` has the outputs of the compactions in place since the last other
// one. They are not rewritten again, so every sequence of compactions ends.
std::optional<SmallCompaction> PlanSmallCompaction(const TableList& tables,
                                                   const CompactionSpace& space,
                                                   std::uint64_t oldest_snapshot,
                                                   const std::set<std::string>& settled,
                                                   const TableFilter& wanted);

// Whether deletions amount to more than 1 % of the tables' entries.
bool HasManyDeletions(const TableList& tables);

}  // namespace etalon::store
