// kube/ as a program has it, against the API server that KUBECONFIG names. e2e/apiserver starts one
// and runs this; by hand:
//   go run ./cmd/with-cluster ../build/dev/tests/apiserver/apiserver_test    (in e2e)
#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "env/posix/clock.h"
#include "env/posix/loop_executor.h"
#include "kube/api/client.h"
#include "kube/api/json.h"
#include "kube/http/kubeconfig.h"
#include "kube/http/rest_transport.h"
#include "kube/informer/informer.h"
#include "kube/lease/lease.h"

namespace etalon::kube {
namespace {

using nlohmann::json;
using std::chrono::milliseconds;
using std::chrono::seconds;

using Versions = std::map<std::string, std::string>;  // by name

// On kind the kubelet restarts the API server, which can outlast the client's default time limit.
constexpr Duration kLongestOutage = std::chrono::minutes(3);

json Map(const std::string& name, const std::string& label, const std::string& value = "") {
  return {{"apiVersion", "v1"},
          {"kind", "ConfigMap"},
          {"metadata", {{"namespace", "default"}, {"name", name}, {"labels", {{"test", label}}}}},
          {"data", {{"value", value}}}};
}

class ApiServerTest : public ::testing::Test {
 protected:
  static void SetUpTestSuite() { StartHttp(); }

  void SetUp() override {
    const char* file = std::getenv("KUBECONFIG");
    ASSERT_NE(file, nullptr) << "KUBECONFIG names no API server";
    Result<Credentials> credentials = LoadKubeconfig(file);
    ASSERT_TRUE(credentials.ok()) << credentials.status().ToString();
    transport = std::make_unique<RestTransport>(std::move(*credentials), loop);
    ClientOptions options;
    options.calls_per_second = 1000;
    options.call_timeout = kLongestOutage;
    client = std::make_unique<Client>(*transport, clock, loop, random, options);
  }
  void TearDown() override {
    client.reset();
    transport.reset();
    EXPECT_TRUE(FinishHttp(seconds(20)));
  }

  bool RunUntil(const std::function<bool()>& done, Duration limit) {
    const Deadline deadline = Deadline::After(clock.Now(), limit);
    while (!done()) {
      if (deadline.Passed(clock.Now())) return false;
      loop.PostAt(clock.Now() + milliseconds(2), [this] { loop.Stop(); });
      loop.Run();
    }
    return true;
  }

  // `call` is given the callback.
  Result<json> Do(const std::function<void(Client::Done)>& call) {
    std::optional<Result<json>> got;
    call([&](Result<json> answer) { got = std::move(answer); });
    EXPECT_TRUE(RunUntil([&] { return got.has_value(); }, seconds(40)));
    return got ? std::move(*got) : Internal("no answer");
  }
  Result<json> Create(const json& object) {
    return Do([&](Client::Done done) { client->Create(kConfigMaps, object, std::move(done)); });
  }
  Result<json> Patch(const std::string& name, const json& patch, const Preconditions& expected) {
    return Do([&](Client::Done done) {
      client->Patch(kConfigMaps, {"default", name}, patch, expected, "", std::move(done));
    });
  }
  Result<json> Delete(const std::string& name, const Preconditions& expected = {}) {
    return Do([&](Client::Done done) {
      client->Delete(kConfigMaps, {"default", name}, expected, Client::Dependents::kBackground,
                     std::move(done));
    });
  }

  std::unique_ptr<Informer<ConfigMap>> Follow(const std::string& label) {
    ReflectorOptions options{.resource = kConfigMaps};
    options.label_selector = "test=" + label;
    auto informer = std::make_unique<Informer<ConfigMap>>(
        *client, clock, loop, random.Fork(), options, [](const Meta& meta) { return meta.ns; },
        [](const std::string&) {});
    informer->Start();
    return informer;
  }
  static Versions Shown(const Informer<ConfigMap>& informer) {
    Versions out;
    for (const auto& [name, map] : informer.In("default")) out[name] = map.meta.resource_version;
    return out;
  }
  Versions OnServer(const std::string& label) {
    const Result<json> list = Do([&](Client::Done done) {
      client->List(kConfigMaps, "default", "labelSelector=test%3D" + label, std::move(done));
    });
    EXPECT_TRUE(list.ok()) << list.status().ToString();
    Versions out;
    if (!list.ok()) return out;
    for (const json& object : (*list)["items"]) {
      out[KeyOf(object).name] = TextAt(object, {"metadata", "resourceVersion"});
    }
    return out;
  }

  PosixClock clock;
  LoopExecutor loop{clock};
  Random random{static_cast<std::uint64_t>(clock.Now().time_since_epoch().count())};
  std::unique_ptr<RestTransport> transport;
  std::unique_ptr<Client> client;
};

Code CodeOf(const Result<json>& answer) { return answer.status().code(); }

TEST_F(ApiServerTest, AnswersMeanWhatTheClientTakesThemFor) {
  const Result<json> made = Create(Map("calls", "calls"));
  ASSERT_TRUE(made.ok()) << made.status().ToString();
  EXPECT_FALSE((*made)["metadata"].contains("managedFields"));
  const std::string uid = TextAt(*made, {"metadata", "uid"});
  const std::string first = TextAt(*made, {"metadata", "resourceVersion"});
  EXPECT_EQ(CodeOf(Create(Map("calls", "calls"))), Code::kAlreadyExists);

  const Result<json> applied = Patch("calls", Map("calls", "calls", "1"), {});
  ASSERT_TRUE(applied.ok()) << applied.status().ToString();
  EXPECT_EQ(*Patch("calls", Map("calls", "calls", "1"), {}), *applied)
      << "the same again changes nothing";

  const json change = {{"data", {{"value", "2"}}}};
  EXPECT_EQ(CodeOf(Patch("calls", change, {"", first})), Code::kAborted);
  EXPECT_EQ(CodeOf(Patch("calls", change, {"no such uid", ""})), Code::kAborted);
  EXPECT_EQ(CodeOf(Patch("none", change, {})), Code::kNotFound);
  EXPECT_TRUE(Patch("calls", change, {uid, ""}).ok());

  const Result<json> wrong = Patch("calls", {{"data", {{"no/key", "2"}}}}, {});
  EXPECT_EQ(CodeOf(wrong), Code::kInvalidArgument);
  EXPECT_NE(wrong.status().message().find("data[no/key]"), std::string::npos)
      << wrong.status().message();
  EXPECT_EQ(CodeOf(Patch("calls", {{"misspelled", true}}, {})), Code::kInvalidArgument);

  EXPECT_EQ(CodeOf(Delete("calls", {"no such uid", ""})), Code::kAborted);
  EXPECT_EQ(*Delete("calls", {uid, ""}), json::object());
  EXPECT_EQ(*Delete("calls"), json::object()) << "gone is deleted";

  const auto list = [&](const char* query) {
    return CodeOf(Do(
        [&](Client::Done done) { client->List(kConfigMaps, "default", query, std::move(done)); }));
  };
  EXPECT_EQ(list("resourceVersion=999999999&resourceVersionMatch=NotOlderThan"), Code::kOutOfRange);
  EXPECT_EQ(list("continue=garbage"), Code::kInvalidArgument);
}

TEST_F(ApiServerTest, TheInformerHasWhatTheServerHas) {
  std::size_t made = 0;
  for (int i = 0; i < 250; ++i) {
    client->Create(kConfigMaps, Map("many-" + std::to_string(i), "many"),
                   [&](const Result<json>& answer) { made += answer.ok() ? 1 : 0; });
  }
  ASSERT_TRUE(RunUntil([&] { return made == 250; }, seconds(30)));
  const auto informer = Follow("many");
  ASSERT_TRUE(RunUntil([&] { return informer->synced(); }, seconds(10)));
  EXPECT_EQ(Shown(*informer), OnServer("many"));

  const Result<json> own = Create(Map("own", "many"));
  ASSERT_TRUE(own.ok());
  informer->TakeOver(*own);
  EXPECT_EQ(Shown(*informer).count("own"), 1u);
  EXPECT_TRUE(Patch("many-1", {{"data", {{"value", "new"}}}}, {}).ok());
  EXPECT_TRUE(Patch("many-2", {{"metadata", {{"labels", {{"test", "other"}}}}}}, {}).ok());
  EXPECT_TRUE(Delete("many-3").ok());
  const Versions now = OnServer("many");
  EXPECT_EQ(now.size(), 249u);
  EXPECT_TRUE(RunUntil([&] { return Shown(*informer) == now; }, seconds(10)));
  informer->TakeOver(*own);  // late, and older than what the watch has told
  EXPECT_EQ(Shown(*informer), now);
  EXPECT_EQ(informer->counters().lists, 1u);
  EXPECT_EQ(informer->counters().undecodable, 0u) << informer->counters().last_failure;
}

TEST_F(ApiServerTest, TheLeaseGoesFromOneToTheNext) {
  NullLogger log;
  const auto lease = [&](const char* identity) {
    return std::make_unique<Lease>(
        *client, clock, [] { return std::chrono::microseconds(1'797'518'428'000'000); }, loop,
        random.Fork(), log,
        LeaseOptions{.key = {"default", "leader"},
                     .identity = identity,
                     .duration = seconds(3),
                     .renew_deadline = seconds(2),
                     .retry = milliseconds(200)},
        [] {}, [] {});
  };
  const auto first = lease("first");
  const auto second = lease("second");
  first->Start();
  ASSERT_TRUE(RunUntil([&] { return first->held(); }, seconds(5)));
  second->Start();
  EXPECT_FALSE(RunUntil([&] { return second->held() || !first->held(); }, seconds(5)));
  bool released = false;
  first->Release([&] { released = true; });
  EXPECT_TRUE(RunUntil([&] { return released; }, seconds(1)));
  EXPECT_TRUE(RunUntil([&] { return second->held(); }, seconds(2))) << "it need not wait";
}

// Whoever reads our output stops and starts the server when it sees the line "changing".
TEST_F(ApiServerTest, ChangesGoOnWhileTheServerIsAway) {
  const auto informer = Follow("change");
  ASSERT_TRUE(RunUntil([&] { return informer->synced(); }, seconds(10)));
  std::puts("changing");
  std::fflush(stdout);
  std::string failures;
  std::size_t open = 0;
  const auto count = [&](const Result<json>& answer) {
    --open;
    const Code code = CodeOf(answer);
    if (!answer.ok() && code != Code::kNotFound && code != Code::kAlreadyExists) {
      failures += answer.status().ToString() + '\n';
    }
    if (answer.ok()) informer->TakeOver(*answer);
  };
  const SteadyTime end = clock.Now() + seconds(15);
  while (clock.Now() < end) {
    const std::string name = "change-" + std::to_string(random.Below(20));
    if (open < 50) {
      ++open;
      if (random.Chance(1, 3)) {
        client->Delete(kConfigMaps, {"default", name}, {}, Client::Dependents::kBackground, count);
      } else if (random.Chance(1, 2)) {
        client->Create(kConfigMaps, Map(name, "change", std::to_string(random.Next())), count);
      } else {
        client->Patch(kConfigMaps, {"default", name},
                      Map(name, "change", std::to_string(random.Next())), {}, "", count);
      }
    }
    RunUntil([] { return false; }, milliseconds(10));
  }
  EXPECT_TRUE(RunUntil([&] { return open == 0; }, kLongestOutage));
  EXPECT_EQ(failures, "") << "calls are tried again until the server is back";
  const Versions now = OnServer("change");
  EXPECT_TRUE(RunUntil([&] { return Shown(*informer) == now; }, seconds(40)));
  std::printf(
      "%d lists, %d watches, %d events; last failure: %s\n",
      static_cast<int>(informer->counters().lists), static_cast<int>(informer->counters().watches),
      static_cast<int>(informer->counters().events), informer->counters().last_failure.c_str());
}

}  // namespace
}  // namespace etalon::kube
