// Works around three faults that RocksDB 7.8 has on a full disk. It normally stops at the first
// failure; the store keeps it running.
//
//  * If it fails to switch to a new manifest, it later deletes the one that CURRENT still names.
//  * It deletes the new tables of a failed update, although the update may be in the manifest.
//  * It fails an assertion if a compaction drops all its records and cannot write the empty table.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/file_system.h>

#include <memory>

namespace etalon::store {

// A file system over `base` that never deletes the current manifest, cuts a manifest back to its
// last sync when it is closed, and creates a table only if an empty one fits. It also leaves at
// most one update of a manifest unsynced, which rocksdb_manifest.h relies on.
std::shared_ptr<rocksdb::FileSystem> NewFullDiskGuard(
    const std::shared_ptr<rocksdb::FileSystem>& base);

// Succeeds only if the manifest can be written. Waits for the disk.
rocksdb::Status WriteEmptyManifestUpdate(rocksdb::DB& db);

// Tries to make a database on that file system continue in a new manifest, which lists only its
// current tables. RocksDB 7.8 has no call for this, but does so after a failed update. So an empty
// update fails as it would on a full disk. Waits for the disk.
void StartNewManifest(rocksdb::DB& db);

}  // namespace etalon::store
