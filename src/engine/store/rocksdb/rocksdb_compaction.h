// What the compactions that free space have in common.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>

#include "engine/store/compaction/table_list.h"

namespace etalon::store {

// The sequence number of the oldest snapshot, or the latest one if there is no snapshot.
std::uint64_t OldestSnapshot(rocksdb::DB& db);

// Turns the compactions that RocksDB starts by itself on or off.
void SetAutoCompactions(rocksdb::DB& db, bool enabled);

// Undoes one DisableFileDeletions.
void ResumeFileDeletions(rocksdb::DB& db);

// Whether the disk has space for one compaction of a store that keeps at most `bytes`. One that
// runs out of space would stop the deletes too, and would be repeated.
bool HasSpaceToCompact(rocksdb::DB& db, std::uint64_t bytes);

// Compacts the table's key range through all levels. Waits, and returns whether it succeeded.
bool CompactRangeOf(rocksdb::DB& db, const TableInfo& table);

// Merges the newest tables of level 0 into one, if many of them take at most `max_bytes` together.
// Waits for that compaction, and returns whether it succeeded.
bool MergeSmallLevel0Tables(rocksdb::DB& db, std::uint64_t max_bytes);

}  // namespace etalon::store
