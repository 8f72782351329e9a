// What the largest collection costs the operator and the API server.
//
//   shards_bench [SHARDS]
//
// The operator's controller creates a collection of 1,024 shards of 5 replicas with the longest
// names in a simulated cluster, adds a space to it, and is restarted. The pods are scripted. The
// exit code is not 0 if the operator would exceed its memory limit or an object is too large.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "common/check.h"
#include "common/exit_codes.h"
#include "sim/operator/bench_support.h"
#include "sim/operator/operator_meter.h"
#include "sim/operator/scripted_pods.h"

namespace etalon::sim {
namespace {

using std::chrono::minutes;

constexpr int kMaxShards = 1024;
constexpr int kReplicas = 5;
constexpr std::size_t kObjectLimit = std::size_t{1} << 20;
constexpr std::size_t kMemoryLimit = std::size_t{256} << 20;  // of charts/etalon/values.yaml
// For what is not measured here: the idle process (28 MB), 256 gRPC connections (26 MB), threads,
// network buffers and fragmentation.
constexpr std::size_t kProcessAllowance = std::size_t{96} << 20;

double Seconds(Duration time) { return std::chrono::duration<double>(time).count(); }

Json SpecOf(int shards) {
  return {{"version", "0.4.0"},
          {"shardNum", shards},
          {"bucketCount", 1000 * shards},
          {"replicasPerShard", kReplicas},
          {"shardBy", {{"field", "id"}, {"type", "Int64"}, {"hash", "Murmur3"}}},
          {"spaces", {{{"name", "orders"}}}}};
}

KubeletOptions TwelveNodes() {
  KubeletOptions options;
  options.nodes.clear();
  for (int i = 0; i < 12; ++i)
    options.nodes.push_back({fmt::format("node-{}", i), fmt::format("europe-west4-{}", i % 3)});
  return options;
}

ResponseTemplates RecordTemplates() {
  SimWorld world(1);
  KubeWorld kube(world, {.kubelets = TwelveNodes()});
  kube.StartOperator();
  kube.Make("orders", SpecOf(1));
  ETALON_CHECK(kube.UntilReady("orders", minutes(5)), "the small collection becomes ready");
  world.RunFor(std::chrono::seconds(30));
  Answers answers;
  Record(kube, &answers);
  ResponseTemplates out;
  for (const auto& [address, info] : answers.storages) {
    if (!info.leader()) continue;
    out = {info, answers.rebalancers.at(address), answers.routers.begin()->second};
  }
  ETALON_CHECK(out.rebalancer.shards_size() == 1, "its leader runs the rebalancer");
  out.storage.clear_progress();
  return out;
}

// The sizes of all objects that the API server has ever held.
class ObjectSizes final : public ApiServer::Listener {
 public:
  void OnChange(const Change& change) override {
    const std::size_t bytes = change.after == nullptr ? 0 : StoredBytes(*change.after);
    if (bytes > largest) {
      largest = bytes;
      largest_name = fmt::format("{} {}", change.kind->resource.kind, change.key.name);
    }
    if (change.kind->resource.kind != kube::kConfigMaps.kind) return;
    config_maps += bytes - std::exchange(by_config_map_[change.key.name], bytes);
    peak_config_maps = std::max(peak_config_maps, config_maps);
  }

  std::size_t largest = 0;
  std::string largest_name;
  std::size_t config_maps = 0;  // in total
  std::size_t peak_config_maps = 0;

 private:
  // The data of a ConfigMap is stored without JSON's escapes and without base64.
  static std::size_t StoredBytes(const Json& object) {
    std::size_t bytes = 0;
    for (const auto& [field, value] : object.items()) {
      if (field != "data" && field != "binaryData") {
        bytes += field.size() + value.dump().size();
        continue;
      }
      for (const Json& entry : value) {
        const std::size_t size = entry.get_ref<const std::string&>().size();
        bytes += field == "data" ? size : size / 4 * 3;
      }
    }
    return bytes;
  }

  std::map<std::string, std::size_t> by_config_map_;
};

// With the default options, including the client's rate limit.
struct MeteredOperator {
  MeteredOperator(WorkTime& time, ApiServer& server, ScriptedPods& pods)
      : executor(time),
        network(server, "operator", time, time, Random(1)),
        transport(network),
        client(transport, time, executor, Random(2)),
        controller(
            client, time, executor, Random(3), log, pods,
            [&time] {
              return std::chrono::duration_cast<std::chrono::microseconds>(
                  time.Now().time_since_epoch());
            },
            controller::ControllerOptions{}) {
    controller.Start();
  }

  NullLogger log;
  MeteredExecutor executor;
  ApiTransport network;
  MeteredTransport transport;
  kube::Client client;
  controller::Controller controller;
};

class ShardsBench {
 public:
  explicit ShardsBench(int shards) : shards_(shards) { server_.Subscribe(sizes_); }
  ~ShardsBench() { server_.Unsubscribe(sizes_); }
  ShardsBench(const ShardsBench&) = delete;
  ShardsBench& operator=(const ShardsBench&) = delete;

  // Returns whether the collection stayed within the limits.
  bool Run() {
    fmt::print("{} shards of {} replicas\n", shards_, kReplicas);
    fmt::print("{:<10}{:>10}{:>12}{:>10}{:>16}{:>12}\n", "phase", "time, s", "reconciles", "CPU, s",
               "peak heap, MiB", "heap, MiB");
    StartOperator();
    const Json collection = {{"apiVersion", kube::ApiVersion(kube::kCollections)},
                             {"kind", kube::kCollections.kind},
                             {"metadata", {{"name", key_.name}, {"namespace", key_.ns}}},
                             {"spec", SpecOf(shards_)}};
    (void)server_.Create(kube::kCollections, collection);
    Measure("create", [&] { return IsReadyWith(1); });
    ETALON_CHECK(server_.All(kube::kPods).size() >= static_cast<std::size_t>(shards_) * kReplicas,
                 "every storage has a pod");

    const std::uint64_t version = report()->topology_version + 1;
    (void)server_.Patch(kube::kCollections, key_,
                        {{"spec", {{"spaces", {{{"name", "orders"}}, {{"name", "items"}}}}}}});
    Measure("new space", [&] { return IsReadyWith(version); });
    ETALON_CHECK(pods_.OldestTopology() >= version, "every shard has applied the new topology");

    StartOperator();
    Measure("restart", [&] { return IsReadyWith(version); });
    const SteadyTime end = time_.Now() + minutes(1);
    Measure("idle", [&] { return time_.Now() >= end; });
    return Judge();
  }

 private:
  void StartOperator() {
    const ChargeTo charge(Account::kOperator);
    operator_.reset();
    operator_ = std::make_unique<MeteredOperator>(time_, server_, pods_);
    rounds_ = 0;
  }

  const controller::Report* report() const {
    const auto collections = operator_->controller.Collections();
    return collections.empty() ? nullptr : collections.front().report;
  }
  const controller::Condition* ready() const {
    const controller::Report* last = report();
    return last == nullptr ? nullptr : last->Find("Ready");
  }
  bool IsReadyWith(std::uint64_t topology) const {
    const controller::Condition* condition = ready();
    return condition != nullptr && condition->status == controller::ConditionStatus::kTrue &&
           report()->topology_version >= topology;
  }

  void Measure(std::string_view phase, const std::function<bool()>& done) {
    const SteadyTime began = time_.Now();
    const bool finished = time_.RunUntil(
        [&] {
          server_.ForgetWrites();
          return done();
        },
        minutes(60));
    if (!finished) {
      fmt::print(stderr, "phase '{}' did not finish: {}\n", phase,
                 ready() == nullptr ? "there is no report" : ready()->message);
      std::fflush(nullptr);
      std::_Exit(kExitFailed);
    }
    const OperatorUsage usage = TakeOperatorUsage();
    peak_heap_ = std::max(peak_heap_, usage.peak_heap);
    const controller::RoundCounters& counters = operator_->controller.rounds();
    const std::uint64_t rounds = counters.ok + counters.failed;
    fmt::print("{:<10}{:>10.1f}{:>12}{:>10.1f}{:>16.1f}{:>12.1f}\n", phase,
               Seconds(time_.Now() - began), rounds - std::exchange(rounds_, rounds),
               Seconds(usage.cpu), Mebibytes(usage.peak_heap), Mebibytes(usage.heap));
    std::fflush(stdout);
  }

  bool Judge() const {
    constexpr std::size_t kHeapLimit = kMemoryLimit - kProcessAllowance;
    fmt::print("peak heap: {:.1f} MiB of {:.0f} ({:.0f} less {:.0f} for the process itself)\n",
               Mebibytes(peak_heap_), Mebibytes(kHeapLimit), Mebibytes(kMemoryLimit),
               Mebibytes(kProcessAllowance));
    fmt::print("largest object: {} KiB of {} ({})\n", sizes_.largest >> 10, kObjectLimit >> 10,
               sizes_.largest_name);
    fmt::print("ConfigMaps: {:.1f} MiB at the end, {:.1f} MiB at most\n",
               Mebibytes(sizes_.config_maps), Mebibytes(sizes_.peak_config_maps));
    fmt::print("CPU including the simulated cluster: {:.1f} s\n", Seconds(WorkTime::Worked()));
    if (peak_heap_ > kHeapLimit) fmt::print(stderr, "the operator needs too much memory\n");
    if (sizes_.largest >= kObjectLimit) fmt::print(stderr, "an object is too large\n");
    return peak_heap_ <= kHeapLimit && sizes_.largest < kObjectLimit;
  }

  const int shards_;
  const ObjectKey key_{std::string(63, 'n'), std::string(40, 'c')};
  WorkTime time_;
  ObjectSizes sizes_;
  ApiServer server_{time_, time_, Random(5)};
  ScriptedPods pods_{time_, time_, RecordTemplates()};
  Workloads workloads_{server_, time_, time_, TwelveNodes(), pods_.Hooks()};
  std::unique_ptr<MeteredOperator> operator_;
  std::uint64_t rounds_ = 0;  // of this operator, in earlier phases
  std::size_t peak_heap_ = 0;
};

int Main(int argc, char** argv) {
  int shards = argc == 1 ? kMaxShards : 0;
  if (argc == 2) {
    const std::string_view text = argv[1];
    if (std::from_chars(text.begin(), text.end(), shards).ptr != text.end()) shards = 0;
  }
  if (shards < 1 || shards > kMaxShards) {
    fmt::print(stderr, "usage: shards_bench [SHARDS], with 1 to {} shards\n", kMaxShards);
    return kExitUsage;
  }
  return ShardsBench(shards).Run() ? 0 : kExitFailed;
}

}  // namespace
}  // namespace etalon::sim

int main(int argc, char** argv) { return etalon::sim::Main(argc, argv); }
