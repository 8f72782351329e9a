// Keeps and uses the copies of a database's metadata (rocksdb_metadata_copy.h).
#pragma once

#include <rocksdb/env.h>
#include <rocksdb/listener.h>

#include <functional>
#include <memory>
#include <string>

namespace etalon::store {

// An Env over `base` for the database in `dir`. It copies each synced update of a manifest, and
// deletes a copy with its original. It reads a manifest through its copy, and without a torn
// last update. It reads tables through their copies while `damaged` returns true.
std::shared_ptr<rocksdb::Env> NewMetadataEnv(const rocksdb::Env& base, std::string dir,
                                             std::function<bool()> damaged);

// Copies the metadata of each table that a compaction writes or the store ingests.
std::shared_ptr<rocksdb::EventListener> NewMetadataCopier(const rocksdb::Env& base,
                                                          std::function<bool()> has_space);

// Removes the copies whose original is gone, as after a crash or the run of an older version.
void RemoveOrphanedCopies(const rocksdb::Env& base, const std::string& dir);

}  // namespace etalon::store
