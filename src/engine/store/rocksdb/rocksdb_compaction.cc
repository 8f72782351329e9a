#include "engine/store/rocksdb/rocksdb_compaction.h"

#include <rocksdb/snapshot.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

namespace etalon::store {

std::uint64_t OldestSnapshot(rocksdb::DB& db) {
  // Without this one, the property would be 0 when there is no snapshot.
  const rocksdb::ManagedSnapshot newest(&db);
  std::uint64_t sequence = 0;
  db.GetIntProperty(rocksdb::DB::Properties::kOldestSnapshotSequence, &sequence);
  return sequence;
}

void SetAutoCompactions(rocksdb::DB& db, bool enabled) {
  // The option takes effect even if it cannot be saved.
  db.SetOptions({{"disable_auto_compactions", enabled ? "false" : "true"}}).PermitUncheckedError();
}

void ResumeFileDeletions(rocksdb::DB& db) {
#if ROCKSDB_MAJOR >= 9
  db.EnableFileDeletions().PermitUncheckedError();
#else
  db.EnableFileDeletions(/*force=*/false).PermitUncheckedError();
#endif
}

bool HasSpaceToCompact(rocksdb::DB& db, std::uint64_t bytes) {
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

bool MergeSmallLevel0Tables(rocksdb::DB& db, std::uint64_t max_bytes) {
  constexpr std::size_t kMinTables = 6;
  rocksdb::ColumnFamilyMetaData family;
  db.GetColumnFamilyMetaData(&family);
  std::vector<std::string> names;
  std::uint64_t bytes = 0;
  // They are listed newest first, and only neighbors in that order can be merged.
  for (const rocksdb::SstFileMetaData& file : family.levels.front().files) {
    if (file.being_compacted) return false;
    bytes += file.size;
    if (bytes <= max_bytes && file.largest_seqno > 0) names.push_back(file.name);
  }
  rocksdb::CompactionOptions options;
  options.compression = db.GetOptions().compression;
  return names.size() >= kMinTables && db.CompactFiles(options, names, /*output_level=*/0).ok();
}

}  // namespace etalon::store
