// Detects the failed reads that a RocksDB iterator does not report.
//
// The merging iterator of RocksDB 7.7 to 8.5.1 loses the error of a table in three cases: when it
// steps into the next file of a level, when it steps over a key that a range deletion of the same
// level covers, and when a range deletion makes it seek again after the error. It then continues
// without that level and with an OK status, so records are missing and overwritten values return.
//
// The guard therefore observes the table reader below it. An iterator reads on the calling thread,
// and each block that misses the block cache is added to the cache once it has been read, verified
// and decompressed. A miss without an addition is a failed read, whether the cause is permanent or
// transient. This needs no I/O of its own, and a failure is known before the iterator's next
// position is used.
#pragma once

#include <rocksdb/options.h>
#include <rocksdb/status.h>
#include <rocksdb/version.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

namespace etalon::store {

// Lookups in the block cache by the store's readers. A miss counts when it leads to a file read.
struct CacheCounters {
  std::atomic<std::uint64_t> hits = 0;
  std::atomic<std::uint64_t> misses = 0;
};

// One guard belongs to one iterator. The database needs a block cache, and the iterator must read
// with fill_cache and without async_io, which are the defaults; otherwise intact blocks are
// reported as failed.
class ReadGuard {
 public:
  // From 8.7 on, RocksDB reports these errors itself, and a guard must not be used: its read-ahead
  // probes the cache for blocks that it may never read, which looks like a failure.
  static constexpr bool kNeeded = ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR < 807;

  // Makes a database that is opened with `options` report to guards. Sets `options.statistics`.
  static std::shared_ptr<const CacheCounters> Install(rocksdb::DBOptions& options);

  // Runs an operation that creates or moves the iterator.
  template <class Operation>
  void Run(const Operation& operation) {
    Begin();
    operation();
    End();
  }

  // The first failure of any operation: the file system's error, or Corruption if the bytes were
  // read but are not a valid block.
  const rocksdb::Status& status() const { return status_; }

 private:
  class Tickers;
  class FileListener;

  void Begin();
  void End();
  void FailIfBlockPending();

  rocksdb::Status status_;
  bool block_pending_ = false;  // A block missed the cache and has not been added yet.
  // The latest file read.
  std::string read_path_;
  std::uint64_t read_offset_ = 0;
  rocksdb::Status read_status_;
};

}  // namespace etalon::store
