#include "ctl/kubernetes/objects.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "ctl/kubernetes/testing/fake_kubectl.h"

namespace etalon::ctl {
namespace {

std::vector<std::string> DescribePods(const std::vector<Pod>& pods) {
  std::vector<std::string> out;
  out.reserve(pods.size());
  for (const Pod& pod : pods) out.push_back(pod.address + (pod.running ? " running" : ""));
  return out;
}

TEST(PodsOfList, KeepsUnreadyPodsAndSkipsEndedAndForeignOnes) {
  nlohmann::json list;
  list["items"] = {PodObject("unready", "shard-0"),        PodObject("router"),
                   PodObject("new", "shard-0", "Pending"), PodObject("evicted", "", "Failed"),
                   PodObject("done", "", "Succeeded"),     PodObject("foreign")};
  list["items"][0]["status"]["podIP"] = "10.0.0.1";
  list["items"][1]["status"]["podIP"] = "fd00::1";
  list["items"][1]["status"]["conditions"][0] = {{"type", "Ready"}, {"status", "True"}};
  list["items"][5]["metadata"].erase("labels");
  const std::vector<Pod> pods = PodsOfList(list);
  ASSERT_THAT(DescribePods(pods),
              testing::ElementsAre("10.0.0.1:7100 running", "[fd00::1]:7100 running", "pod/new"));
  EXPECT_FALSE(pods[0].ready);
  EXPECT_TRUE(pods[1].ready);
}

TEST(StoragePods, IncludesReplicasWithoutAPodButNotRemovedShards) {
  const auto collection = nlohmann::json::parse(R"({
      "metadata": {"name": "c"}, "spec": {"replicasPerShard": 2},
      "status": {"shards": [{"name": "shard-0"}, {"name": "shard-1", "state": "Draining"},
                            {"name": "shard-2", "state": "Removed"}]}})");
  const std::vector<Pod> pods = {{"c-shard-0-1", "shard-0", "restarting", true, false, true},
                                 {"c-shard-2-0", "shard-2", "removed", true, false, true},
                                 {"c-shard-3-0", "shard-3", "new", true},
                                 {"c-router", "", "router", true}};
  EXPECT_THAT(DescribePods(StoragePods(collection, pods)),
              testing::ElementsAre("pod/c-shard-0-0", "restarting running", "pod/c-shard-1-0",
                                   "pod/c-shard-1-1", "new running"));
}

TEST(RoutersByPreference, PrefersTheNewestReadyRouter) {
  const std::vector<Pod> pods = {
      {"failed", "", "", true, true, false, "4"},   {"terminating", "", "", true, true, true, "3"},
      {"unready", "", "", true, false, false, "3"}, {"old", "", "", true, true, false, "1"},
      {"new", "", "", true, true, false, "2"},      {"pending", "", ""},
      {"storage", "shard-0", "", true, true}};
  EXPECT_THAT(RoutersByPreference(pods, "failed"),
              testing::ElementsAre("new", "old", "unready", "terminating", "failed"));
}

TEST(OperatorStatusOf, DoesNotReportReadyForAnOlderSpec) {
  auto collection = nlohmann::json::parse(R"({
      "metadata": {"generation": 2},
      "status": {"observedGeneration": 2, "conditions": [
          {"type": "Ready", "status": "True", "lastTransitionTime": "1970-01-02T00:00:01Z"}]}})");
  const auto ready = [&] { return OperatorStatusOf(collection).at("conditions").at(0); };
  EXPECT_EQ(ready().value("status", ""), "True");
  EXPECT_EQ(ready().value("sinceUnixMillis", 0), 86'401'000);
  collection["metadata"]["generation"] = 3;
  EXPECT_EQ(ready().value("status", ""), "Unknown");
  collection.erase("status");
  EXPECT_EQ(ready().value("reason", ""), "SpecNotObserved");
}

}  // namespace
}  // namespace etalon::ctl
