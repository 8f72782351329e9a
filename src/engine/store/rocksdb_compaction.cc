#include "engine/store/rocksdb_compaction.h"

#include <rocksdb/snapshot.h>

#include <algorithm>

namespace etalon::store {

std::uint64_t OldestSnapshot(rocksdb::DB& db) {
  // Without this one, the property would be 0 when there is no snapshot.
  const rocksdb::ManagedSnapshot newest(&db);
  std::uint64_t sequence = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kOldestSnapshotSequence, &sequence);
  return sequence;
}

bool HasSpaceToCompact(rocksdb::DB& db, std::uint64_t bytes) {
  constexpr std::uint64_t kTablesPerCompaction = 12;
  const std::uint64_t needed = kTablesPerCompaction * db.GetOptions().target_file_size_base;
  std::uint64_t free = 0;
  return db.GetEnv()->GetFreeSpace(db.GetName(), &free).ok() && free >= std::min(bytes, needed);
}

bool CompactRangeOf(rocksdb::DB& db, const TableInfo& table) {
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  const rocksdb::Slice begin(table.bounds.smallest);
  const rocksdb::Slice end(table.bounds.largest);
  return db.CompactRange(options, &begin, &end).ok();
}

}  // namespace etalon::store
