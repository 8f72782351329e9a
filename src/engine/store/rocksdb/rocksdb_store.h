// The store on RocksDB, in directories of the real file system.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "common/time.h"
#include "engine/store/store.h"
#include "env/executor.h"

namespace rocksdb {
class Env;
}

namespace etalon::store {

struct RocksDbOptions {
  // Path on the file system of the root of the node's Disk: directories of Open are relative to it.
  std::string root;
  // Changes take up to about this much heap; then a checkpoint is taken though nobody asked.
  std::size_t write_buffer_bytes = 64u << 20;
  // Shared by the stores of one factory. It includes indexes, filters and the record cache.
  std::size_t block_cache_bytes = 64u << 20;
  // Deleted ranges are compacted away once they take about this much of the disk.
  std::uint64_t reclaim_bytes = 64u << 20;
  // Those compactions wait this long for further deletions. See reclaim_delay.h.
  Duration reclaim_delay = Duration::zero();
  // Deleted records are compacted away once the store has been idle this long. Zero means never.
  Duration idle_after = std::chrono::seconds(5);
  // The size of the tables that compactions write.
  std::uint64_t table_bytes = 64u << 20;
  // File descriptors for the tables of all stores of one factory. See rocksdb_files.h.
  std::int64_t max_open_tables = 512;
  int compaction_threads = 2;
  // Lowers the CPU priority of RocksDB's compaction threads, which the whole process shares.
  bool nice_compactions = false;
  // Called after each slice of a compaction that is not urgent. May be null.
  std::function<void(std::uint64_t bytes)> pause_compaction = nullptr;
  // Tests turn this off to keep the tables that they have prepared.
  bool auto_compactions = true;
  // Gives each table a copy of its metadata (rocksdb_metadata_copy.h). Existing copies are used
  // either way.
  bool copy_table_metadata = true;
  // Null: the default one of RocksDB. Tests put a failing one here.
  rocksdb::Env* env = nullptr;
};

// Changes are held in a table of our own, whose log is the replica's (delta.h). A checkpoint writes
// them, sorted, as files that RocksDB takes over all at once; so after a crash the store is at
// the last checkpoint that was completed. RocksDB's memtable, log and LOG file are not used; Health
// says what went wrong.
//
// Each store owns three threads: one writes checkpoints, one frees the space of deleted records,
// and one verifies files. `core` gets the completions; it must outlive the stores. The end of a
// Store waits for a running checkpoint or compaction to notice (on a disk that hangs, for ever),
// and writes nothing.
std::unique_ptr<StoreFactory> NewRocksDbFactory(Executor& core, RocksDbOptions options);

// Verifies the checksums of one file of an Export: DATA_LOSS if a table is corrupt. Other files are
// verified when the store is opened. Waits for the disk; thread-safe.
Status VerifyRocksDbFile(const std::string& path);

}  // namespace etalon::store
