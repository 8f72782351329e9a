// The fixture of the operator's tests on a simulated Kubernetes.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>
#include <utility>

#include "sim/operator/kube_collection.h"
#include "sim/scenarios/run.h"
#include "sim/workloads/chains.h"

namespace etalon::sim {

inline constexpr std::uint32_t kBuckets = 60;
// Clients of which no call may fail.
inline constexpr Chains::Options kPatient = {.keys = 8,
                                             .pause = std::chrono::milliseconds(50),
                                             .timeout = std::chrono::seconds(10),
                                             .nothing_fails = true};

inline Json Spec(int shards, int replicas) {
  return {{"version", "0.4.0"},
          {"shardNum", shards},
          {"bucketCount", kBuckets},
          {"replicasPerShard", replicas},
          {"shardBy", {{"field", "id"}, {"type", "String"}, {"hash", "Crc32"}}},
          {"spaces", {{{"name", "rows"}}, {{"name", "other"}}}}};
}

class OperatorTest : public ::testing::Test {
 protected:
  explicit OperatorTest(KubeWorldOptions options = {}) : kube(world, std::move(options)) {}

  void TearDown() override { EXPECT_THAT(kube.ends(), ::testing::IsEmpty()); }

  void Stop(Chains& clients) {
    clients.Stop();
    ASSERT_TRUE(world.RunUntil([&] { return clients.idle(); }, std::chrono::seconds(30)));
  }
  // No call failed, and all that was written is there.
  void ExpectContent(Chains& clients) {
    ASSERT_NO_FATAL_FAILURE(Stop(clients));
    EXPECT_GT(clients.acknowledged(), 100u);
    EXPECT_TRUE(clients.Verify(std::chrono::minutes(1)));
    EXPECT_THAT(clients.failures(), ::testing::IsEmpty());
  }

  // A shard of three replicas, of which two are given up.
  void LeaveVolumesBehind() {
    kube.StartOperator();
    kube.Make("orders", Spec(1, 3));
    ASSERT_TRUE(kube.UntilReady("orders", std::chrono::minutes(5)))
        << kube.Condition("orders", "Ready");
    kube.Change("orders", {{"spec", {{"replicasPerShard", 1}}}});
    ASSERT_TRUE(kube.UntilReady("orders", std::chrono::minutes(10)))
        << kube.Condition("orders", "Ready");
  }
  std::map<std::string, std::string> Volumes() const {  // the claims' UIDs
    std::map<std::string, std::string> out;
    for (const auto& [key, claim] : kube.server.All(kube::kClaims))
      out[key.name] = (*claim)["metadata"]["uid"];
    return out;
  }

  std::set<std::uint32_t> Formats() const {  // of the replicas that run
    std::set<std::uint32_t> out;
    for (const std::string& pod : kube.Pods()) {
      if (kube.storage(pod) != nullptr) out.insert(kube.storage(pod)->shard()->state().version());
    }
    return out;
  }
  std::string AnyRouter() const {
    for (const std::string& pod : kube.Pods()) {
      if (kube.router(pod) != nullptr) return pod;
    }
    return "";
  }
  std::string NodeOf(const std::string& pod) const {
    return TextAt(*kube.server.Find(kube::kPods, {"shop", pod}), {"spec", "nodeName"});
  }

  // Whether the condition of "orders" comes to contain the text within the time.
  ::testing::AssertionResult Says(const std::string& type, const std::string& text,
                                  Duration limit = std::chrono::seconds(20)) {
    const auto says = [&] {
      return kube.Condition("orders", type).find(text) != std::string::npos;
    };
    if (world.RunUntil(Every(world, std::chrono::milliseconds(200), says), limit))
      return ::testing::AssertionSuccess();
    return ::testing::AssertionFailure() << type << " is " << kube.Condition("orders", type);
  }
  ::testing::AssertionResult BecomesReady() {
    if (kube.UntilReady("orders", std::chrono::minutes(10))) return ::testing::AssertionSuccess();
    return ::testing::AssertionFailure() << kube.Condition("orders", "Ready");
  }
  ::testing::AssertionResult Start(const Json& spec) {
    if (!kube.HasOperator()) kube.StartOperator();
    kube.Make("orders", spec);
    return BecomesReady();
  }
  // Sets one field of the spec, given as a JSON pointer.
  void Set(const std::string& field, const Json& value) {
    Json patch;
    patch[Json::json_pointer("/spec" + field)] = value;
    kube.Change("orders", patch);
  }
  Json Get(const kube::Resource& resource, const std::string& name) const {
    const ObjectPtr object = kube.server.Find(resource, {"shop", name});
    return object ? *object : Json();
  }
  std::set<std::string> PodUids() const {
    std::set<std::string> out;
    for (const auto& [key, pod] : kube.server.All(kube::kPods))
      out.insert(TextAt(*pod, {"metadata", "uid"}));
    return out;
  }

  SimWorld world{1};
  KubeWorld kube;
  KubeCollection collection{kube, kBuckets};
};

}  // namespace etalon::sim
