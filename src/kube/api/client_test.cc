#include "kube/api/client.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "env/sim/world.h"
#include "kube/testing/fake_transport.h"

namespace etalon::kube {
namespace {

using nlohmann::json;
using std::chrono::milliseconds;
using std::chrono::seconds;
using Options = ClientOptions;

class ClientTest : public ::testing::Test {
 protected:
  void Make(const ClientOptions& options) {
    client = std::make_unique<Client>(net, env.clock, env.core, env.random, options);
  }
  Client::Done Save() {
    return [this](Result<json> answer) { result = std::move(answer); };
  }
  void Settle() { world.RunFor(milliseconds(1)); }
  Code code() const { return result->status().code(); }

  sim::SimWorld world{1};
  Env env = world.AddNode("operator", sim::SimWorld::ClockOptions{});
  testing::FakeTransport net{env.core};
  std::optional<Result<json>> result;
  std::unique_ptr<Client> client =
      std::make_unique<Client>(net, env.clock, env.core, env.random, Options{});
};

TEST_F(ClientTest, RequestsAreWhatTheApiAsksFor) {
  const json object = {{"metadata", {{"namespace", "shop"}, {"name", "a"}}}, {"n", 1}};
  client->Get(kPods, {"shop", "a"}, Save());
  client->List(kPods, "", "limit=5", Save());
  client->Create(kPods, object, Save());
  client->Patch(kPods, {"shop", "a"}, object, {}, "", Save());
  client->Patch(kPods, {"shop", "a"}, {{"status", 1}}, {"u", "17"}, "status", Save());
  client->Delete(kPods, {"shop", "a"}, {"u", ""}, Client::Dependents::kOrphan, Save());
  const std::string pods = "/api/v1/namespaces/shop/pods";
  const std::string manager = "fieldManager=etalon-operator";
  EXPECT_EQ(net.call(0).path, pods + "/a");
  EXPECT_EQ(net.call(1).path, "/api/v1/pods?limit=5");
  EXPECT_EQ(net.call(2).path, pods + "?" + manager + "&fieldValidation=Strict");
  EXPECT_EQ(net.call(2).method, Method::kPost);
  EXPECT_EQ(json::parse(net.call(2).body), object);
  EXPECT_EQ(net.call(3).path, pods + "/a?" + manager + "&fieldValidation=Strict");
  EXPECT_EQ(net.call(3).content_type, "application/merge-patch+json");
  EXPECT_EQ(net.call(4).path, pods + "/a/status?" + manager);
  EXPECT_EQ(json::parse(net.call(4).body),
            (json{{"status", 1}, {"metadata", {{"uid", "u"}, {"resourceVersion", "17"}}}}));
  EXPECT_EQ(net.call(5).method, Method::kDelete);
  EXPECT_EQ(json::parse(net.call(5).body)["preconditions"], (json{{"uid", "u"}}));
  EXPECT_EQ(json::parse(net.call(5).body)["propagationPolicy"], "Orphan");
}

TEST_F(ClientTest, TriesAgainUntilThereIsAnAnswer) {
  client->Get(kPods, {"shop", "a"}, Save());
  for (int i = 0; i < 2; ++i) {
    ASSERT_EQ(net.open(), 1u);
    i == 0 ? net.Fail() : net.Answer(200, "<html>");
    EXPECT_FALSE(world.RunUntil([&] { return net.open() == 1; }, milliseconds(99)))
        << "not at once";
    EXPECT_TRUE(world.RunUntil([&] { return net.open() == 1; }, seconds(1)));
  }
  net.Answer(429, "{}", seconds(7));
  EXPECT_FALSE(world.RunUntil([&] { return net.open() == 1; }, milliseconds(6900)));
  EXPECT_TRUE(world.RunUntil([&] { return net.open() == 1; }, seconds(1)));
  EXPECT_FALSE(result.has_value());
  net.Answer(200, R"({"a":1})");
  Settle();
  EXPECT_EQ(**result, (json{{"a", 1}}));
  EXPECT_EQ(client->counters().requests, 4u);
  EXPECT_EQ(client->counters().failures, 3u);
}

TEST_F(ClientTest, RefusalsAreFinal) {
  client->Get(kPods, {"shop", "a"}, Save());
  net.Answer(422, R"({"message":"spec.x is too long"})");
  Settle();
  EXPECT_EQ(code(), Code::kInvalidArgument);
  EXPECT_EQ(result->status().message(), "spec.x is too long");
}

TEST_F(ClientTest, TheDenialOfAServerThatHasJustStartedIsNotFinal) {
  const auto awaits_answer = [&] { return net.open() == 1; };
  client->Get(kPods, {"shop", "a"}, Save());
  net.Fail();
  ASSERT_TRUE(world.RunUntil(awaits_answer, seconds(1)));
  net.Answer(403, R"({"message":"forbidden"})");
  ASSERT_TRUE(world.RunUntil(awaits_answer, seconds(1)));
  net.Answer(200, "{}");
  Settle();
  EXPECT_EQ(code(), Code::kOk);

  // This call has not seen the failure itself, and its denial lasts.
  result.reset();
  client->Get(kPods, {"shop", "a"}, Save());
  const SteadyTime start = env.clock.Now();
  while (!result) {
    net.Answer(403, R"({"message":"forbidden"})");
    ASSERT_TRUE(world.RunUntil([&] { return result || awaits_answer(); }, seconds(6)));
  }
  EXPECT_EQ(code(), Code::kPermissionDenied);
  EXPECT_GT(env.clock.Now() - start, seconds(10));

  client->Get(kPods, {"shop", "a"}, Save());
  result.reset();
  net.Answer(403, R"({"message":"forbidden"})");
  Settle();
  EXPECT_TRUE(result.has_value());
}

TEST_F(ClientTest, TellsTheLastReasonWhenTimeIsUp) {
  client->Get(kPods, {"shop", "a"}, Save());
  const SteadyTime start = env.clock.Now();
  while (!result) {
    while (net.open() != 0) net.Answer(503, R"({"message":"starting"})");
    ASSERT_TRUE(world.RunUntil([&] { return result || net.open() != 0; }, seconds(31)));
  }
  EXPECT_EQ(code(), Code::kUnavailable);
  EXPECT_EQ(result->status().message(), "starting");
  EXPECT_GT(env.clock.Now() - start, seconds(20));

  result.reset();
  client->Get(kPods, {"shop", "a"}, Save());
  EXPECT_LE(net.call().deadline, Deadline::After(env.clock.Now(), seconds(10)));
  EXPECT_FALSE(world.RunUntil([&] { return result.has_value(); }, milliseconds(29'999)));
  EXPECT_TRUE(world.RunUntil([&] { return result.has_value(); }, seconds(1)));
  EXPECT_EQ(code(), Code::kDeadlineExceeded);
  net.Answer(200);
  Settle();
  EXPECT_EQ(code(), Code::kDeadlineExceeded) << "a late answer is nobody's";
}

TEST_F(ClientTest, WhatIsGoneIsDeleted) {
  const auto remove = [&](int status, const char* body) {
    client->Delete(kPods, {"shop", "a"}, {}, Client::Dependents::kBackground, Save());
    net.Answer(status, body);
    Settle();
  };
  for (const int status : {200, 404}) {
    remove(status, R"({"kind":"Status"})");
    EXPECT_EQ(**result, json::object());
  }
  remove(200, R"({"kind":"Pod"})");
  EXPECT_EQ((**result)["kind"], "Pod") << "it goes later";
  remove(409, "{}");
  EXPECT_EQ(code(), Code::kAborted);
}

TEST_F(ClientTest, LeasesGoFirstWhenTokensAreShort) {
  Options options;
  options.calls_per_second = 10;
  options.burst = 2;
  Make(options);
  client->Get(kPods, {"", "first"}, Save());
  client->Get(kPods, {"", "second"}, Save());
  client->Get(kPods, {"", "report"}, Save(), Priority::kReport);
  client->Get(kPods, {"", "read"}, Save());
  client->Get(kPods, {"", "lease"}, Save(), Priority::kLease);
  ASSERT_EQ(net.open(), 2u);
  EXPECT_EQ(client->counters().throttled, 3u);
  world.RunFor(milliseconds(150));
  ASSERT_EQ(net.open(), 3u);
  world.RunFor(milliseconds(200));
  ASSERT_EQ(net.open(), 5u);
  EXPECT_EQ(net.call(2).path, "/api/v1/pods/lease");
  EXPECT_EQ(net.call(3).path, "/api/v1/pods/read");
  EXPECT_EQ(net.call(4).path, "/api/v1/pods/report");
}

TEST_F(ClientTest, WhatIsUnderWayIsBounded) {
  Options options;
  options.at_once = 1;
  options.max_bytes = 10'000;
  Make(options);
  client->Get(kPods, {"", "a"}, Save());
  client->Get(kPods, {"", "b"}, Save());
  client->Get(kPods, {"", "lease"}, Save(), Priority::kLease);
  ASSERT_EQ(net.open(), 2u);
  EXPECT_EQ(net.call(1).path, "/api/v1/pods/lease");

  std::optional<Result<json>> refused;
  client->Create(kPods, {{"x", std::string(8000, 'x')}},
                 [&](Result<json> answer) { refused = std::move(answer); });
  EXPECT_FALSE(refused.has_value()) << "never from within the call";
  Settle();
  EXPECT_EQ(refused->status().code(), Code::kResourceExhausted);

  net.Answer(200);
  net.Answer(200);
  Settle();
  ASSERT_EQ(net.open(), 1u);
  EXPECT_EQ(net.call().path, "/api/v1/pods/b");
}

TEST_F(ClientTest, NothingRunsAfterItIsDestroyed) {
  int answers = 0;
  for (int i = 0; i < 3; ++i) {
    client->Get(kPods, {"", "a"}, [&](const Result<json>&) {
      ++answers;
      client.reset();  // from within its own callback
    });
  }
  for (int i = 0; i < 3; ++i) net.Answer(200);
  world.RunFor(seconds(60));
  EXPECT_EQ(answers, 1);
}

}  // namespace
}  // namespace etalon::kube
