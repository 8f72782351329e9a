// Opens RocksDB stores without changing their directories, which may be on a read-only volume.
#pragma once

#include <memory>
#include <string>

#include "common/status.h"
#include "engine/store/rocksdb/rocksdb_store.h"
#include "engine/store/store.h"
#include "env/executor.h"
#include "env/posix/fd.h"

namespace etalon::storage {

// Excludes the holder of a DirLock until the result is closed. Unlike that, it writes nothing.
Result<Fd> LockForReading(const std::string& dir);

// RocksDB writes a new manifest at every start, and removes the files that it does not list. So
// each store runs in a temporary directory, with symbolic links to its files. That is in $TMPDIR,
// or else in /dev/shm, and is removed with the factory. The stores never compact, and must not be
// written to.
Result<std::unique_ptr<store::StoreFactory>> NewShadowFactory(Executor& core,
                                                              store::RocksDbOptions options);

}  // namespace etalon::storage
