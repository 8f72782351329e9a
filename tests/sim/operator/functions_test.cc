// Stored functions from a user's ConfigMap, and the headless Service, on a simulated Kubernetes.
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/operator/testing.h"

namespace etalon::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr char kGoodModule[] = "return { one = etalon.read_only(function() return 1 end) }\n";
constexpr char kBrokenModule[] = "local m = {}\n\nreturn m m\n";

class FunctionsOnKubernetes : public OperatorTest {
 protected:
  static Json SpecWithFunctions(int shards) {
    Json spec = Spec(shards, 1);
    spec["functionsConfigMapRef"]["name"] = "lua";
    return spec;
  }
  void CreateModules(const std::string& name, const Json& data) {
    const Json map = {{"apiVersion", "v1"},
                      {"kind", "ConfigMap"},
                      {"metadata", {{"name", name}, {"namespace", "shop"}}},
                      {"data", data}};
    ASSERT_EQ(kube.server.Create(kube::kConfigMaps, map).status, 201);
  }
  void EditModules(const char* field, const std::string& key, const Json& value) {
    Json patch;
    patch[field][key] = value;
    ASSERT_EQ(kube.server.Patch(kube::kConfigMaps, {"shop", "lua"}, patch).status, 200);
  }
  ::testing::AssertionResult Reports(const std::string& text) {
    return Says("FunctionsReady", text, std::chrono::seconds(5));
  }
  // "version:module,module," as the running storages have them.
  std::set<std::string> Applied() const {
    std::set<std::string> out;
    for (const std::string& pod : kube.Pods()) {
      if (kube.storage(pod) == nullptr) continue;
      const v1::FunctionSet& set = kube.storage(pod)->shard()->state().settings().functions();
      std::string text = std::to_string(set.version()) + ":";
      for (const v1::FunctionModule& module : set.modules()) text += module.name() + ",";
      out.insert(text);
    }
    return out;
  }
  std::vector<std::string> Warnings() const {
    std::vector<std::string> out;
    for (const auto& [key, event] : kube.server.All(kube::kEvents)) {
      if (TextAt(*event, {"action"}) == "FunctionsReady" && TextAt(*event, {"type"}) == "Warning")
        out.push_back(TextAt(*event, {"note"}));
    }
    return out;
  }
};

TEST_F(FunctionsOnKubernetes, FollowTheConfigMapWithoutARestart) {
  ASSERT_TRUE(Start(SpecWithFunctions(2)));
  EXPECT_TRUE(Reports("False: ConfigMap lua does not exist in namespace shop"));
  world.RunFor(std::chrono::seconds(30));
  const auto pods = PodUids();
  CreateModules("unrelated", {{"z.lua", kGoodModule}});
  CreateModules("lua", {{"a.lua", kGoodModule}, {"README", "text"}, {".b.lua", "hidden"}});
  ASSERT_TRUE(Reports("True: version 1 is on every shard: 1 function in 1 module"));
  EditModules("binaryData", "b.lua", "cmV0dXJuIHt9IC0t/w==");  // "return {} --\xff"
  ASSERT_TRUE(Reports("True: version 2"));
  EXPECT_THAT(Applied(), ElementsAre("2:a,b,"));
  EditModules("data", "a.lua", kBrokenModule);
  ASSERT_TRUE(Reports("a.lua:3"));
  EditModules("data", "a.lua", std::string(300'000, ' '));
  ASSERT_TRUE(Reports("the limit is 262144; version 2 stays in force"));
  EXPECT_THAT(Warnings(), ElementsAre(HasSubstr("does not exist"), HasSubstr("a.lua:3"),
                                      HasSubstr("the limit is")));
  EXPECT_EQ(kube.Object("orders")["status"]["functionsVersion"], 2);
  Set("/functionsConfigMapRef/name", "unrelated");
  ASSERT_TRUE(BecomesReady());
  EXPECT_THAT(Applied(), ElementsAre("3:z,"));
  Set("/functionsConfigMapRef", nullptr);
  ASSERT_TRUE(BecomesReady());
  EXPECT_THAT(Applied(), ElementsAre("4:"));
  EXPECT_EQ(kube.Condition("orders", "FunctionsReady"), "");
  EXPECT_EQ(PodUids(), pods);
  for (const Write& write : kube.server.writes())
    EXPECT_THAT(write.path, ::testing::Not(HasSubstr("configmaps/lua")));
}

TEST_F(FunctionsOnKubernetes, AnIdleOrRestartedOperatorWritesNothing) {
  CreateModules("lua", {{"a.lua", kGoodModule}});
  ASSERT_TRUE(Start(SpecWithFunctions(1)));
  EXPECT_THAT(Applied(), ElementsAre("1:a,")) << "Ready includes the functions";
  world.RunFor(std::chrono::seconds(30));
  kube.server.ForgetWrites();
  world.RunFor(std::chrono::minutes(3));
  kube.KillOperator();
  kube.StartOperator();
  world.RunFor(std::chrono::minutes(1));
  EXPECT_EQ(kube.Written(), "");
}

TEST_F(FunctionsOnKubernetes, ThePreviousVersionOutlivesItsRecordsAndReachesNewShards) {
  CreateModules("lua", {{"a.lua", kGoodModule}});
  ASSERT_TRUE(Start(SpecWithFunctions(1)));
  kube.KillOperator();
  EditModules("data", "a.lua", kBrokenModule);
  for (const auto& [key, map] : Objects(kube.server.All(kube::kConfigMaps))) {
    if (key.name.starts_with("orders-settings-")) (void)kube.server.Delete(kube::kConfigMaps, key);
  }
  Set("/shardNum", 2);
  kube.StartOperator();
  ASSERT_TRUE(BecomesReady());
  EXPECT_TRUE(Reports("version 1 stays in force"));
  EXPECT_EQ(kube.Object("orders")["status"]["shardNum"], 2);
  EXPECT_THAT(Applied(), ElementsAre("1:a,"));
}

TEST_F(FunctionsOnKubernetes, ChangeDuringASplit) {
  CreateModules("lua", {{"a.lua", kGoodModule}});
  ASSERT_TRUE(Start(SpecWithFunctions(2)));
  Chains clients(collection, kPatient);
  clients.Start();
  Set("/shardNum", 4);
  for (int i = 0; i < 40; ++i) {
    EditModules("data", "a.lua", std::string(kGoodModule) + "-- " + std::to_string(i));
    world.RunFor(std::chrono::milliseconds(400));
  }
  world.RunFor(std::chrono::seconds(5));
  ASSERT_TRUE(BecomesReady());
  EXPECT_EQ(kube.Object("orders")["status"]["shardNum"], 4);
  EXPECT_THAT(Applied(),
              ElementsAre(kube.Object("orders")["status"]["functionsVersion"].dump() + ":a,"));
  ExpectContent(clients);
}

TEST_F(FunctionsOnKubernetes, AConfigMapThatCannotBeReadBlocksNothing) {
  Faults faults;
  faults.script = [](const kube::HttpRequest& request) -> std::optional<Fault> {
    if (request.path.find("metadata.name") == std::string::npos) return std::nullopt;
    return Fault::kError;
  };
  kube.SetFaults(faults);
  CreateModules("lua", {{"a.lua", kGoodModule}});
  ASSERT_TRUE(Start(SpecWithFunctions(1)));
  EXPECT_TRUE(Reports("False: ConfigMap lua cannot be read"));
  kube.SetFaults({});
  EXPECT_TRUE(Says("FunctionsReady", "True: version 1"));
}

TEST_F(OperatorTest, AnExistingCollectionGetsTheHeadlessServiceWithoutARestart) {
  ASSERT_TRUE(Start(Spec(1, 1)));
  world.RunFor(std::chrono::seconds(30));
  const auto pods = PodUids();
  kube.KillOperator();
  ASSERT_EQ(kube.server.Delete(kube::kServices, {"shop", "orders-router-headless"}).status, 200);
  kube.StartOperator();
  world.RunFor(std::chrono::seconds(30));
  EXPECT_EQ(Get(kube::kServices, "orders-router-headless")["spec"]["clusterIP"], "None");
  EXPECT_EQ(kube.Object("orders")["status"]["routers"]["headlessAddress"],
            "orders-router-headless.shop.svc.cluster.local:7100");
  EXPECT_EQ(PodUids(), pods);
}

}  // namespace
}  // namespace etalon::sim
