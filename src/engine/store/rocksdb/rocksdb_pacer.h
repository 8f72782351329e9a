// Measures the load of a store and makes its compactions pause when compaction_pace.h says so.
//
// RocksDB's rate limiter acts only on whole I/O buffers, which take milliseconds of CPU each. A
// compaction filter is called for every record, so the pacer installs one that keeps them all.
#pragma once

#include <rocksdb/compaction_filter.h>
#include <rocksdb/env.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "common/time.h"
#include "engine/store/rocksdb/rocksdb_catalog.h"

namespace etalon::store {

// Thread-safe. The methods that report the load never wait.
class CompactionPacer final : public rocksdb::CompactionFilterFactory {
 public:
  // `env` supplies the clock and the free space of `dir`. It outlives all compactions. `pause` is
  // RocksDbOptions::pause_compaction.
  CompactionPacer(rocksdb::Env& env, std::string dir, std::shared_ptr<const TableCatalog> catalog,
                  std::uint64_t write_buffer_bytes, std::function<void(std::uint64_t)> pause);

  void OnWrite(std::uint64_t bytes) { written_bytes_.fetch_add(bytes, std::memory_order_relaxed); }

  // Called by a compaction after each slice of its input.
  void Pause(std::uint64_t bytes);

  const char* Name() const override { return "EtalonCompactionPacer"; }
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& context) override;

 private:
  SteadyTime Now() const { return SteadyTime(Duration(env_.NowNanos())); }
  bool Yields();

  rocksdb::Env& env_;
  const std::string dir_;
  const std::shared_ptr<const TableCatalog> catalog_;
  const std::uint64_t write_buffer_bytes_;
  const std::function<void(std::uint64_t)> pause_;
  std::atomic<std::uint64_t> written_bytes_ = 0;  // Since `decided_at_`.

  std::mutex mutex_;  // Guards everything below.
  SteadyTime decided_at_ = Now();
  bool yields_ = false;
};

}  // namespace etalon::store
