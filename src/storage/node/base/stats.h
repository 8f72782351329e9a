// Counters of one storage process, shown by Admin.Info. Core executor only.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "common/status.h"
#include "engine/balance/busiest_buckets.h"
#include "proto/functions.h"
#include "proto/latency_histogram.h"

namespace etalon::storage {

struct Stats {
  static constexpr std::uint64_t kBytesPerRead = 4096;

  // The calls since BudgetDriver last took them, and the sum of their CallTimer::Waited.
  struct CallWaits {
    std::uint64_t calls = 0;
    Duration time{};
  };

  CallWaits call_waits;
  // An estimate of the blocks that calls would read from the disk without the page cache.
  std::uint64_t reads = 0;
  LatencyHistogram call_seconds;
  LatencyHistogram fsync_seconds;      // the disk's time for each group of the log, with its sync
  LatencyHistogram freeze_seconds{2};  // people want 5 ms: 6.4 would say little
  LatencyHistogram loop_lag_seconds;
  std::map<std::pair<Function, Code>, std::uint64_t> calls;
  balance::BusiestBuckets busiest;
  // Transfers and their bytes are counted by the replica that leads; bytes as often as they are
  // sent, gc_bytes when a bucket that left, or was given up, is deleted.
  std::map<std::string, std::uint64_t> counters = {
      {"transfers_out_done", 0},
      {"transfers_out_aborted", 0},
      {"transfers_out_bytes", 0},
      {"transfers_in_done", 0},
      {"transfers_in_aborted", 0},
      {"transfers_in_bytes", 0},
      {"gc_bytes", 0},
      {"damaged_log_segments", 0},
      {"foreign_messages", 0},
      {"malformed_messages", 0},
      {"unexpected_messages", 0},
      {"stranger_messages", 0},
      {"request_ids_rejected", 0},
      {"request_ids_expired", 0},
      {"reads_during_replay", 0},
      {"cold_reads", 0},
      {"apply_prefetches", 0},
      {"write_pauses", 0},
      {"function_reruns", 0},
      {"expired_records_removed", 0},
  };

  void Count(const std::string& name, std::uint64_t n = 1) { counters[name] += n; }
};

}  // namespace etalon::storage
