#include "bench/scenarios/scenario.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <charconv>
#include <filesystem>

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
      "transport", Transport::kPipe, {{"pipe", Transport::kPipe}, {"unary", Transport::kUnary}});
  workload.distribution = reader.Enum<Distribution>(
      "distribution", Distribution::kUniform,
      {{"uniform", Distribution::kUniform}, {"zipfian", Distribution::kZipfian}});
  workload.gets = static_cast<std::uint32_t>(reader.Number("gets", 0, 0, 1'000'000));
  workload.txns = static_cast<std::uint32_t>(reader.Number("txns", 0, 0, 1'000'000));
  const std::uint32_t otherwise = workload.gets + workload.txns == 0 ? 1 : 0;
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
  common.workload.keys = reader.Number("keys", 100'000, 1, 1'000'000'000);
  common.workload.value_bytes = reader.Number("valueBytes", 100, 0, 1 << 20);
  reader.Require("points", "each of them is one load that is measured");
  CallsPlan out;
  for (YamlReader& point : reader.Maps("points")) out.points.push_back(ReadPoint(point, common));
  return out;
}

ReshardOptions ReadReshard(YamlReader& reader) {
  ReshardOptions out;
  out.to = static_cast<int>(reader.Number("to", 3, 1, 64));
  out.bucket_bytes = reader.Quantity("bucketBytes", out.bucket_bytes);
  out.record_bytes = reader.Number("recordBytes", out.record_bytes, 1, 1 << 20);
  out.writers = static_cast<int>(reader.Number("writers", 16, 1, 1000));
  out.before = Seconds(reader.Real("secondsBefore", 3, 0.1, 3600));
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

}  // namespace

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
  enum Work { kNone, kCalls, kReshard, kDiscovery, kRecovery, kReplacement };
  reader.Require("kind", "calls, reshard, discovery, recovery or replacement");
  const Work kind = reader.Enum<Work>("kind", kNone,
                                      {{"calls", kCalls},
                                       {"reshard", kReshard},
                                       {"discovery", kDiscovery},
                                       {"recovery", kRecovery},
                                       {"replacement", kReplacement}});
  if (kind == kNone) return InvalidArgument(errors.front());
  out.kind = reader.String("kind");
  out.system = ReadSystem(reader.Map("system"));
  out.peers = reader.Bool("peers", true);
  if (kind == kCalls) out.plan = ReadCalls(reader);
  if (kind == kReshard) out.plan = ReadReshard(reader);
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
