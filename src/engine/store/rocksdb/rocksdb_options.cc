#include "engine/store/rocksdb/rocksdb_options.h"

#include <rocksdb/convenience.h>
#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/listener.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <cstdarg>
#include <cstdint>
#include <utility>

#include "engine/store/compaction/table_list.h"
#include "engine/store/write_pressure.h"
#include "env/posix/thread_priority.h"

namespace etalon::store {
namespace {

// The table format, for checkpoints and compactions alike. RocksDB's defaults change between its
// releases, and an older release takes a newer table for a damaged one, so a rollback would discard
// healthy disks. Changing any of these needs a new data format. Every release can also read
// tables without compression.
constexpr std::uint32_t kTableFormatVersion = 5;
constexpr rocksdb::ChecksumType kTableChecksum = rocksdb::kXXH3;
constexpr rocksdb::CompressionType kTableCompression = rocksdb::kLZ4Compression;

// RocksDB's log of itself. It must not go to the disk of the store: once that is full, RocksDB 7.8
// built with its assertions (as Debian does) ends the process at the second line that it cannot
// write.
class NoLog final : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char* /*format*/, va_list /*arguments*/) override {}
};

// On busy cores, calls should not wait for compactions. RocksDB's own setting could starve them.
class NiceCompactions final : public rocksdb::EventListener {
 public:
  void OnCompactionBegin(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& /*job*/) override {
    LowerThreadPriority();
  }
};

rocksdb::BlockBasedTableOptions TableOptions(std::shared_ptr<rocksdb::Cache> cache) {
  rocksdb::BlockBasedTableOptions table;
  table.format_version = kTableFormatVersion;
  table.checksum = kTableChecksum;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  table.block_cache = std::move(cache);
  // Indexes and filters grow with the data, so they are read in partitions and count against the
  // cache, as do the open tables themselves. Only the index of the partitions is never evicted.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  table.cache_index_and_filter_blocks = true;
  table.pin_top_level_index_and_filter = true;
  table.cache_usage_options.options_overrides[rocksdb::CacheEntryRole::kBlockBasedTableReader]
      .charged = rocksdb::CacheEntryRoleOptions::Decision::kEnabled;
  // Read-ahead starts at the third consecutive block, and doubles with each read.
  table.initial_auto_readahead_size = std::size_t{32} << 10;
  table.max_auto_readahead_size = std::size_t{512} << 10;
  return table;
}

void SetCompactionOptions(const RocksDbOptions& options, rocksdb::Options& out) {
  if (options.nice_compactions) out.listeners.push_back(std::make_shared<NiceCompactions>());
  out.disable_auto_compactions = !options.auto_compactions;
  // The pacer's filter would otherwise make RocksDB rewrite every table once a month.
  out.periodic_compaction_seconds = 0;
  out.max_background_flushes = 1;
  out.max_background_compactions = options.compaction_threads;
  // Only one compaction at a time can take files out of level 0, so it is divided.
  out.max_subcompactions = options.compaction_threads >= 4 ? 2 : 1;
  // Each input has a buffer, and all of level 0 may be input.
  out.compaction_readahead_size = options.write_buffer_bytes / kMaxLevel0Files;
  out.target_file_size_base = options.table_bytes;
  // Nothing is written to RocksDB but whole files; the memtable stays empty.
  // Keys are hashed, so each compaction of these files writes all of the next level again.
  out.level0_file_num_compaction_trigger = kLevel0Trigger;
  out.max_bytes_for_level_base = kBaseLevelBuffers * options.write_buffer_bytes;
  // Compactions limit the sustained writes of a large shard. Below RocksDB's ratio of 10 they
  // rewrite less, but the upper levels hold more outdated records: a fifth instead of a ninth.
  out.max_bytes_for_level_multiplier = kLevelRatio;
  out.level0_slowdown_writes_trigger = kMaxLevel0Files;
  out.level0_stop_writes_trigger = kMaxLevel0Files;
  out.soft_pending_compaction_bytes_limit = 0;
  out.hard_pending_compaction_bytes_limit = 0;
  out.level_compaction_dynamic_level_bytes = true;
}

// Nothing reads the options file. Later releases of RocksDB 10 lack this setting.
void TolerateOptionsFileErrors([[maybe_unused]] auto& out) {
  if constexpr (requires { out.fail_if_options_file_error; }) {
    out.fail_if_options_file_error = false;
  }
}

}  // namespace

Status CheckRocksDbLibrary() {
  // RocksDB would report this as an invalid argument, which is translated to data loss.
  const auto supported = rocksdb::GetSupportedCompressions();
  if (std::find(supported.begin(), supported.end(), kTableCompression) == supported.end()) {
    return Internal("the RocksDB library was built without LZ4, which the store requires");
  }
  return OkStatus();
}

rocksdb::Options ToRocksOptions(const RocksDbOptions& options,
                                std::shared_ptr<rocksdb::Cache> cache, OpenMode mode) {
  rocksdb::Options out;
  out.create_if_missing = mode == OpenMode::kFresh;
  out.error_if_exists = mode == OpenMode::kFresh;
  out.paranoid_checks = true;
  out.avoid_flush_during_shutdown = true;
  out.avoid_unnecessary_blocking_io = true;
  out.max_bgerror_resume_count = 0;
  out.max_open_files = -1;  // See rocksdb_files.h.
  TolerateOptionsFileErrors(out);
  out.max_manifest_file_size = std::uint64_t{32} << 20;
  // A file that is synced at its end alone has tens of megabytes to write then, and the replica's
  // log, for which calls wait, stands behind them.
  out.bytes_per_sync = std::uint64_t{256} << 10;
  out.strict_bytes_per_sync = true;
  SetCompactionOptions(options, out);

  out.compression = kTableCompression;
  out.bottommost_compression = kTableCompression;
  out.table_factory.reset(rocksdb::NewBlockBasedTableFactory(TableOptions(std::move(cache))));

  out.info_log = std::make_shared<NoLog>();
  out.stats_dump_period_sec = 0;
  out.stats_persist_period_sec = 0;
  return out;
}

}  // namespace etalon::store
