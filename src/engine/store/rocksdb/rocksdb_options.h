// The settings that the store gives to RocksDB.
#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/options.h>

#include <cstddef>
#include <memory>

#include "common/status.h"
#include "engine/store/rocksdb/rocksdb_store.h"

namespace etalon::store {

// INTERNAL if the RocksDB library lacks something that the table format needs.
Status CheckRocksDbLibrary();

// Sets everything but the Env and the listeners.
rocksdb::Options ToRocksOptions(const RocksDbOptions& options,
                                std::shared_ptr<rocksdb::Cache> cache, OpenMode mode);

}  // namespace etalon::store
