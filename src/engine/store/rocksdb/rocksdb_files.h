// How RocksDB reaches its table files: by the read mode of the calling thread, and within a limit
// of file descriptors.
//
// RocksDB's own means do not suffice in version 7.8. With kBlockCacheTier it still reads index
// partitions and reads ahead. With max_open_files it reports a table that is not open as a record
// with an empty value, and an iterator may skip that table. So RocksDB keeps every table open, and
// this layer withholds the disk and the descriptors.
#pragma once

#include <rocksdb/env.h>
#include <rocksdb/io_status.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "engine/store/store.h"

namespace etalon::store {

// Turns the failure of a read into Corruption. RocksDB reports failed reads and failed writes
// alike, as IOError, but only the latter end the process.
rocksdb::IOStatus AsDamage(const rocksdb::IOStatus& status);
// The same for opening a file, which may also fail for reasons such as a lack of descriptors.
rocksdb::IOStatus AsDamageIfUnreadable(const rocksdb::IOStatus& status);

// Sets the read mode of this thread for its lifetime. Scopes do not nest. An `exact` scope reads
// only the blocks that it needs, so that a bad sector does not fail the blocks before it.
class ReadScope {
 public:
  explicit ReadScope(ReadMode mode, bool exact = false);
  ~ReadScope();
  ReadScope(const ReadScope&) = delete;
  ReadScope& operator=(const ReadScope&) = delete;
  ReadScope(ReadScope&&) = delete;
  ReadScope& operator=(ReadScope&&) = delete;

  // Null outside a scope, as in a compaction.
  static std::optional<ReadMode> Current();
};

// An Env over the files of `base`, in which reads of a table fail in mode kCached, and read ahead
// into a growing buffer in mode kBulk. Up to `max_open_tables` tables keep a descriptor; any
// further one is opened for each read. Failed reads are Corruption. Writes pass through
// NewFullDiskGuard.
std::shared_ptr<rocksdb::Env> NewTableEnv(const rocksdb::Env& base, std::int64_t max_open_tables);

}  // namespace etalon::store
