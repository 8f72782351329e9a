// Measures the load of a store and makes its compactions pause as compaction_pace.h decides.
//
// RocksDB's rate limiter acts only on whole I/O buffers, which take milliseconds of CPU each. A
// compaction filter is called for every record, so the pacer installs one that keeps them all.
#pragma once

#include <rocksdb/compaction_filter.h>
#include <rocksdb/env.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "common/time.h"
#include "engine/store/rocksdb/rocksdb_catalog.h"

namespace etalon::store {

// Thread-safe. The methods that report the load never wait.
class CompactionPacer final : public rocksdb::CompactionFilterFactory {
 public:
  // `env` supplies the clock, the pauses and the free space of `dir`. It outlives all compactions.
  CompactionPacer(rocksdb::Env& env, std::string dir, std::shared_ptr<const TableCatalog> catalog,
                  std::uint64_t write_buffer_bytes);

  void OnRead() { operations_.fetch_add(1, std::memory_order_relaxed); }
  void OnWrite(std::uint64_t bytes, bool moves_buckets);

  // Called by a compaction after each slice of its input.
  void Pause();

  const char* Name() const override { return "EtalonCompactionPacer"; }
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& context) override;

 private:
  SteadyTime Now() const { return SteadyTime(Duration(env_.NowNanos())); }
  Duration CurrentPause();

  rocksdb::Env& env_;
  const std::string dir_;
  const std::shared_ptr<const TableCatalog> catalog_;
  const std::uint64_t write_buffer_bytes_;
  std::atomic<SteadyTime> moved_at_ = SteadyTime::min();
  // Both count since `decided_at_`.
  std::atomic<std::uint64_t> operations_ = 0;
  std::atomic<std::uint64_t> written_bytes_ = 0;

  std::mutex mutex_;  // Guards everything below.
  SteadyTime decided_at_ = Now();
  Duration pause_ = Duration::zero();
};

}  // namespace etalon::store
