// etalon-bench: measures a collection (bench/README.md).
#include <fmt/format.h>
#include <signal.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "bench/limits/slow_disk.h"
#include "bench/load/collection.h"
#include "bench/load/fill.h"
#include "bench/load/report.h"
#include "bench/load/reshard.h"
#include "bench/report/page.h"
#include "bench/report/targets.h"
#include "bench/scenarios/run.h"
#include "operator/platform/local/files.h"
#include "proto/version.h"

namespace {

using namespace etalon;         // NOLINT: the program is this file
using namespace etalon::bench;  // NOLINT

// Exit codes besides 0 and 1.
constexpr int kCallsFailed = 3;
constexpr int kNotInstalled = 4;
constexpr int kViolated = 5;

struct Flags {
  std::string data, bin_dir, output = "table";
  std::optional<std::string> secret;
  SystemSpec spec;  // of a collection that is started for the measurement
  ReshardOptions reshard;
  std::string distribution = "uniform", transport = "client";
  double seconds = 10, warm_up = 2;
  bool no_request_ids = false, no_fill = false;
  CallsPoint point;
  std::string scenario, system = "etalon", results, file;
  std::string own_dir, baseline, fill_cache;
  double scale = 1;
  std::size_t record_bytes = 0;
};

int Fail(const Status& status) {
  std::fprintf(stderr, "etalon-bench: %s\n", status.ToString().c_str());
  return status.code() == Code::kNotFound ? kNotInstalled : 1;
}

template <class Report>
int Print(const Flags& f, const Report& report, const Measured& measured) {
  const std::string text = f.output == "json" ? ToJson(report).dump(2) + "\n" : ToTable(report);
  std::fputs(text.c_str(), stdout);
  return measured.errors.empty() ? 0 : kCallsFailed;
}

Result<std::unique_ptr<Collection>> Open(const Flags& f) {
  if (!f.data.empty()) return Collection::Attach(f.data, f.secret);
  return Collection::Start(f.bin_dir, f.spec);
}

int Calls(const Flags& f) {
  const auto collection = Open(f);
  if (!collection.ok()) return Fail(collection.status());
  if (!f.no_fill) {
    DriverOptions driver;
    Status filled = (*collection)->Aim(&driver);
    if (filled.ok()) filled = Fill(Workload(f.point.workload), driver);
    if (!filled.ok()) return Fail(filled.Annotate("the keys cannot be written"));
  }
  const auto report = MeasureCalls(**collection, f.point);
  return report.ok() ? Print(f, *report, report->measured) : Fail(report.status());
}

int ReshardUnderLoad(const Flags& f) {
  const auto collection = Collection::Start(f.bin_dir, f.spec);
  if (!collection.ok()) return Fail(collection.status());
  const auto report = Reshard(**collection, f.reshard);
  return report.ok() ? Print(f, *report, report->meanwhile) : Fail(report.status());
}

// Standard output, or a file.
int Write(const std::string& file, const std::string& text) {
  if (file.empty()) {
    std::fputs(text.c_str(), stdout);
    return 0;
  }
  const Status written = controller::ReplaceFile(file, text, controller::Durable::kNo);
  return written.ok() ? 0 : Fail(written);
}

int RunFile(const Flags& f) {
  auto scenario = ReadScenario(f.scenario);
  if (!scenario.ok()) return Fail(scenario.status());
  scenario->ScaleData(f.scale);
  if (auto* reshard = std::get_if<ReshardOptions>(&scenario->plan); reshard && f.record_bytes != 0)
    reshard->record_bytes = f.record_bytes;
  scenario->system.base_port = f.spec.base_port;
  const auto result =
      RunScenario(*scenario, f.system, {f.bin_dir, f.baseline, f.own_dir + "/" + kSlowDiskLibrary},
                  f.fill_cache);
  if (!result.ok()) return Fail(result.status());
  if (const int code = Write(f.file, result->dump(2) + "\n"); code != 0) return code;
  const Json violations = (*result)["result"].value("violations", Json::object());
  for (const auto& [what, unused] : violations.items())
    fmt::print(stderr, "etalon-bench: violation: {}\n", what);
  return violations.empty() ? 0 : kViolated;
}

int ListSystems(const Flags& f) {
  const auto scenario = ReadScenario(f.scenario);
  if (!scenario.ok()) return Fail(scenario.status());
  fmt::print("{}\n", kOurSystem);
  for (const std::string& peer : scenario->peers) fmt::print("{}\n", peer);
  return 0;
}

int PrintTargets(const Flags& f) {
  const auto results = ReadResults(f.results);
  if (!results.ok()) return Fail(results.status());
  const auto targets = EvaluateTargets(*results);
  return Write(f.file, targets.empty() ? "" : ToMarkdown(targets));
}

int WritePage(const Flags& f) {
  const auto results = ReadResults(f.results);
  return results.ok() ? Write(f.file, RenderPage(*results)) : Fail(results.status());
}

}  // namespace

int main(int argc, char** argv) {
  Flags f;
  f.own_dir = std::filesystem::read_symlink("/proc/self/exe").parent_path().string();
  f.bin_dir = f.own_dir;
  CLI::App app("Benchmarks a collection: throughput, latency and resource cost.");
  app.set_version_flag("--version", etalon::VersionLine("etalon-bench"));
  app.require_subcommand(1);
  auto* calls = app.add_subcommand("calls", "Send calls through the routers for a fixed time");
  auto* data = calls->add_option(
      "--data", f.data, "Data directory of a running local operator (default: start a collection)");
  calls
      ->add_option("--secret", f.secret,
                   "Directory of a user's Secret, if that collection is secured")
      ->needs(data)
      ->check(CLI::ExistingDirectory);
  calls->add_option("--outstanding", f.point.driver.outstanding,
                    "Closed loop: concurrent callers. Open loop: maximum calls in flight");
  calls->add_option("--rate", f.point.driver.rate,
                    "Calls per second in an open loop; 0 selects a closed loop");
  calls->add_option("--connections", f.point.driver.connections);
  calls->add_option("--transport", f.transport)->check(CLI::IsMember({"client", "pipe", "unary"}));
  calls->add_option("--keys", f.point.workload.keys);
  calls->add_option("--records-per-key", f.point.workload.records_per_key,
                    "Records under each sharding key");
  calls->add_option("--distribution", f.distribution)->check(CLI::IsMember({"uniform", "zipfian"}));
  calls->add_option("--zipf-exponent", f.point.workload.zipf_exponent);
  calls->add_option("--value-bytes", f.point.workload.value_bytes);
  calls->add_option("--gets", f.point.workload.gets, "Share of reads");
  calls->add_option("--puts", f.point.workload.puts, "Share of writes");
  calls->add_option("--txns", f.point.workload.txns, "Share of two-record transactions");
  calls->add_option("--updates", f.point.workload.updates, "Share of conditional writes");
  calls->add_option("--scans", f.point.workload.scans,
                    "Share of scans of a key's first ten records");
  calls->add_flag("--no-request-ids", f.no_request_ids,
                  "Send writes without request IDs, so they are not retried");
  calls->add_flag("--no-fill", f.no_fill, "Skip loading the keys because they already exist");
  calls->add_option("--warm-up", f.warm_up, "Seconds")->check(CLI::Range(0.0, 3600.0));
  calls->add_option("--seconds", f.seconds)->check(CLI::Range(0.1, 86400.0));
  calls->add_option("--count", f.point.driver.count,
                    "Stop after this many calls instead of after --seconds");
  calls->add_option("--seed", f.point.driver.seed);

  auto* reshard = app.add_subcommand("reshard", "Change the number of shards under load");
  reshard->add_option("--to", f.reshard.to, "Target number of shards")->check(CLI::Range(1, 64));
  reshard->add_option("--bucket-bytes", f.reshard.bucket_bytes, "Bytes of data per bucket");
  reshard->add_option("--record-bytes", f.reshard.record_bytes)->check(CLI::Range(1, 1 << 20));
  reshard->add_option("--writers", f.reshard.writers)->check(CLI::Range(1, 1000));
  auto* run = app.add_subcommand("run", "Run a scenario and write its results as JSON");
  run->add_option("scenario", f.scenario, "Scenario file, see bench/README.md")->required();
  run->add_option("--system", f.system,
                  "System to measure; other systems must already be installed")
      ->check(CLI::IsMember(kSystems));
  run->add_option("--baseline", f.baseline,
                  "Directory of the binaries of the system etalon-baseline");
  run->add_option("--fill-cache", f.fill_cache,
                  "Directory in which reshard scenarios save and reuse filled Etalon collections");
  run->add_option("--record-bytes", f.record_bytes, "Replaces recordBytes of a reshard scenario")
      ->check(CLI::Range(1, 1 << 20));
  run->add_option("--scale", f.scale, "Factor for dataBytes and bucketBytes")
      ->check(CLI::Range(0.0001, 10.0));
  auto* systems = app.add_subcommand("systems", "List the systems that a scenario measures");
  systems->add_option("scenario", f.scenario, "Scenario file")->required();
  auto* report = app.add_subcommand("report", "Generate a report page from scenario results");
  auto* targets = app.add_subcommand("targets", "Print the table of targets from scenario results");
  for (auto* command : {report, targets})
    command->add_option("results", f.results, "Directory of result files")->required();
  for (auto* command : {run, report, targets})
    command->add_option("-o,--output", f.file, "Output file");
  for (auto* command : {calls, reshard, run}) {
    command->add_option("--bin-dir", f.bin_dir, "Directory of the Etalon binaries");
    command->add_option("--base-port", f.spec.base_port, "First port of Etalon and of VShard")
        ->check(CLI::Range(1024, 65000));
  }
  for (auto* command : {calls, reshard}) {
    command->add_option("--shards", f.spec.shards, "Number of shards of the collection to start")
        ->check(CLI::Range(1, 64));
    command->add_option("--replicas", f.spec.replicas, "Replicas per shard")
        ->check(CLI::IsMember({1, 3, 5}));
    command->add_flag("--secure", f.spec.secure,
                      "Start the collection with TLS, and log in with a password");
    command->add_option("--routers", f.spec.routers)->check(CLI::Range(1, 64));
    command->add_option("--buckets", f.spec.buckets)->check(CLI::Range(1, 1 << 20));
    command->add_option("-o,--output", f.output)->check(CLI::IsMember({"table", "json"}));
  }
  data->excludes("--secure");
  CLI11_PARSE(app, argc, argv);

  signal(SIGPIPE, SIG_IGN);
  if (f.distribution == "zipfian") f.point.workload.distribution = Distribution::kZipfian;
  if (f.transport == "pipe") f.point.driver.transport = Transport::kPipe;
  if (f.transport == "unary") f.point.driver.transport = Transport::kUnary;
  f.point.driver.request_ids = !f.no_request_ids;
  const auto of = [](double seconds) {
    return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
  };
  f.point.driver.warm_up = of(f.warm_up);
  f.point.driver.duration = of(f.seconds);
  if (const Status bad = f.point.workload.Check(); !bad.ok()) return Fail(bad);
  if (*run) return RunFile(f);
  if (*systems) return ListSystems(f);
  if (*targets) return PrintTargets(f);
  if (*report) return WritePage(f);
  return *calls ? Calls(f) : ReshardUnderLoad(f);
}
