// The block cache of a RocksDB store.
#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/version.h>

#include <cstddef>
#include <memory>

// The interface that a cache implements changes in later releases.
#if ROCKSDB_MAJOR == 7 && ROCKSDB_MINOR <= 8
#define ETALON_CACHE_DROPS_BULK_READS
#endif

namespace etalon::store {

// Blocks that were hit twice, indexes and filters are evicted last. With
// ETALON_CACHE_DROPS_BULK_READS, a data block that is read in mode kBulk is not kept at all.
std::shared_ptr<rocksdb::Cache> NewBlockCache(std::size_t bytes);

}  // namespace etalon::store
