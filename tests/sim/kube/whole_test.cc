// The real client and informer over a bad line to a cluster in which much happens.
#include <gtest/gtest.h>

#include "env/sim/world.h"
#include "kube/informer/informer.h"
#include "sim/kube/transport.h"
#include "sim/kube/workloads.h"

namespace etalon::sim {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

Json Wanted(std::uint64_t replicas, std::uint64_t version) {
  const Json labels = {{"app", "web"}};
  return {{"apiVersion", "apps/v1"},
          {"kind", "StatefulSet"},
          {"metadata", {{"name", "web"}, {"namespace", "shop"}}},
          {"spec",
           {{"replicas", replicas},
            {"podManagementPolicy", "Parallel"},
            {"updateStrategy", {{"type", "OnDelete"}}},
            {"selector", {{"matchLabels", labels}}},
            {"template",
             {{"metadata", {{"labels", labels}}},
              {"spec",
               {{"containers",
                 Json::array({{{"name", "a"}, {"image", std::to_string(version)}}})}}}}}}}};
}

// All that came of it.
std::string Story(std::uint64_t seed) {
  SimWorld world(seed);
  Random& random = world.random();
  Env cluster = world.AddNode("cluster");
  Env env = world.AddNode("operator");
  ApiServer server(cluster.clock, cluster.core, cluster.random, {.history = 50});
  Workloads workloads(server, cluster.clock, cluster.core);
  ApiTransport transport(server, "operator", env.clock, env.core, env.random.Fork());
  kube::Client client(transport, env.clock, env.core, env.random.Fork());
  kube::Informer<kube::Pod> pods(
      client, env.clock, env.core, env.random.Fork(), {.resource = kube::kPods},
      [](const kube::Meta& meta) { return meta.ns; }, [](const std::string&) {});
  pods.Start();
  server.Create(kube::kStatefulSets, Wanted(1, 0));

  Faults& faults = transport.faults();
  faults.refused = faults.lost_requests = faults.lost_answers = faults.throttled = faults.errors =
      80;
  faults.cut = faults.silent = faults.delayed = faults.doubled = 50;
  for (int i = 0; i < 40; ++i) {
    client.Patch(kube::kStatefulSets, {"shop", "web"}, Wanted(random.Below(5), random.Below(3)), {},
                 "", [](const auto&) {});
    const ObjectKey victim{"shop", "web-" + std::to_string(random.Below(5))};
    client.Delete(kube::kPods, victim, {}, kube::Client::Dependents::kBackground,
                  [](const auto&) {});
    workloads.kubelets().EndContainer({"shop", "web-0"}, "a", 1, "");
    if (random.Chance(1, 10)) server.ForgetHistory();
    if (random.Chance(1, 10)) server.Stop();
    world.RunFor(random.Between(Duration(0), seconds(20)));
    if (!server.up()) server.Start();
  }
  faults = {};
  world.RunFor(minutes(2));  // what is under way ends, and silent watches are found out
  client.Patch(kube::kStatefulSets, {"shop", "web"}, Wanted(4, 0), {}, "",
               [](const auto& done) { EXPECT_TRUE(done.ok()); });
  world.RunFor(minutes(10));

  std::string there;
  std::string seen;
  for (const auto& [key, pod] : server.All(kube::kPods)) {
    EXPECT_TRUE(IsReady(*pod));
    there += key.name + " " + TextAt(*pod, {"metadata", "resourceVersion"}) + "\n";
  }
  for (const auto& [name, pod] : pods.In("shop")) {
    seen += name + " " + pod.meta.resource_version + "\n";
  }
  EXPECT_EQ(server.All(kube::kPods).size(), 4u);
  EXPECT_EQ(seen, there);
  return there + std::to_string(world.trace());
}

TEST(Whole, TheInformerSeesWhatIsThereAndSeedsRepeat) {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    const std::string story = Story(seed);
    if (seed == 1) {
      EXPECT_EQ(Story(seed), story);
    }
  }
}

}  // namespace
}  // namespace etalon::sim
