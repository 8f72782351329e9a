#include "bench/load/reshard.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <nlohmann/json.hpp>
#include <thread>

#include "bench/load/fill.h"
#include "bench/load/usage.h"

namespace etalon::bench {

// Enough calls in flight that a steady load stays an open loop through a pause.
constexpr int kMaxSteadyCalls = 4096;
// Of the closed loop that finds the maximum rate for a steady load.
constexpr Duration kLongestCalibration = std::chrono::seconds(10);

Workload Records(const SystemSpec& spec, const ReshardOptions& options) {
  WorkloadOptions workload;
  workload.value_bytes = options.record_bytes;
  workload.records_per_key = options.records_per_key;
  workload.gets = options.get_percent;
  workload.puts = 100 - options.get_percent;
  workload.keys = std::max<std::uint64_t>(1, std::uint64_t{spec.buckets} * options.bucket_bytes /
                                                 options.record_bytes / options.records_per_key);
  return Workload(workload);
}

Status FillBuckets(const System& system, const ReshardOptions& options) {
  DriverOptions driver;
  driver.bypass_client = true;
  ETALON_RETURN_IF_ERROR(system.Aim(&driver));
  if (options.random_order) driver.buckets = 0;
  return Fill(Records(system.spec(), options), driver).Annotate("the buckets cannot be filled");
}

Result<ReshardReport> Reshard(System& system, const ReshardOptions& options) {
  ETALON_RETURN_IF_ERROR(FillBuckets(system, options));
  return ReshardFilled(system, options);
}

Result<ReshardReport> ReshardFilled(System& system, const ReshardOptions& options) {
  ReshardReport report;
  const SystemSpec spec = system.spec();
  report.what = fmt::format(
      "{} -> {} shards, {} replicas each, {} buckets of {} KiB in records of {} bytes, {} writers",
      spec.shards, options.to, spec.replicas, spec.buckets, options.bucket_bytes >> 10,
      options.record_bytes, options.writers);
  const Workload workload = Records(spec, options);
  DriverOptions driver;
  driver.bypass_client = !spec.use_client;
  ETALON_RETURN_IF_ERROR(system.Aim(&driver));
  // Compactions after a fill, or log replay after a start, would otherwise count as the cost of the
  // move.
  AwaitIdleStorages(system.Processes(), options.before);

  driver.outstanding = options.writers;
  driver.warm_up = std::chrono::seconds(1);
  driver.duration = options.before;
  if (options.steady_percent > 0) driver.duration = std::min(options.before, kLongestCalibration);
  if (options.steady_rate == 0 || options.steady_percent > 0)
    report.undisturbed = Drive(workload, driver, [] {});
  if (options.steady_percent > 0 || options.steady_rate > 0) {
    driver.rate = options.steady_percent > 0
                      ? report.undisturbed.rate() * options.steady_percent / 100
                      : options.steady_rate;
    driver.outstanding = kMaxSteadyCalls;
    driver.duration = options.before;
    report.what += fmt::format(" replaced by a steady {:.0f} calls/s", driver.rate);
    report.undisturbed = Drive(workload, driver, [] {});
  }
  DriverOptions first = driver;
  std::optional<LoadStep> step;
  if (options.step > Duration::zero()) {
    // The storages must forget the heavy load, which would have prepared them for the step.
    first.rate = options.steady_rate;
    first.duration = kLongestCalibration * 3;
    Drive(workload, first, [] {});
    step.emplace(workload, driver, options.step, system.BudgetReader());
  }
  const double cpu_before = StorageCpuSeconds(system.Processes());
  BackgroundLoad writers(workload, first);
  fmt::print(stderr, "etalon-bench: move begins\n");
  auto moves = system.Reshard(options.to, options.limit);
  fmt::print(stderr, "etalon-bench: move ends\n");
  report.meanwhile = writers.Stop();
  ETALON_RETURN_IF_ERROR(moves.status());
  if (step) {
    LoadStep::Outcome after = step->Stop();
    if (!after.load) return InvalidArgument("the move ended before the step: add more data");
    for (const auto& [why, times] : report.meanwhile.errors) after.load->errors[why] += times;
    report.meanwhile = *std::move(after.load);
    report.budgets = std::move(after.budgets);
  }
  report.moves = *moves;
  const double share = static_cast<double>(moves->buckets) / static_cast<double>(moves->of);
  report.mebibytes =
      share * static_cast<double>(workload.records() * options.record_bytes) / (1 << 20);
  if (options.settle > Duration::zero()) {
    std::this_thread::sleep_for(options.settle);
    AwaitIdleStorages(system.Processes(), options.settle);
    report.cpu_seconds_per_gb =
        (StorageCpuSeconds(system.Processes()) - cpu_before) / (report.mebibytes * (1 << 20) / 1e9);
  }
  if (options.steady_percent > 0) {
    driver.duration = options.before / 3;
    report.p99_millis_after = Drive(workload, driver, [] {}).All().Take().p99 / 1000;
  }
  return report;
}

std::string ToTable(const ReshardReport& r) {
  const auto line = [&](std::string_view name, const Measured& m) {
    const Percentiles p = m.All().Take();
    return fmt::format(
        "{:<19}{:.0f}/s ({:.0f} %), p50 {:.2f} ms, p99 {:.2f} ms, longest {:.1f} ms\n", name,
        m.rate(), 100 * m.rate() / r.undisturbed.rate(), p.p50 / 1000, p.p99 / 1000,
        m.longest_millis());
  };
  std::string out = fmt::format(
      "{}\n\n{:.2f} s, {} buckets moved: {:.0f} buckets/s, {:.1f} MiB/s\n", r.what, r.moves.seconds,
      r.moves.buckets, static_cast<double>(r.moves.buckets) / r.moves.seconds,
      r.mebibytes / r.moves.seconds);
  if (const auto& still = r.moves.unwritable) {
    out += fmt::format("writes stood still: p50 {:.1f} ms, p99 {:.1f} ms, longest {:.1f} ms\n",
                       still->p50 * 1000, still->p99 * 1000, still->max * 1000);
  }
  out += line("writers before:", r.undisturbed) + line("writers meanwhile:", r.meanwhile);
  for (const auto& [why, times] : r.meanwhile.errors) {
    out += fmt::format("ERROR {}: {}\n", why, times);
  }
  return out;
}

Json Timeline(const Measured& measured) {
  Json out = Json::array();
  for (const Duration longest : measured.longest) {
    out.push_back(std::chrono::duration<double, std::milli>(longest).count());
  }
  return out;
}

Json ToJson(const ReshardReport& r) {
  const Percentiles meanwhile = r.meanwhile.All().Take();
  Json out = {{"what", r.what},
              {"seconds", r.moves.seconds},
              {"buckets", r.moves.buckets},
              {"mebibytes", r.mebibytes},
              {"bucketsPerSecond", static_cast<double>(r.moves.buckets) / r.moves.seconds},
              {"mebibytesPerSecond", r.mebibytes / r.moves.seconds},
              {"writesPerSecondBefore", r.undisturbed.rate()},
              {"writesPerSecondMeanwhile", r.meanwhile.rate()},
              {"rateKeptPercent", 100 * r.meanwhile.rate() / r.undisturbed.rate()},
              {"longestWriteMillisBefore", r.undisturbed.longest_millis()},
              {"longestWriteMillis", r.meanwhile.longest_millis()},
              {"p99WriteMillisBefore", r.undisturbed.All().Take().p99 / 1000},
              {"p99WriteMillis", meanwhile.p99 / 1000},
              {"idleCpuPercent", r.meanwhile.idle_percent},
              {"retries", r.meanwhile.retries},
              {"errors", r.meanwhile.errors},
              {"timelineBefore", Timeline(r.undisturbed)},
              {"timeline", Timeline(r.meanwhile)},
              {"callsTimelineBefore", r.undisturbed.succeeded},
              {"callsTimeline", r.meanwhile.succeeded},
              {"sliceSeconds", std::chrono::duration<double>(Measured::kSlice).count()}};
  if (r.p99_millis_after) out["p99WriteMillisAfter"] = *r.p99_millis_after;
  for (const BudgetSample& sample : r.budgets)
    out["budgetTimeline"].push_back(std::isinf(sample.bytes_per_second) ? 0
                                                                        : sample.bytes_per_second);
  if (!r.budgets.empty())
    out["budgetSettledSeconds"] = SecondsToSettle(r.budgets).value_or(r.meanwhile.seconds);
  if (r.cpu_seconds_per_gb) out["storageCpuSecondsPerGb"] = *r.cpu_seconds_per_gb;
  if (const auto& still = r.moves.unwritable) {
    out["unwritableMillisP50"] = still->p50 * 1000;
    out["unwritableMillisP99"] = still->p99 * 1000;
    out["unwritableMillisMax"] = still->max * 1000;
  }
  return out;
}

}  // namespace etalon::bench
