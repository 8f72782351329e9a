#include "sim/kube/workloads.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "env/sim/world.h"

namespace etalon::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

Json Template(const std::string& image) {
  return {{"metadata", {{"labels", {{"app", "web"}}}}},
          {"spec",
           {{"containers",
             Json::array(
                 {{{"name", "main"}, {"image", image}, {"readinessProbe", Json::object()}}})}}}};
}

Json StatefulSetOf(int replicas, const std::string& image) {
  return {{"apiVersion", "apps/v1"},
          {"kind", "StatefulSet"},
          {"metadata", {{"name", "web"}, {"namespace", "shop"}}},
          {"spec",
           {{"replicas", replicas},
            {"serviceName", "web"},
            {"podManagementPolicy", "Parallel"},
            {"updateStrategy", {{"type", "OnDelete"}}},
            {"selector", {{"matchLabels", {{"app", "web"}}}}},
            {"template", Template(image)},
            {"volumeClaimTemplates",
             Json::array({{{"metadata", {{"name", "data"}}},
                           {"spec", {{"resources", {{"requests", {{"storage", "1Gi"}}}}}}}}})}}}};
}

class WorkloadsTest : public ::testing::Test {
 protected:
  static ObjectKey Key(const std::string& name) { return {"shop", name}; }
  Json Get(const kube::Resource& resource, const std::string& name) {
    const ObjectPtr object = server.Find(resource, Key(name));
    return object ? *object : Json();
  }
  int ReadyPods() {
    int ready = 0;
    for (const auto& [key, pod] : server.All(kube::kPods)) ready += IsReady(*pod) ? 1 : 0;
    return ready;
  }
  const std::string& RevisionOf(const std::string& pod) {
    return TextAt(*server.Find(kube::kPods, Key(pod)),
                  {"metadata", "labels", "controller-revision-hash"});
  }
  PodHooks Noting() {
    const auto note = [this](const std::string& what) {
      return [this, what](const Json& pod, const std::string& container) {
        heard.push_back(what + " " + TextAt(pod, {"metadata", "name"}) + "/" + container);
      };
    };
    return {note("started"), note("stopping"), note("stopped")};
  }

  SimWorld world{1};
  Env env = world.AddNode("cluster", SimWorld::ClockOptions{});
  ApiServer server{env.clock, env.core, env.random};
  std::vector<std::string> heard;
  Workloads workloads{server, env.clock, env.core, {}, Noting()};
};

TEST_F(WorkloadsTest, AStatefulSetHasPodsOnOwnNodesWithClaims) {
  ASSERT_TRUE(server.Create(kube::kStatefulSets, StatefulSetOf(3, "v1")).ok());
  world.RunFor(milliseconds(500));
  EXPECT_EQ(Get(kube::kPods, "web-0")["status"]["phase"], "Pending");
  world.RunFor(seconds(2));
  std::set<std::string> nodes;
  std::set<std::string> addresses;
  for (const char* const name : {"web-0", "web-1", "web-2"}) {
    const Json pod = Get(kube::kPods, name);
    EXPECT_TRUE(IsReady(pod));
    nodes.insert(TextAt(pod, {"spec", "nodeName"}));
    addresses.insert(TextAt(pod, {"status", "podIP"}));
    EXPECT_EQ(Get(kube::kClaims, std::string("data-") + name)["status"]["phase"], "Bound");
  }
  EXPECT_EQ(nodes.size(), 3u);
  EXPECT_EQ(addresses.size(), 3u);
  const Json status = Get(kube::kStatefulSets, "web")["status"];
  EXPECT_EQ(status["readyReplicas"], 3);
  EXPECT_EQ(status["observedGeneration"], 1);
  EXPECT_EQ(status["updateRevision"], RevisionOf("web-0"));

  server.Patch(kube::kStatefulSets, Key("web"), {{"spec", {{"replicas", 1}}}});
  world.RunFor(seconds(2));
  EXPECT_EQ(server.All(kube::kPods).size(), 1u);
  EXPECT_EQ(server.All(kube::kClaims).size(), 3u);
  server.Delete(kube::kStatefulSets, Key("web"));
  world.RunFor(seconds(2));
  EXPECT_TRUE(server.All(kube::kPods).empty());
  EXPECT_EQ(server.All(kube::kClaims).size(), 3u);
}

TEST_F(WorkloadsTest, ANewTemplateWaitsUntilPodsAreDeleted) {
  server.Create(kube::kStatefulSets, StatefulSetOf(2, "v1"));
  world.RunFor(seconds(3));
  const std::string old = RevisionOf("web-0");
  heard.clear();
  server.Patch(kube::kStatefulSets, Key("web"), {{"spec", {{"template", Template("v2")}}}});
  world.RunFor(seconds(3));
  EXPECT_EQ(RevisionOf("web-0"), old);
  EXPECT_TRUE(heard.empty());
  server.Delete(kube::kPods, Key("web-0"));
  EXPECT_TRUE(IsDeleting(Get(kube::kPods, "web-0")));
  world.RunFor(seconds(3));
  const Json status = Get(kube::kStatefulSets, "web")["status"];
  EXPECT_NE(RevisionOf("web-0"), old);
  EXPECT_EQ(status["updateRevision"], RevisionOf("web-0"));
  EXPECT_EQ(status["updatedReplicas"], 1);
  EXPECT_EQ(status["currentRevision"], old);
  EXPECT_EQ(heard, (std::vector<std::string>{"stopping web-0/main", "stopped web-0/main",
                                             "started web-0/main"}));
}

TEST_F(WorkloadsTest, ASetThatComesAgainTakesItsPodsOver) {
  server.Create(kube::kStatefulSets, StatefulSetOf(2, "v1"));
  world.RunFor(seconds(3));
  heard.clear();
  server.Delete(kube::kStatefulSets, Key("web"), {{"propagationPolicy", "Orphan"}});
  world.RunFor(seconds(3));
  Json again = StatefulSetOf(2, "v1");
  again["spec"]["volumeClaimTemplates"][0]["spec"]["resources"]["requests"]["storage"] = "2Gi";
  const Json set = server.Create(kube::kStatefulSets, again).body;
  world.RunFor(seconds(3));
  EXPECT_EQ(ControllerOf(Get(kube::kPods, "web-1"))["uid"], set["metadata"]["uid"]);
  EXPECT_EQ(Get(kube::kStatefulSets, "web")["status"]["updatedReplicas"], 2);
  EXPECT_TRUE(heard.empty());

  server.Patch(kube::kClaims, Key("data-web-0"),
               {{"spec", {{"resources", {{"requests", {{"storage", "2Gi"}}}}}}}});
  world.RunFor(seconds(1));
  EXPECT_EQ(Get(kube::kClaims, "data-web-0")["status"]["capacity"]["storage"], "2Gi");
}

TEST_F(WorkloadsTest, ADeploymentRollsWithoutBeingFewer) {
  server.Create(kube::kDeployments, {{"apiVersion", "apps/v1"},
                                     {"kind", "Deployment"},
                                     {"metadata", {{"name", "router"}, {"namespace", "shop"}}},
                                     {"spec",
                                      {{"replicas", 3},
                                       {"selector", {{"matchLabels", {{"app", "web"}}}}},
                                       {"template", Template("v1")}}}});
  world.RunFor(seconds(3));
  EXPECT_EQ(ReadyPods(), 3);
  server.Patch(kube::kDeployments, Key("router"), {{"spec", {{"template", Template("v2")}}}});
  int least = 3;
  std::size_t most = 0;
  const auto updated = [&] {
    const Json deployment = Get(kube::kDeployments, "router");
    // Until it is observed, the status speaks of the spec before.
    const bool observed =
        At(deployment, {"status", "observedGeneration"}) == deployment["metadata"]["generation"];
    return observed ? deployment["status"].value("updatedReplicas", 0) : -1;
  };
  ASSERT_TRUE(world.RunUntil(
      [&] {
        std::size_t running = 0;
        for (const auto& [key, pod] : server.All(kube::kPods)) running += IsDeleting(*pod) ? 0 : 1;
        most = std::max(most, running);
        least = std::min(least, ReadyPods());
        return updated() == 3 && running == 3;
      },
      seconds(60)));
  EXPECT_EQ(least, 3);
  EXPECT_EQ(most, 4u);

  workloads.kubelets().SetMissingImages({"v3"});  // a bad one does no harm
  server.Patch(kube::kDeployments, Key("router"), {{"spec", {{"template", Template("v3")}}}});
  world.RunFor(seconds(60));
  EXPECT_EQ(ReadyPods(), 3);
  EXPECT_EQ(updated(), 1);
  server.Delete(kube::kDeployments, Key("router"));
  world.RunFor(seconds(5));
  EXPECT_TRUE(server.All(kube::kPods).empty());
}

TEST_F(WorkloadsTest, AContainerThatEndsRunsAgainAfterABackoff) {
  server.Create(kube::kStatefulSets, StatefulSetOf(1, "v1"));
  world.RunFor(seconds(3));
  workloads.kubelets().EndContainer(Key("web-0"), "main", 3, "out of disk");
  world.RunFor(seconds(1));  // the first time at once
  Json container = Get(kube::kPods, "web-0")["status"]["containerStatuses"][0];
  EXPECT_EQ(container["restartCount"], 1);
  EXPECT_EQ(container["ready"], true);
  EXPECT_EQ(container["lastState"]["terminated"]["exitCode"], 3);
  EXPECT_EQ(container["lastState"]["terminated"]["message"], "out of disk");

  workloads.kubelets().EndContainer(Key("web-0"), "main", 3, "out of disk");
  world.RunFor(seconds(9));
  container = Get(kube::kPods, "web-0")["status"]["containerStatuses"][0];
  EXPECT_EQ(container["state"]["waiting"]["reason"], "CrashLoopBackOff");
  EXPECT_EQ(ReadyPods(), 0);
  world.RunFor(seconds(2));
  EXPECT_EQ(ReadyPods(), 1);
  workloads.kubelets().SetReady(Key("web-0"), "main", false);
  world.RunFor(seconds(1));
  EXPECT_EQ(ReadyPods(), 0);
}

TEST_F(WorkloadsTest, PodsWaitForANodeAndRunOnWithoutTheServer) {
  for (const char* const node : {"node-0", "node-1", "node-2"}) {
    server.Patch(kube::kNodes, {"", node}, {{"spec", {{"unschedulable", true}}}});
  }
  server.Create(kube::kStatefulSets, StatefulSetOf(1, "v1"));
  world.RunFor(seconds(1));
  EXPECT_EQ(Get(kube::kPods, "web-0")["status"]["conditions"][0]["reason"], "Unschedulable");
  server.Patch(kube::kNodes, {"", "node-1"}, {{"spec", {{"unschedulable", nullptr}}}});
  world.RunFor(seconds(3));
  EXPECT_EQ(Get(kube::kPods, "web-0")["spec"]["nodeName"], "node-1");

  server.Stop();
  heard.clear();
  workloads.kubelets().EndContainer(Key("web-0"), "main", 1, "");
  world.RunFor(seconds(3));
  EXPECT_EQ(heard, (std::vector<std::string>{"stopped web-0/main", "started web-0/main"}));
  server.Start();
  world.RunFor(seconds(1));
  EXPECT_EQ(Get(kube::kPods, "web-0")["status"]["containerStatuses"][0]["restartCount"], 1);
}

}  // namespace
}  // namespace etalon::sim
