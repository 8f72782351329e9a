// Resharding under load: what it takes, and what writers notice of it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "bench/load/json.h"
#include "bench/load/load_step.h"
#include "bench/load/system.h"

namespace etalon::bench {

struct ReshardOptions {
  int to = 3;
  std::size_t bucket_bytes = 100 << 10;  // on average: records are spread by their keys
  std::size_t record_bytes = 1 << 10;
  std::uint64_t records_per_key = 1;
  int writers = 16;                            // a closed loop of puts over these records
  Duration before = std::chrono::seconds(3);   // how long they are measured undisturbed
  Duration limit = std::chrono::seconds(600);  // the resharding must be over by then
  bool random_order = false;      // Whether to load the records in no particular order.
  std::uint32_t get_percent = 0;  // Of the writers' calls.
  // If not 0, the calls are an open loop at this share of the rate that the writers reach.
  std::uint32_t steady_percent = 0;
  // If not 0, the storages' CPU time is measured until they are idle this long after the move.
  Duration settle{};
  double steady_rate = 0;  // If not 0, the calls are an open loop at this rate per second.
  // If not 0, the move starts beside `steady_rate`, and `steady_percent` is added after this time.
  Duration step{};
};

struct ReshardReport {
  std::string what;
  Measured undisturbed, meanwhile;
  // The steady load again, after the move. Added shards share the cores, which slows calls too.
  std::optional<double> p99_millis_after;
  Moves moves;
  double mebibytes = 0;  // that moved
  std::optional<double> cpu_seconds_per_gb;
  std::vector<BudgetSample> budgets;  // After a step, to which the other figures then refer.
};

// The records that fill a system, which are also those that the writers write.
Workload Records(const SystemSpec& spec, const ReshardOptions& options);

// Writes all of Records().
Status FillBuckets(const System& system, const ReshardOptions& options);

// Measures a system that holds Records(), and reports the start and end of the move on stderr.
Result<ReshardReport> ReshardFilled(System& system, const ReshardOptions& options);

// FillBuckets, then ReshardFilled.
Result<ReshardReport> Reshard(System& system, const ReshardOptions& options);

std::string ToTable(const ReshardReport& report);
Json ToJson(const ReshardReport& report);
// Milliseconds: the longest latency of each slice.
Json Timeline(const Measured& measured);

}  // namespace etalon::bench
