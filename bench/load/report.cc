#include "bench/load/report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <nlohmann/json.hpp>
#include <vector>

namespace etalon::bench {
namespace {

std::string Millis(double us) {
  return us < 10'000 ? fmt::format("{:.2f} ms", us / 1000) : fmt::format("{:.0f} ms", us / 1000);
}

std::string Line(std::string_view name, const Percentiles& p, double seconds) {
  return fmt::format("{:<6}{:>10}{:>12.0f}{:>11}{:>11}{:>11}{:>11}{:>11}\n", name, p.count,
                     static_cast<double>(p.count) / seconds, Millis(p.p50), Millis(p.p90),
                     Millis(p.p99), Millis(p.p999), Millis(p.max));
}

struct Cost {
  double cores = 0;
  double micros_a_call = 0;
  std::uint64_t resident_bytes = 0;
};

// Processes that ran from the beginning to the end.
std::map<std::string, Cost> Costs(const Report& r) {
  std::map<std::string, Cost> out;
  const auto calls = static_cast<double>(r.measured.calls());
  for (const auto& [name, after] : r.after) {
    const auto before = r.before.find(name);
    if (before == r.before.end() || after.cpu_seconds < before->second.cpu_seconds) continue;
    const double cpu = after.cpu_seconds - before->second.cpu_seconds;
    out[name] = {cpu / r.measured.seconds, calls > 0 ? cpu * 1e6 / calls : 0, after.resident_bytes};
  }
  return out;
}

Json PercentilesJson(const Percentiles& p, double seconds) {
  return {{"calls", p.count},     {"callsPerSecond", static_cast<double>(p.count) / seconds},
          {"meanMicros", p.mean}, {"p50Micros", p.p50},
          {"p90Micros", p.p90},   {"p99Micros", p.p99},
          {"p999Micros", p.p999}, {"maxMicros", p.max}};
}

const Samples& Of(const Measured& m, Kind kind) {
  return m.by_kind[static_cast<std::size_t>(kind)];
}

std::string Mix(const WorkloadOptions& w) {
  std::vector<std::string_view> names;
  std::vector<std::uint32_t> shares;
  for (const Kind kind : kKinds) {
    const std::uint32_t share = ShareOf(w, kind);
    if (share == AllShares(w)) return std::string(KindName(kind));
    if (share == 0 && kind > Kind::kTxn) continue;
    names.push_back(KindName(kind));
    shares.push_back(share);
  }
  return fmt::format("{} {}", fmt::join(names, ":"), fmt::join(shares, ":"));
}

std::string Load(const DriverOptions& d) {
  if (d.rate > 0) return fmt::format("{:.0f}/s", d.rate);
  return std::to_string(d.outstanding) +
         (d.transport == Transport::kUnary ? " unary callers" : " outstanding");
}

const char* TransportName(Transport transport) {
  if (transport == Transport::kClient) return "client";
  return transport == Transport::kPipe ? "pipe" : "unary";
}

// Rounds are compared by these: which replica leads differs from one to the next.
const char* PartOf(const std::string& process) {
  if (process == "etalon-bench") return "load generator";
  if (process == "operator") return "operator";
  return IsStorage(process) ? "storages" : "router";
}

}  // namespace

std::string CallsPoint::Name() const {
  return Mix(workload) + ", " + Load(driver) +
         (driver.transport == Transport::kPipe ? ", Pipe" : "") + (label.empty() ? "" : ", ") +
         label;
}

std::string CallsPoint::Describe() const {
  return fmt::format("{}, {} loop over {} connections; {} keys {}, values of {} bytes", Name(),
                     driver.rate > 0 ? "open" : "closed", driver.connections, workload.keys,
                     workload.distribution == Distribution::kZipfian ? "zipfian" : "uniform",
                     workload.value_bytes);
}

Result<Report> MeasureCalls(const System& system, const CallsPoint& point, Ledger* ledger) {
  DriverOptions driver = point.driver;
  ETALON_RETURN_IF_ERROR(system.Aim(&driver));
  if (driver.connect && driver.transport == Transport::kUnary) {
    // A peer has no other way to be called than ours by the pipe: each caller gets a connection.
    driver.transport = Transport::kPipe;
    driver.connections = driver.outstanding;
  }
  // The client opens a stream for each scan, which is other work than reading one page.
  if (point.workload.scans > 0) driver.bypass_client = true;
  ETALON_RETURN_IF_ERROR(driver.Check());
  const auto pids = system.Processes();
  Report report;
  report.point = point;
  if (!driver.connect) report.transport = driver.EffectiveTransport();
  bool begun = false;
  report.measured = Drive(Workload(point.workload, ledger), driver, [&] {
    (begun ? report.after : report.before) = ReadUsages(pids);
    begun = true;
  });
  return report;
}

std::string ToTable(const Report& r) {
  const double seconds = r.measured.seconds;
  std::string out = r.point.Describe();
  if (r.transport) out += fmt::format("; transport {}", TransportName(*r.transport));
  out += fmt::format("\n\n{:<6}{:>10}{:>12}{:>11}{:>11}{:>11}{:>11}{:>11}\n", "CALL", "CALLS",
                     "A SECOND", "P50", "P90", "P99", "P99.9", "LONGEST");
  for (const Kind kind : kKinds) {
    const Samples& samples = Of(r.measured, kind);
    if (samples.count() > 0) out += Line(KindName(kind), samples.Take(), seconds);
  }
  out += Line("all", r.measured.All().Take(), seconds);
  for (const auto& [why, times] : r.measured.errors) {
    out += fmt::format("ERROR {}: {}\n", why, times);
  }
  if (r.measured.retries > 0) out += fmt::format("RETRIES: {}\n", r.measured.retries);
  out += fmt::format("\n{:<28}{:>8}{:>16}{:>12}\n", "PROCESS", "CORES", "CPU A CALL", "MEMORY");
  for (const auto& [name, cost] : Costs(r)) {
    out += fmt::format(
        "{:<28}{:>8.2f}{:>16}{:>12}\n", name, cost.cores,
        fmt::format("{:.1f} us", cost.micros_a_call),
        fmt::format("{:.0f} MiB", static_cast<double>(cost.resident_bytes) / (1 << 20)));
  }
  return out;
}

Json ToJson(const Report& r) {
  const double seconds = r.measured.seconds;
  Json out = {{"name", r.point.Name()},
              {"what", r.point.Describe()},
              {"mix", Mix(r.point.workload)},
              {"outstanding", r.point.driver.outstanding},
              {"unary", r.point.driver.transport == Transport::kUnary},
              {"rate", r.point.driver.rate},
              {"seconds", seconds}};
  if (r.transport) out["transport"] = TransportName(*r.transport);
  for (const Kind kind : kKinds) {
    const Samples& samples = Of(r.measured, kind);
    if (samples.count() > 0) {
      out["kinds"][std::string(KindName(kind))] = PercentilesJson(samples.Take(), seconds);
    }
  }
  out["all"] = PercentilesJson(r.measured.All().Take(), seconds);
  out["errors"] = r.measured.errors;
  out["idleCpuPercent"] = r.measured.idle_percent;
  out["retries"] = r.measured.retries;
  for (const auto& [name, cost] : Costs(r)) {
    out["processes"][name] = {{"cores", cost.cores},
                              {"cpuMicrosPerCall", cost.micros_a_call},
                              {"residentBytes", cost.resident_bytes}};
    Json& part = out["cpuMicrosPerCall"][PartOf(name)];
    part = (part.is_null() ? 0 : part.get<double>()) + cost.micros_a_call;
  }
  return out;
}

}  // namespace etalon::bench
