// Measures how much of each table belongs to deleted records, however they were deleted.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "engine/store/compaction/table_list.h"

namespace etalon::store {

struct Survey {
  // The tables in whose key range a tenth of the bytes is deleted. The deepest comes last.
  std::vector<TableInfo> wasteful;
  std::uint64_t live_bytes = 0;  // Of all tables.
  std::uint64_t sequence = 0;    // Older snapshots may still see the deleted records.
};

// Looks up the sampled keys of each table, and so waits for the disk. Less garbage than `min_bytes`
// does not make a table wasteful. Returns nullopt as soon as `cancelled` returns true.
std::optional<Survey> SurveyTables(rocksdb::DB& db, const TableList& tables,
                                   std::uint64_t min_bytes, const std::function<bool()>& cancelled);

}  // namespace etalon::store
