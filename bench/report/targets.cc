#include "bench/report/targets.h"

#include <fmt/format.h>

#include <cmath>
#include <cstdint>
#include <utility>

namespace etalon::bench {
namespace {

constexpr char kEtalon[] = "etalon";
constexpr char kBaseline[] = "etalon-baseline";
constexpr char kSecure[] = "etalon-secure";
constexpr char kNotMeasured[] = "not measured";

using Number = std::optional<double>;

struct Bound {
  enum Kind : std::uint8_t { kAtLeast, kAtMost } kind;
  double value;
  bool required = false;  // Distinguishes a requirement from the more ambitious targets beside it.

  bool Admits(double figure) const { return kind == kAtLeast ? figure >= value : figure <= value; }
  std::string Text(std::string_view unit) const {
    return fmt::format("{} {:g}{}{}", kind == kAtLeast ? "at least" : "at most", value, unit,
                       required ? " (required)" : "");
  }
};

constexpr Bound Required(Bound::Kind kind, double value) { return {kind, value, true}; }

constexpr Bound kKeptWithSecurity{Bound::kAtLeast, 0.8};

std::string Rounded(double value) {
  return fmt::format("{:.{}f}", value,
                     value >= 100 || value == std::floor(value) ? 0
                     : value >= 10                              ? 1
                                                                : 2);
}

Number Scaled(Number value, double divisor) { return value ? Number(*value / divisor) : value; }

// Adds the rows of one scenario.
class TargetRows {
 public:
  TargetRows(const ScenarioResults& scenario, std::vector<Target>* rows)
      : scenario_(scenario), rows_(*rows) {}

  void Cold() {
    // Data that fits in cache would meet the other targets without proving anything.
    Limit("disk reads per cold get", Field("diskReadsPerGet"), {Bound::kAtLeast, 0.5});
    const Number many = Field("coldGetsPerSecond");
    Compare("cold gets per second, 64 outstanding / one at a time", many,
            Field("coldGetsPerSecondAlone"), {Bound::kAtLeast, 16});
    Compare("cold gets per second, Etalon / Kvrocks", many, Field("coldGetsPerSecond", "kvrocks"),
            {Bound::kAtLeast, 1});
    Compare("put p50 in µs, beside those gets / idle", Field("busyPutP50Micros"),
            Field("idlePutP50Micros"), {Bound::kAtMost, 4});
    Limit("elections during those gets", Field("elections"), {Bound::kAtMost, 0});
  }

  void ColdKibibyte() {
    Limit("disk reads per cold get, 1 KiB records", Field("diskReadsPerGet"),
          {Bound::kAtLeast, 0.5});
    Compare("cold gets per second, 1 KiB records, Etalon / Kvrocks", Field("coldGetsPerSecond"),
            Field("coldGetsPerSecond", "kvrocks"), {Bound::kAtLeast, 1});
  }

  void Functions() {
    Calls("increment, 64 outstanding, hot key", "vshard", 1);
    Calls("increment, 64 outstanding, uniform keys", "vshard", 2);
    Limit("increments lost or applied twice", Field("miscountedIncrements"), {Bound::kAtMost, 0});
    Limit("failed increments", Field("failedCalls"), {Bound::kAtMost, 0});
    // The ratios mean nothing if the peer did not do the work.
    Violations("vshard");
  }

  void Split() {
    const Number seconds = Field("splitSeconds");
    Target row{"split under writers at half their maximum", "finishes", kNotMeasured, {}};
    // The writers' figures exist even if the split timed out.
    if (Field("splitRateKeptPercent")) {
      row.holds = seconds.has_value();
      row.measured = seconds ? Rounded(*seconds) + " s" : "did not finish";
    }
    rows_.push_back(std::move(row));
    Limit("share of that write rate kept", Field("splitRateKeptPercent"), {Bound::kAtLeast, 80},
          "%");
    Limit("failed calls during the split", Field("splitFailedCalls"), {Bound::kAtMost, 0});
    AgainstBaseline("seconds of the split", "splitSeconds", {Bound::kAtMost, 0.5});
  }

  void Replica() {
    Limit("snapshots for a new replica", Field("replicaSnapshots"), {Bound::kAtMost, 1});
    Compare("MiB/s, new replica / cp with sync", Field("replicaMebibytesPerSecond"),
            Field("copyMebibytesPerSecond"), {Bound::kAtLeast, 0.5});
  }

  void Memory() {
    const auto mebibytes = [this](const char* field) { return Scaled(Field(field), 1 << 20); };
    for (const auto& [when, field] :
         {std::pair("with a tenth of the data", "residentBytesAtATenth"),
          std::pair("with all data", "residentBytesWhenFull"),
          std::pair("at the peak", "peakResidentBytes")}) {
      Compare(fmt::format("resident MiB {} / limit", when), mebibytes(field),
              mebibytes("memoryLimitBytes"), {Bound::kAtMost, 1});
    }
    Limit("OOM kills", Field("oomKills"), {Bound::kAtMost, 0});
  }

  // Without a bound, the row has no verdict.
  void AgainstBestPeer(std::optional<Bound> bound, const std::string& remark = "") {
    std::string best = "best peer";
    Number best_rate;
    for (const auto& [system, result] : scenario_.by_system) {
      const Number rate = Field("mebibytesPerSecond", system);
      if (system.starts_with(kEtalon) || rate <= best_rate) continue;
      best = system;
      best_rate = rate;
    }
    Compare(fmt::format("MiB/s, {}, Etalon / {}{}", scenario_.name, best, remark),
            Field("mebibytesPerSecond"), best_rate, bound.value_or(Bound{Bound::kAtLeast, 0}));
    if (bound) return;
    rows_.back().target = "none";
    rows_.back().holds.reset();
  }

  void AgainstBaseline(const std::string& what, const char* field, Bound bound) {
    Compare(fmt::format("{}, {}, Etalon / etalon-baseline", what, scenario_.name), Field(field),
            Field(field, kBaseline), bound);
  }

  void UnreplicatedReshard() {
    AgainstBaseline("MiB/s", "mebibytesPerSecond", Required(Bound::kAtLeast, 1.3));
    AgainstBaseline("MiB/s", "mebibytesPerSecond", {Bound::kAtLeast, 2});
  }

  void ReplicatedReshard() {
    AgainstBaseline("MiB/s", "mebibytesPerSecond", Required(Bound::kAtLeast, 2));
    AgainstBaseline("MiB/s", "mebibytesPerSecond", {Bound::kAtLeast, 3});
    AgainstBaseline("CPU seconds per GB", "storageCpuSecondsPerGb", {Bound::kAtMost, 0.5});
  }

  void SteadyReshard() {
    Limit("failed calls, " + scenario_.name, FailedCalls(), Required(Bound::kAtMost, 0));
    AgainstBaseline("MiB/s", "mebibytesPerSecond", Required(Bound::kAtLeast, 1));
    for (const Bound bound : {Required(Bound::kAtMost, 3), Bound{Bound::kAtMost, 2}}) {
      Compare(fmt::format("p99 in ms, {}, during the move / before", scenario_.name),
              Field("p99WriteMillis"), Field("p99WriteMillisBefore"), bound);
    }
  }

  void ManyBuckets(const Results& results) {
    Number few;
    for (const ScenarioResults& other : results.scenarios) {
      if (other.name == "reshard-buckets-3k") few = TargetRows(other, &rows_).Field("seconds");
    }
    Compare("seconds to reshard, 300,000 buckets / 3,000", Field("seconds"), few,
            {Bound::kAtMost, 3});
  }

  void Calls(const std::string& point, const std::string& peer, double at_least) {
    Compare(fmt::format("calls per second, {}, {}, Etalon / {}", scenario_.name, point, peer),
            Rate(point, kEtalon), Rate(point, peer), {Bound::kAtLeast, at_least});
  }

  void SecurePuts() {
    for (const char* point : {"put, 512 outstanding", "put, 512 outstanding, Pipe"}) {
      Compare(fmt::format("calls per second, {}, with security / without", point),
              Rate(point, kSecure), Rate(point, kEtalon), kKeptWithSecurity);
    }
  }

  void SecureReshard() {
    Compare("resharding MiB/s, with security / without", Field("mebibytesPerSecond", kSecure),
            Field("mebibytesPerSecond"), kKeptWithSecurity);
  }

  void Backup() {
    const Number tar = Field("tarMebibytesPerSecond");
    Compare("MiB/s, backup / tar and zstd", Field("backupMebibytesPerSecond"), tar,
            {Bound::kAtLeast, 0.5});
    Compare("MiB/s, restore / tar and zstd", Field("restoreMebibytesPerSecond"), tar,
            {Bound::kAtLeast, 0.5});
    Limit("write rate kept during a backup", Field("rateKeptPercent"), {Bound::kAtLeast, 80}, "%");
    Limit("uploaded after 1% of the buckets changed", Field("incrementalPercent"),
          {Bound::kAtMost, 5}, "%");
  }

  void BackupBuckets() {
    Limit("backup time, many buckets / few", Field("backupTimeRatio"), {Bound::kAtMost, 3}, "×");
    Limit("export time, many buckets / few", Field("exportTimeRatio"), {Bound::kAtMost, 3}, "×");
  }

  // A median hides what went wrong in one round only, but the list of violations keeps it.
  void Violations(const std::string& system = kEtalon) {
    const auto run = scenario_.by_system.find(system);
    if (run == scenario_.by_system.end() || !run->second.contains("violations")) return;
    const std::string work = scenario_.name + (system == kEtalon ? "" : ", " + system);
    for (const auto& [what, unused] : run->second["violations"].items()) {
      rows_.push_back({work + ", any round", "no violation", what, false});
    }
  }

 private:
  Number Field(const char* name, const std::string& system = kEtalon) const {
    const auto result = scenario_.by_system.find(system);
    if (result == scenario_.by_system.end() || !result->second.contains(name)) return {};
    return result->second[name].get<double>();
  }

  // Median keeps an error that only one round had, so this is 0 only if no round had any.
  Number FailedCalls() const {
    const auto result = scenario_.by_system.find(kEtalon);
    if (result == scenario_.by_system.end() || !result->second.contains("errors")) return {};
    double sum = 0;
    for (const Json& count : result->second["errors"]) sum += count.get<double>();
    return sum;
  }

  Number Rate(const std::string& name, const std::string& system) const {
    const auto result = scenario_.by_system.find(system);
    if (result == scenario_.by_system.end()) return {};
    for (const Json& point : result->second.value("points", Json::array())) {
      if (point["name"] == name) return point["all"]["callsPerSecond"].get<double>();
    }
    return {};
  }

  void Limit(const std::string& work, Number figure, Bound bound, const std::string& unit = "") {
    Target row{work, bound.Text(unit), kNotMeasured, {}};
    if (figure) {
      row.measured = Rounded(*figure) + unit;
      row.holds = bound.Admits(*figure);
    }
    rows_.push_back(std::move(row));
  }

  void Compare(const std::string& work, Number above, Number below, Bound bound) {
    if (!above || !below || *below <= 0) return Limit(work, {}, bound, "×");
    Limit(work, *above / *below, bound, "×");
    rows_.back().measured += fmt::format(" ({} / {})", Rounded(*above), Rounded(*below));
  }

  const ScenarioResults& scenario_;
  std::vector<Target>& rows_;
};

}  // namespace

std::vector<Target> EvaluateTargets(const Results& results) {
  std::vector<Target> out;
  for (const ScenarioResults& scenario : results.scenarios) {
    TargetRows rows(scenario, &out);
    if (scenario.name == "large") {
      rows.Cold();
      rows.Split();
      rows.Replica();
      rows.Memory();
    } else if (scenario.name == "cold-1kib") {
      rows.ColdKibibyte();
    } else if (scenario.name == "backup") {
      rows.Backup();
    } else if (scenario.name == "backup-buckets") {
      rows.BackupBuckets();
    } else if (scenario.name == "functions") {
      rows.Functions();
    } else if (scenario.name == "reshard-100b") {
      rows.UnreplicatedReshard();
      rows.AgainstBestPeer(Bound{Bound::kAtLeast, 5});
    } else if (scenario.name == "reshard-1kib") {
      rows.UnreplicatedReshard();
      rows.AgainstBestPeer(std::nullopt);
    } else if (scenario.name.starts_with("reshard-peers-3-")) {
      rows.AgainstBestPeer(std::nullopt, " with asynchronous replicas");
    } else if (scenario.name == "reshard-buckets-300k") {
      rows.ManyBuckets(results);
    } else if (scenario.name.starts_with("reshard-3-")) {
      rows.ReplicatedReshard();
    } else if (scenario.name.starts_with("reshard-steady-")) {
      rows.SteadyReshard();
    } else if (scenario.name == "cached") {
      rows.Calls("put, 512 outstanding, Pipe", kBaseline, 1);
      rows.Calls("get, 512 outstanding, Pipe", kBaseline, 1);
      rows.Calls("put, 512 outstanding", kBaseline, 1);
      rows.Calls("get, 512 outstanding", kBaseline, 1);
    } else if (scenario.name == "replicated") {
      rows.Calls("put, 512 outstanding", "etcd", 3);
    } else if (scenario.name == "security-puts") {
      rows.SecurePuts();
    } else if (scenario.name == "security-reshard") {
      rows.SecureReshard();
    }
    rows.Violations();
  }
  return out;
}

std::string ToMarkdown(const std::vector<Target>& targets) {
  std::string out = "| work | measured | target | |\n|---|---|---|---|\n";
  for (const Target& row : targets) {
    out +=
        fmt::format("| {} | {} | {} | {} |\n", row.work, row.measured, row.target, row.Verdict());
  }
  return out;
}

}  // namespace etalon::bench
