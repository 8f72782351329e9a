// Divides the changes of a checkpoint into tables (docs/internals/store.md, "Bulk ingestion").
//
// RocksDB puts an ingested table into the deepest level if the database has no key in its range.
// Sorted runs that fill such a gap therefore get a table of their own, which no compaction has to
// carry through the levels.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "engine/store/delta.h"
#include "engine/store/keys.h"
#include "engine/store/store.h"

namespace etalon::store {

// In one checkpoint. The changes between two of them need a table in level 0, which is expensive.
inline constexpr std::size_t kMaxBulkTables = 8;

// The changes of the keys in [begin, end). An empty `end` means no end.
struct TablePlan {
  std::string begin;
  std::string end;
  std::vector<KeyRange> deletions;  // Sorted, and within those bounds.
  bool bulk = false;                // The database has no key within them.
};

// Returns tables in key order, none of them empty, that together have the effect of `delta`.
// `existing` is an unbounded iterator over the database. It is moved a bounded number of times,
// apart from seeks to deleted ranges that turn out to be empty. If it fails, the plan is still
// correct. A gap is used only for runs of at least `min_bulk_bytes`.
std::vector<TablePlan> PlanCheckpoint(const Delta& delta, Iterator& existing,
                                      std::uint64_t min_bulk_bytes);

}  // namespace etalon::store
