#include "bench/scenarios/scenario.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <utility>

#include "operator/manifest/yaml_reader.h"
#include "operator/platform/local/files.h"

namespace etalon::bench {
namespace {

using controller::YamlReader;

Duration Seconds(double count) {
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(count));
}

SystemSpec ReadSystem(YamlReader reader) {
  SystemSpec out;
  out.shards = static_cast<int>(reader.Number("shards", 1, 1, 64));
  out.replicas = static_cast<int>(reader.Number("replicas", 1, 1, 5));
  out.routers = static_cast<int>(reader.Number("routers", 1, 1, 64));
  out.buckets = static_cast<std::uint32_t>(reader.Number("buckets", 3000, 1, 1 << 20));
  out.transfer_bytes_per_second = reader.Quantity("maxTransferBytesPerSecond", 0);
  out.pace = reader.Enum<std::string>("pace", "", {{"Adaptive", "Adaptive"}, {"Full", "Full"}});
  out.memory_bytes = reader.Quantity("memoryBytes", 0);
  out.disk_delay = Seconds(reader.Real("diskMillis", 0, 0, 1000) / 1000);
  out.cpu_cores = static_cast<double>(reader.Number("cpuMillicores", 0, 10, 64'000)) / 1000;
  out.round_trip = Seconds(reader.Real("roundTripMillis", 0, 0, 1000) / 1000);
  out.use_client = reader.Bool("useClient", false);
  reader.Finish();
  return out;
}

CallsPoint ReadPoint(YamlReader reader, CallsPoint point) {
  DriverOptions& driver = point.driver;
  WorkloadOptions& workload = point.workload;
  driver.outstanding = static_cast<int>(reader.Number("outstanding", 64, 1, 100'000));
  driver.connections = static_cast<int>(reader.Number("connections", 1, 1, 1000));
  driver.rate = reader.Real("rate", 0, 0, 1e7);
  driver.transport = reader.Enum<Transport>(
      "transport", Transport::kClient,
      {{"client", Transport::kClient}, {"pipe", Transport::kPipe}, {"unary", Transport::kUnary}});
  workload.distribution = reader.Enum<Distribution>(
      "distribution", Distribution::kUniform,
      {{"uniform", Distribution::kUniform}, {"zipfian", Distribution::kZipfian}});
  workload.gets = static_cast<std::uint32_t>(reader.Number("gets", 0, 0, 1'000'000));
  workload.txns = static_cast<std::uint32_t>(reader.Number("txns", 0, 0, 1'000'000));
  workload.updates = static_cast<std::uint32_t>(reader.Number("updates", 0, 0, 1'000'000));
  workload.scans = static_cast<std::uint32_t>(reader.Number("scans", 0, 0, 1'000'000));
  if (reader.Has("seconds")) driver.duration = Seconds(reader.Real("seconds", 1, 0.1, 86400));
  if (reader.Has("warmUpSeconds")) {
    driver.warm_up = Seconds(reader.Real("warmUpSeconds", 1, 0, 3600));
  }
  const std::uint32_t otherwise =
      workload.gets + workload.txns + workload.updates + workload.scans == 0 ? 1 : 0;
  workload.puts = static_cast<std::uint32_t>(reader.Number("puts", otherwise, 0, 1'000'000));
  driver.routers = {"some"};  // what a point alone can say is checked here
  for (const Status& bad : {driver.Check(), workload.Check()}) {
    if (!bad.ok()) reader.Error("outstanding", bad.message());
  }
  driver.routers.clear();
  reader.Finish();
  return point;
}

CallsPlan ReadCalls(YamlReader& reader) {
  CallsPoint common;
  common.driver.warm_up = Seconds(reader.Real("warmUpSeconds", 1, 0, 3600));
  common.driver.duration = Seconds(reader.Real("seconds", 3, 0.1, 86400));
  common.driver.request_ttl_millis =
      static_cast<std::uint32_t>(1000 * reader.Number("requestTtlSeconds", 60, 10, 600));
  common.workload.keys = reader.Number("keys", 100'000, 1, 1'000'000'000);
  common.workload.value_bytes = reader.Number("valueBytes", 100, 0, 1 << 20);
  common.workload.records_per_key = reader.Number("recordsPerKey", 1, 1, 1000);
  reader.Require("points", "each of them is one load that is measured");
  CallsPlan out;
  for (YamlReader& point : reader.Maps("points")) out.points.push_back(ReadPoint(point, common));
  return out;
}

FunctionsPlan ReadFunctions(YamlReader& reader) {
  CallsPoint uniform;
  uniform.label = "uniform keys";
  uniform.driver.warm_up = Seconds(reader.Real("warmUpSeconds", 1, 0, 3600));
  uniform.driver.duration = Seconds(reader.Real("seconds", 3, 0.1, 86400));
  uniform.driver.outstanding = static_cast<int>(reader.Number("outstanding", 64, 1, 100'000));
  uniform.workload.keys = reader.Number("keys", 100'000, 1, 1'000'000'000);
  uniform.workload.puts = 0;
  uniform.workload.increments = 1;
  CallsPoint hot = uniform;
  hot.label = "hot key";
  hot.workload.keys = 1;
  return {{hot, uniform}};
}

ReshardOptions ReadReshard(YamlReader& reader) {
  ReshardOptions out;
  out.to = static_cast<int>(reader.Number("to", 3, 1, 64));
  out.bucket_bytes = reader.Quantity("bucketBytes", out.bucket_bytes);
  out.record_bytes = reader.Number("recordBytes", out.record_bytes, 1, 1 << 20);
  out.records_per_key = reader.Number("recordsPerKey", 1, 1, 1000);
  out.limit = Seconds(reader.Real("limitSeconds", 600, 1, 86400));
  out.writers = static_cast<int>(reader.Number("writers", 16, 1, 1000));
  out.before = Seconds(reader.Real("secondsBefore", 3, 0.1, 3600));
  return out;
}

// Adds the fields that `recovery` and `replacement` lack.
ReshardOptions ReadPlainReshard(YamlReader& reader, const SystemSpec& system) {
  ReshardOptions out = ReadReshard(reader);
  out.random_order = reader.Bool("randomOrder", false);
  out.get_percent = static_cast<std::uint32_t>(reader.Number("getPercent", 0, 0, 100));
  out.steady_percent = static_cast<std::uint32_t>(reader.Number("steadyPercent", 0, 0, 100));
  out.steady_rate = reader.Real("callsPerSecond", 0, 0, 1'000'000);
  out.step = Seconds(reader.Real("stepSeconds", 0, 0, 3600));
  const bool two_loads = out.steady_rate > 0 && out.steady_percent > 0;
  if (two_loads && out.step == Duration::zero())
    reader.Error("callsPerSecond", "cannot be combined with steadyPercent");
  if (!two_loads && out.step > Duration::zero())
    reader.Error("stepSeconds", "needs callsPerSecond and steadyPercent");
  out.settle = Seconds(reader.Real("settleSeconds", 0, 0, 3600));
  if (out.settle > Duration::zero() && out.to <= system.shards)
    reader.Error("settleSeconds", "needs added shards, because stopped storages are not counted");
  return out;
}

DiscoveryPlan ReadDiscovery(YamlReader& reader) {
  DiscoveryPlan out;
  reader.Require("buckets", "a list of how many buckets the collections have");
  for (const std::string& text : reader.Strings("buckets")) {
    std::uint32_t n = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), n);
    if (error != std::errc() || end != text.data() + text.size() || n < 1 || n > 1 << 20) {
      reader.Error("buckets", "must be numbers from 1 to 1048576, one is \"" + text + "\"");
    }
    out.buckets.push_back(n);
  }
  return out;
}

std::vector<std::string> ReadSteps(YamlReader& reader, const std::vector<std::string>& known,
                                   const std::vector<std::string>& otherwise) {
  std::vector<std::string> steps = reader.Has("steps") ? reader.Strings("steps") : otherwise;
  for (const std::string& step : steps) {
    if (std::find(known.begin(), known.end(), step) != known.end()) continue;
    reader.Error("steps",
                 fmt::format("must be among {}, one is \"{}\"", fmt::join(known, ", "), step));
  }
  return steps;
}

LargePlan ReadLarge(YamlReader& reader, const SystemSpec& system) {
  const std::vector<std::string> known = {"memory", "cold", "replica", "split", "verify"};
  LargePlan out;
  reader.Require("dataBytes", "the size of the shard on disk");
  out.data_bytes = reader.Quantity("dataBytes", 0);
  out.record_bytes = reader.Number("recordBytes", 100, 1, 16 << 10);
  out.max_disk_bytes = reader.Quantity("maxDiskBytes", 0);
  out.duration = Seconds(reader.Real("seconds", 10, 0.1, 86400));
  out.limit = Seconds(reader.Real("limitSeconds", 3600, 1, 86400));
  out.steps = ReadSteps(reader, known, known);
  if (system.shards != 1) reader.Error("system", "must have one shard");
  if (out.Has("replica") && system.replicas != 1) {
    reader.Error("system", "must have one replica for the step replica");
  }
  CallsPoint common{out.Data(), {}};
  common.driver.duration = out.duration;
  common.driver.warm_up = out.duration / 10;
  if (!common.workload.Check().ok())
    reader.Error("dataBytes", "must be at most 1000000000 records");
  for (YamlReader& point : reader.Maps("points")) {
    out.points.push_back(ReadPoint(point, common));
    if (out.points.back().workload.txns > 0) point.Error("txns", "cannot be verified; use updates");
  }
  return out;
}

BackupPlan ReadBackup(YamlReader& reader) {
  reader.Require("dataBytes", "the size of all values");
  BackupPlan out{.data_bytes = reader.Quantity("dataBytes", 0),
                 .record_bytes = reader.Number("recordBytes", 1024, 1, 16 << 10),
                 .to = static_cast<int>(reader.Number("to", 3, 1, 16)),
                 .writers = static_cast<int>(reader.Number("writers", 16, 1, 1000)),
                 .duration = Seconds(reader.Real("seconds", 10, 0.1, 86400))};
  const std::vector<std::string> usual = {"tar", "restore", "verify", "incremental", "writers"};
  std::vector<std::string> known = usual;
  known.insert(known.end(), {"inserts", "changes", "s3", "s3-verify", "baseline", "archive"});
  out.steps = ReadSteps(reader, known, usual);
  if (out.Has("verify") && !out.Has("restore")) reader.Error("steps", "verify needs restore");
  if (out.Has("archive") && !out.Has("restore")) reader.Error("steps", "archive needs restore");
  if (out.Has("s3-verify") && !(out.Has("s3") && out.Has("restore"))) {
    reader.Error("steps", "s3-verify needs s3 and restore");
  }
  return out;
}

BackupBucketsPlan ReadBackupBuckets(YamlReader& reader) {
  BackupBucketsPlan out;
  out.data.keys = reader.Number("keys", 20'000, 1, 1'000'000'000);
  out.data.value_bytes = reader.Number("valueBytes", 100, 0, 1 << 20);
  out.many_buckets = static_cast<std::uint32_t>(reader.Number("manyBuckets", 300'000, 1, 1 << 20));
  out.repeats = static_cast<int>(reader.Number("repeats", 5, 1, 100));
  return out;
}

OperationsPlan ReadOperations(YamlReader& reader, const SystemSpec& system) {
  if (system.shards != 1 || system.replicas != 1) reader.Error("system", "must have one storage");
  const std::vector<std::string> known = {"pages", "queue", "deletes", "expiry"};
  return {.steps = ReadSteps(reader, known, known),
          .keys = reader.Number("keys", 20'000, 1, 10'000'000),
          .jobs = reader.Number("jobs", 200'000, 1, 100'000'000),
          .takes = reader.Number("takes", 20'000, 1000, 100'000'000),
          .records = reader.Number("records", 27'000, 1000, 100'000'000),
          .limit = Seconds(reader.Real("limitSeconds", 180, 1, 86400))};
}

// `peers` is a list of systems, or a boolean for the usual ones of this kind of scenario.
std::vector<std::string> ReadPeers(YamlReader& reader, bool is_list, const std::string& kind) {
  if (!is_list) {
    if (!reader.Bool("peers", true)) return {};
    if (kind == "calls") return {"vshard", "redis", "valkey"};
    if (kind == "reshard") return {"vshard", "vshard-15", "redis", "valkey"};
    if (kind == "functions") return {"vshard"};
    return {};
  }
  std::vector<std::string> peers = reader.Strings("peers");
  for (const std::string& peer : peers) {
    if (kind == "functions" && peer != "vshard" && peer != kBaselineSystem) {
      reader.Error("peers",
                   fmt::format("must be among {}, vshard for stored functions, one is \"{}\"",
                               kBaselineSystem, peer));
      continue;
    }
    if (peer == kSecureSystem && kind != "calls" && kind != "reshard") {
      reader.Error("peers", peer + " is measured only with calls and reshard");
    }
    if (std::find(kSystems.begin() + 1, kSystems.end(), peer) != kSystems.end()) continue;
    reader.Error("peers", fmt::format("must be among {}, one is \"{}\"",
                                      fmt::join(kSystems.begin() + 1, kSystems.end(), ", "), peer));
  }
  return peers;
}

}  // namespace

bool LargePlan::Has(const std::string& step) const {
  return std::find(steps.begin(), steps.end(), step) != steps.end();
}

WorkloadOptions LargePlan::Data() const {
  // What a record takes on disk besides its value: a prefix-compressed key, index and filter.
  constexpr std::uint64_t kOverheadBytes = 16;
  // With fewer keys, a write could be overtaken by the next one to its record (see Ledger).
  constexpr std::uint64_t kFewestKeys = 500;
  WorkloadOptions out;
  out.value_bytes = record_bytes;
  out.records_per_key = 100;
  out.keys =
      std::max(kFewestKeys, data_bytes / (record_bytes + kOverheadBytes) / out.records_per_key);
  return out;
}

bool BackupPlan::Has(const std::string& step) const {
  return std::find(steps.begin(), steps.end(), step) != steps.end();
}

WorkloadOptions BackupPlan::Data() const {
  WorkloadOptions out;
  out.value_bytes = record_bytes;
  out.records_per_key = 100;
  out.keys = std::max<std::uint64_t>(1, data_bytes / record_bytes / out.records_per_key);
  return out;
}

void Scenario::ScaleData(double factor) {
  const auto scale = [factor](std::uint64_t bytes) {
    return static_cast<std::uint64_t>(static_cast<double>(bytes) * factor);
  };
  if (auto* large = std::get_if<LargePlan>(&plan)) large->data_bytes = scale(large->data_bytes);
  if (auto* backup = std::get_if<BackupPlan>(&plan)) backup->data_bytes = scale(backup->data_bytes);
  if (auto* reshard = std::get_if<ReshardOptions>(&plan))
    reshard->bucket_bytes = scale(reshard->bucket_bytes);
}

Result<Scenario> ParseScenario(const std::string& name, const std::string& yaml) {
  YAML::Node node;
  try {
    node = YAML::Load(yaml);
  } catch (const YAML::Exception& e) {
    return InvalidArgument("no YAML: " + std::string(e.what()));
  }
  std::vector<std::string> errors;
  YamlReader reader(node, "", &errors);
  Scenario out;
  out.name = name;
  enum Work {
    kNone,
    kCalls,
    kReshard,
    kDiscovery,
    kRecovery,
    kReplacement,
    kLarge,
    kFunctions,
    kBackup,
    kBackupBuckets,
    kOperations
  };
  reader.Require(
      "kind",
      "calls, reshard, discovery, recovery, replacement, large, functions, operations, backup or "
      "backup-buckets");
  const Work kind = reader.Enum<Work>("kind", kNone,
                                      {{"calls", kCalls},
                                       {"reshard", kReshard},
                                       {"discovery", kDiscovery},
                                       {"recovery", kRecovery},
                                       {"replacement", kReplacement},
                                       {"large", kLarge},
                                       {"functions", kFunctions},
                                       {"operations", kOperations},
                                       {"backup", kBackup},
                                       {"backup-buckets", kBackupBuckets}});
  if (kind == kNone) return InvalidArgument(errors.front());
  out.kind = reader.String("kind");
  out.system = ReadSystem(reader.Map("system"));
  const YAML::Node peers = std::as_const(node)["peers"];
  out.peers = ReadPeers(reader, peers.IsDefined() && peers.IsSequence(), out.kind);
  if (kind == kLarge) out.plan = ReadLarge(reader, out.system);
  if (kind == kBackup) out.plan = ReadBackup(reader);
  if (kind == kBackupBuckets) out.plan = ReadBackupBuckets(reader);
  if (kind == kOperations) out.plan = ReadOperations(reader, out.system);
  if (kind == kCalls) out.plan = ReadCalls(reader);
  if (kind == kFunctions) out.plan = ReadFunctions(reader);
  out.system.counters = kind == kFunctions;
  if (kind == kReshard) out.plan = ReadPlainReshard(reader, out.system);
  if (kind == kDiscovery) out.plan = ReadDiscovery(reader);
  if (kind == kRecovery) out.plan = RecoveryPlan{ReadReshard(reader)};
  if (kind == kReplacement) out.plan = ReplacementPlan{ReadReshard(reader)};
  if (kind == kReplacement && out.system.replicas < 3) {
    errors.emplace_back("system.replicas: must be 3 or 5: one replica loses its disk");
  }
  reader.Finish();
  if (!errors.empty()) return InvalidArgument(fmt::format("{}", fmt::join(errors, "\n")));
  return out;
}

Result<Scenario> ReadScenario(const std::string& path) {
  ETALON_ASSIGN_OR_RETURN(const std::string text, controller::ReadFile(path));
  auto scenario = ParseScenario(std::filesystem::path(path).stem().string(), text);
  if (!scenario.ok()) return scenario.status().Annotate(path);
  return scenario;
}

}  // namespace etalon::bench
