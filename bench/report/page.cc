#include "bench/report/page.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "bench/report/svg.h"
#include "bench/report/targets.h"

namespace etalon::bench {
namespace {

constexpr char kOurs[] = "etalon";

struct Row {
  std::string name;
  Better better = Better::kNeither;
  std::map<std::string, double> values;  // by system
};

std::optional<double> Of(const Row& row, const std::string& system) {
  const auto value = row.values.find(system);
  return value == row.values.end() ? std::nullopt : std::optional(value->second);
}

std::string Figure(double value) {
  return fmt::format("{:.{}f}", value, value >= 100 ? 0 : value >= 10 ? 1 : 2);
}

// Ours first.
std::vector<std::string> SystemsOf(const ScenarioResults& scenario) {
  std::vector<std::string> out;
  for (const auto& [system, result] : scenario.by_system) out.push_back(system);
  std::stable_partition(out.begin(), out.end(), [](const auto& system) { return system == kOurs; });
  return out;
}

std::string Table(const std::string& title, const std::vector<std::string>& systems,
                  const std::vector<Row>& rows) {
  std::string out = "<table><tr><th>" + EscapeXml(title) + "</th>";
  for (const std::string& system : systems) out += "<th>" + EscapeXml(system) + "</th>";
  const bool ours = !systems.empty() && systems.front() == kOurs;
  for (std::size_t i = 1; ours && i < systems.size(); ++i) {
    out += "<th>better than " + EscapeXml(systems[i]) + "</th>";
  }
  out += "</tr>\n";
  for (const Row& row : rows) {
    if (row.values.empty()) continue;
    out += "<tr><td>" + EscapeXml(row.name) + "</td>";
    for (const std::string& system : systems) {
      const auto value = Of(row, system);
      out += "<td>" + (value ? Figure(*value) : "–") + "</td>";
    }
    for (std::size_t i = 1; ours && i < systems.size(); ++i) {
      const auto ratio = Ratio(Of(row, kOurs), Of(row, systems[i]), row.better);
      out += "<td>" + (ratio ? Figure(*ratio) + "×" : "–") + "</td>";
    }
    out += "</tr>\n";
  }
  return out + "</table>\n";
}

// ---- calls ----

const Json* FindPoint(const Json& result, const std::string& name) {
  for (const Json& point : result["points"]) {
    if (point["name"] == name) return &point;
  }
  return nullptr;
}

std::vector<std::string> PointNames(const ScenarioResults& scenario) {
  std::vector<std::string> out;
  for (const std::string& system : SystemsOf(scenario)) {
    for (const Json& point : scenario.by_system.at(system)["points"]) {
      const std::string name = point["name"];
      if (std::find(out.begin(), out.end(), name) == out.end()) out.push_back(name);
    }
  }
  return out;
}

std::string PointTable(const ScenarioResults& scenario, const std::string& title, Better better,
                       const char* field, double factor) {
  std::vector<Row> rows;
  for (const std::string& name : PointNames(scenario)) {
    Row row{name, better, {}};
    for (const auto& [system, result] : scenario.by_system) {
      if (const Json* point = FindPoint(result, name)) {
        row.values[system] = (*point)["all"][field].get<double>() * factor;
      }
    }
    rows.push_back(std::move(row));
  }
  return Table(title, SystemsOf(scenario), rows);
}

LineChart ThroughputByOutstanding(const ScenarioResults& scenario) {
  LineChart chart{"Calls a second, closed loop",
                  "outstanding",
                  "calls/s",
                  Scale::Kind::kLog,
                  Scale::Kind::kLinear,
                  {}};
  for (const std::string& system : SystemsOf(scenario)) {
    for (const char* mix : {"put", "get"}) {
      LineChart::Series series{system + " " + mix, {}};
      for (const Json& point : scenario.by_system.at(system)["points"]) {
        if (point["mix"] != mix || point["rate"] != 0 || point["unary"] == true) continue;
        series.points.emplace_back(point["outstanding"], point["all"]["callsPerSecond"]);
      }
      if (!series.points.empty()) chart.series.push_back(std::move(series));
    }
  }
  return chart;
}

LineChart LatencyByLoad(const ScenarioResults& scenario, const std::string& system) {
  LineChart chart{"Latency by load, open loop: " + system,
                  "calls a second that were due",
                  "ms",
                  Scale::Kind::kLinear,
                  Scale::Kind::kLog,
                  {}};
  for (const auto& [name, field] : {std::pair("p50", "p50Micros"), std::pair("p99", "p99Micros"),
                                    std::pair("p99.9", "p999Micros")}) {
    LineChart::Series series{name, {}};
    for (const Json& point : scenario.by_system.at(system)["points"]) {
      if (point["rate"] == 0) continue;
      series.points.emplace_back(point["rate"], point["all"][field].get<double>() / 1000);
    }
    if (!series.points.empty()) chart.series.push_back(std::move(series));
  }
  return chart;
}

BarChart CpuByProcess(const ScenarioResults& scenario) {
  BarChart chart{
      "CPU a call, microseconds", {"router", "storages", "load generator", "operator"}, {}};
  for (const std::string& name : PointNames(scenario)) {
    for (const std::string& system : SystemsOf(scenario)) {
      const Json* point = FindPoint(scenario.by_system.at(system), name);
      if (point == nullptr || (*point)["rate"] != 0) continue;
      BarChart::Bar bar{system + ": " + name, {}};
      const Json costs = point->value("cpuMicrosPerCall", Json::object());
      for (const std::string& part : chart.parts) bar.parts.push_back(costs.value(part, 0.0));
      chart.bars.push_back(std::move(bar));
    }
  }
  return chart;
}

std::string Calls(const ScenarioResults& scenario) {
  std::string out =
      PointTable(scenario, "Calls a second", Better::kMore, "callsPerSecond", 1) +
      PointTable(scenario, "Median latency, ms", Better::kLess, "p50Micros", 1e-3) +
      PointTable(scenario, "99 % are faster than, ms", Better::kLess, "p99Micros", 1e-3) +
      ToSvg(ThroughputByOutstanding(scenario));
  for (const std::string& system : SystemsOf(scenario)) {
    const LineChart chart = LatencyByLoad(scenario, system);
    if (!chart.series.empty()) out += ToSvg(chart);
  }
  return out + ToSvg(CpuByProcess(scenario));
}

// ---- the others ----

struct Metric {
  const char* field;
  const char* name;
  Better better;
  double factor = 1;
};

const std::vector<Metric>& MetricsOf(const std::string& kind) {
  constexpr double kPerMebibyte = 1.0 / (1 << 20);
  static const std::map<std::string, std::vector<Metric>> kMetrics = {
      {"reshard",
       {{"seconds", "Until balanced, s", Better::kLess},
        {"mebibytesPerSecond", "Data moved, MiB/s", Better::kMore},
        {"bucketsPerSecond", "Buckets (Redis: slots) moved a second", Better::kNeither},
        {"unwritableMillisP50", "A bucket could not be written, median, ms", Better::kLess},
        {"unwritableMillisP99", "… 99 % less than, ms", Better::kLess},
        {"unwritableMillisMax", "… longest, ms", Better::kLess},
        {"writesPerSecondBefore", "Writes a second before", Better::kMore},
        {"writesPerSecondMeanwhile", "Writes a second meanwhile", Better::kMore},
        {"rateKeptPercent", "… of those before, %", Better::kMore},
        {"longestWriteMillis", "Longest write meanwhile, ms", Better::kLess}}},
      {"large",
       {{"storeBytes", "Data of the shard, MiB", Better::kNeither, kPerMebibyte},
        {"fillSeconds", "Loading, s", Better::kNeither},
        {"coldGetsPerSecondAlone", "Cold gets per second, one at a time", Better::kMore},
        {"diskReadsPerGet", "… disk reads per get", Better::kLess},
        {"coldGetsPerSecond", "Cold gets per second, 64 outstanding", Better::kMore},
        {"idlePutP50Micros", "Put when idle, p50, ms", Better::kLess, 1e-3},
        {"busyPutP50Micros", "Put beside those gets, p50, ms", Better::kLess, 1e-3},
        {"elections", "Elections meanwhile", Better::kNeither},
        {"maximumWritesPerSecond", "Maximum writes per second", Better::kMore},
        {"copyMebibytesPerSecond", "cp with sync, MiB/s", Better::kNeither},
        {"replicaMebibytesPerSecond", "New replica, MiB/s", Better::kMore},
        {"replicaRateKeptPercent", "… write rate kept, %", Better::kMore},
        {"splitMebibytesPerSecond", "Split, MiB/s", Better::kMore},
        {"splitRateKeptPercent", "… write rate kept, %", Better::kMore},
        {"verifiedRecords", "Records verified", Better::kNeither},
        {"peakResidentBytes", "Peak resident memory of a storage, MiB", Better::kLess,
         kPerMebibyte},
        {"oomKills", "OOM kills", Better::kNeither},
        {"peakDiskBytes", "Peak disk use, MiB", Better::kNeither, kPerMebibyte}}},
      {"backup",
       {{"tarMebibytesPerSecond", "tar and zstd, MiB/s", Better::kNeither},
        {"backupMebibytesPerSecond", "Backup without a rate limit, MiB/s", Better::kMore},
        {"baselineBackupMebibytesPerSecond", "… with the baseline's etalonctl", Better::kNeither},
        {"restoreMebibytesPerSecond", "Restore, MiB/s", Better::kMore},
        {"s3BackupMebibytesPerSecond", "Backup to S3, MiB/s", Better::kMore},
        {"s3RestoreMebibytesPerSecond", "Restore from S3, MiB/s", Better::kMore},
        {"incrementalPercent", "Uploaded by the next backup after 1% of the buckets changed, %",
         Better::kLess},
        {"changedRecordsPercent", "Uploaded after 1% of the records changed, %", Better::kLess},
        {"tenInsertsBytes", "Uploaded after ten inserts, MiB", Better::kLess, kPerMebibyte},
        {"limitedMebibytesPerSecond", "Backup under writers, MiB/s", Better::kMore},
        {"rateKeptPercent", "… write rate kept, %", Better::kMore}}},
      {"backup-buckets",
       {{"backupFewSeconds", "Backup of few buckets, s", Better::kLess},
        {"backupManySeconds", "Backup of many buckets, s", Better::kLess},
        {"exportFewSeconds", "Export of few buckets, s", Better::kLess},
        {"exportManySeconds", "Export of many buckets, s", Better::kLess}}},
      {"operations",
       {{"pageRatePercent", "Pages of 10 records, % of the rate of gets", Better::kMore},
        {"usedQueueRatio", "CPU of a take, used queue over new queue", Better::kLess},
        {"restartedQueueRatio", "… after a restart", Better::kLess},
        {"deletesTableBytes", "Tables after deletes, MiB", Better::kLess, kPerMebibyte},
        {"expiryTableBytes", "Tables after expiry, MiB", Better::kLess, kPerMebibyte}}},
      {"functions",
       {{"acknowledgedIncrements", "Acknowledged increments", Better::kNeither},
        {"counterSum", "Sum of the counters", Better::kNeither}}},
      {"discovery",
       {{"routerBytesPerBucket", "Memory a bucket, router, bytes", Better::kLess},
        {"storageBytesPerBucket", "Memory a bucket, storage, bytes", Better::kLess}}},
      {"recovery",
       {{"servesSeconds", "From the kill until the storage serves, s", Better::kLess},
        {"balancedSeconds", "… until all is balanced, s", Better::kLess},
        {"longestWriteMillis", "Longest write, ms", Better::kLess}}},
      {"replacement",
       {{"levelSeconds", "Until the new disk is level, s", Better::kLess},
        {"storeBytes", "Data of the shard, MiB", Better::kNeither, kPerMebibyte},
        {"writesPerSecond", "Writes a second meanwhile", Better::kMore},
        {"longestWriteMillis", "Longest write, ms", Better::kLess}}}};
  static const std::vector<Metric> kNone;
  const auto found = kMetrics.find(kind);
  return found == kMetrics.end() ? kNone : found->second;
}

std::string Metrics(const ScenarioResults& scenario) {
  std::vector<Row> rows;
  for (const Metric& metric : MetricsOf(scenario.kind)) {
    Row row{metric.name, metric.better, {}};
    for (const auto& [system, result] : scenario.by_system) {
      if (result.contains(metric.field)) {
        row.values[system] = result[metric.field].get<double>() * metric.factor;
      }
    }
    rows.push_back(std::move(row));
  }
  return Table("", SystemsOf(scenario), rows);
}

std::string Discovery(const ScenarioResults& scenario) {
  static const std::vector<std::pair<const char*, const char*>> kColumns = {
      {"seconds", "A fresh router knows them, s"},
      {"idlePercent", "CPU of the busiest process at rest, % of a core"},
      {"putsPerSecond", "Puts a second, 64 outstanding"},
      {"cpuMicrosPerPut", "CPU a put, µs"}};
  std::vector<std::string> names;
  for (const auto& [field, name] : kColumns) names.emplace_back(name);
  std::vector<Row> rows;
  for (const Json& point : scenario.by_system.at(kOurs)["points"]) {
    Row& row = rows.emplace_back(Row{ShortNumber(point["buckets"]), Better::kNeither, {}});
    for (const auto& [field, name] : kColumns) row.values[name] = point[field];
  }
  return Table("Buckets", names, rows);
}

// First without, then with what the scenario does to the system.
std::string Timelines(const ScenarioResults& scenario) {
  constexpr double kSliceSeconds = 0.05;  // Measured::kSlice
  std::string out;
  for (const std::string& system : SystemsOf(scenario)) {
    const Json& result = scenario.by_system.at(system);
    if (!result.contains("timeline")) continue;
    const Json before = result.value("timelineBefore", Json::array());
    LineChart chart{"Longest write in each 50 ms: " + system,
                    "seconds",
                    "ms",
                    Scale::Kind::kLinear,
                    Scale::Kind::kLog,
                    {}};
    const auto add = [&](const char* name, const Json& slices, std::size_t first) {
      LineChart::Series series{name, {}};
      for (std::size_t i = 0; i < slices.size(); ++i) {
        series.points.emplace_back(static_cast<double>(first + i) * kSliceSeconds, slices[i]);
      }
      if (!series.points.empty()) chart.series.push_back(std::move(series));
    };
    add("undisturbed", before, 0);
    add("meanwhile", result["timeline"], before.size());
    out += ToSvg(chart);
  }
  return out;
}

// Calls that failed must not hide behind figures of those that did not.
std::string Errors(const std::string& where, const Json& result) {
  std::string out;
  if (result.is_array() || result.is_object()) {
    for (const auto& [key, value] : result.items()) {
      if (key == "violations") {
        for (const auto& [what, unused] : value.items()) {
          out += fmt::format("<p class=\"error\">{}: {}</p>\n", EscapeXml(where), EscapeXml(what));
        }
        continue;
      }
      if (key != "errors") {
        out += Errors(where, value);
        continue;
      }
      for (const auto& [why, times] : value.items()) {
        out += fmt::format("<p class=\"error\">{}: {} calls failed with {}</p>\n", EscapeXml(where),
                           Figure(times), EscapeXml(why));
      }
    }
  }
  return out;
}

std::string Targets(const Results& results) {
  std::string rows;
  for (const Target& row : EvaluateTargets(results)) {
    rows +=
        fmt::format("<tr><td>{}</td><td>{}</td><td>{}</td><td>{}</td></tr>\n", EscapeXml(row.work),
                    EscapeXml(row.measured), EscapeXml(row.target), row.Verdict());
  }
  if (rows.empty()) return "";
  return "<h2>Targets</h2>\n<table><tr><th>work</th><th>measured</th><th>target</th><th></th></"
         "tr>\n" +
         rows + "</table>\n";
}

// The loads of a large scenario, which not every system has run.
std::string LargePoints(ScenarioResults scenario) {
  std::erase_if(scenario.by_system, [](const auto& run) { return !run.second.contains("points"); });
  return scenario.by_system.empty() ? "" : Calls(scenario);
}

std::string Machine(const Results& results) {
  const Json& m = results.machine;
  return fmt::format(
      "<p>{} cores ({}), Linux {}; a small fdatasync takes {} µs (median, measured between the "
      "scenarios); with cores and disk busy the machine stands still for up to {} ms; load before "
      "a scenario {}; {} round{}.</p>\n",
      Figure(m.value("cores", 0.0)), EscapeXml(m.value("processor", "unknown")),
      EscapeXml(m.value("kernel", "unknown")), Figure(m.value("fdatasyncP50Micros", 0.0)),
      Figure(m.value("standstillMillis", 0.0)), Figure(m.value("loadBefore", 0.0)), results.rounds,
      results.rounds == 1 ? "" : "s, medians");
}

constexpr char kHead[] = R"(<!doctype html>
<html lang="en"><head><meta charset="utf-8"><title>Etalon: measurements</title><style>
body {font: 14px sans-serif; max-width: 60em; margin: 2em auto; color: #222}
table {border-collapse: collapse; margin: 1em 0}
th, td {padding: 3px 10px; text-align: right; border-bottom: 1px solid #ddd}
th:first-child, td:first-child {text-align: left}
svg {display: block; margin: 1em 0}
.error {color: #b8332e}
</style></head><body>
<h1>Etalon: measurements</h1>
)";

}  // namespace

std::string RenderPage(const Results& results) {
  std::string out = kHead + Machine(results) + Targets(results);
  for (const ScenarioResults& scenario : results.scenarios) {
    out += "<h2>" + EscapeXml(scenario.name) + "</h2>\n";
    for (const auto& [system, result] : scenario.by_system) out += Errors(system, result);
    if (scenario.kind == "calls") {
      out += Calls(scenario);
      continue;
    }
    if (scenario.kind == "discovery") out += Discovery(scenario);
    if (scenario.kind == "functions") out += Calls(scenario);
    out += Metrics(scenario) + Timelines(scenario);
    if (scenario.kind == "large") out += LargePoints(scenario);
  }
  if (!results.profiles.empty()) out += "<h2>Where CPU time goes</h2>\n";
  for (const auto& [process, stacks] : results.profiles) out += ToSvg(FlameGraph{process, stacks});
  return out + "</body></html>\n";
}

}  // namespace etalon::bench
