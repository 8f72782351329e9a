#include "kube/lease/lease.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/sim/world.h"
#include "kube/testing/fake_transport.h"

namespace etalon::kube {
namespace {

using nlohmann::json;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

const ObjectKey kKey{"etalon", "operator"};

// What one candidate does, call by call.
class LeaseTest : public ::testing::Test {
 protected:
  LeaseTest() { lease.Start(); }

  static std::string Stored(int version, const json& holder) {
    return json{{"metadata", {{"resourceVersion", std::to_string(version)}}},
                {"spec", {{"holderIdentity", holder}, {"leaseDurationSeconds", 15}}}}
        .dump();
  }
  // The call that it makes within so long; its body, or that of a read: null.
  json Next(Duration within = seconds(3)) {
    EXPECT_TRUE(world.RunUntil([&] { return net.open() == 1; }, within));
    return net.open() == 0 || net.call().body.empty() ? json() : json::parse(net.call().body);
  }
  void Answer(int status, const std::string& body) {
    net.Answer(status, body);
    world.RunFor(milliseconds(1));
  }
  void Hold() {
    Next();
    Answer(404, "{}");
    Answer(201, Stored(1, "me"));
    ASSERT_TRUE(lease.held());
  }

  sim::SimWorld world{1};
  Env env = world.AddNode("operator", sim::SimWorld::ClockOptions{});
  testing::FakeTransport net{env.core};
  Client client{net, env.clock, env.core, env.random};
  std::vector<std::string> told;
  Lease lease{client,
              env.clock,
              [] { return std::chrono::microseconds(0); },  // a clock that stands still
              env.core,
              env.random,
              env.log,
              {.key = kKey, .identity = "me"},
              [this] { told.push_back("held"); },
              [this] { told.push_back("lost"); }};
};

TEST_F(LeaseTest, MakesAndRenewsIt) {
  EXPECT_EQ(net.call().path, "/apis/coordination.k8s.io/v1/namespaces/etalon/leases/operator");
  Answer(404, "{}");
  const json made = Next();
  EXPECT_EQ(made["spec"]["holderIdentity"], "me");
  EXPECT_EQ(made["spec"]["leaseDurationSeconds"], 15);
  EXPECT_FALSE(lease.held());
  Answer(201, Stored(1, "me"));
  EXPECT_TRUE(lease.held());
  const json renewed = Next();
  EXPECT_EQ(renewed["metadata"]["resourceVersion"], "1");
  EXPECT_NE(renewed["spec"]["renewTime"], made["spec"]["renewTime"])
      << "others would see no sign of life";
  EXPECT_EQ(told, std::vector<std::string>{"held"});
}

TEST_F(LeaseTest, WaitsUntilNothingChangesAnyMore) {
  Answer(200, Stored(7, "other"));
  for (int version = 8; version < 12; ++version) {
    world.RunFor(seconds(5));
    EXPECT_EQ(Next(), json()) << "it only reads";
    Answer(200, Stored(version, "other"));
  }
  const SteadyTime last_change = env.clock.Now();
  while (Next() == json()) Answer(200, Stored(11, "other"));
  EXPECT_GE(env.clock.Now() - last_change, seconds(15) - milliseconds(1));
  const json taken = Next();
  EXPECT_EQ(taken["metadata"]["resourceVersion"], "11");
  EXPECT_EQ(taken["spec"]["leaseTransitions"], 1);
  Answer(409, "{}");
  EXPECT_EQ(Next(), json());
  Answer(200, Stored(12, "third"));
  EXPECT_FALSE(lease.held());
  EXPECT_EQ(Next(), json());
}

TEST_F(LeaseTest, AnEmptyOneIsFree) {
  Answer(200, Stored(7, nullptr));
  EXPECT_EQ(Next()["spec"]["holderIdentity"], "me");
}

TEST_F(LeaseTest, ADeletedOneMayStillHaveAHolder) {
  Answer(200, Stored(7, "other"));
  EXPECT_EQ(Next(), json());
  Answer(404, "{}");
  EXPECT_EQ(Next(), json());
}

TEST_F(LeaseTest, IsLostWhenItCannotBeRenewed) {
  Hold();
  world.RunFor(seconds(9));
  EXPECT_TRUE(lease.held());
  world.RunFor(seconds(2));
  EXPECT_FALSE(lease.held());
  EXPECT_EQ(told, (std::vector<std::string>{"held", "lost"}));
  Answer(200, Stored(2, "me"));
  world.RunFor(minutes(1));
  EXPECT_EQ(net.open(), 0u) << "nothing is tried after it was lost";
  EXPECT_EQ(told.size(), 2u);
}

TEST_F(LeaseTest, IsLostWhenSomebodyElseHasIt) {
  Hold();
  Next();
  Answer(409, "{}");
  EXPECT_TRUE(lease.held()) << "it may have been our own write";
  Answer(200, Stored(5, "other"));
  EXPECT_FALSE(lease.held());
  EXPECT_EQ(told, (std::vector<std::string>{"held", "lost"}));
}

TEST_F(LeaseTest, ReleaseLeavesItToOthers) {
  Hold();
  Next();  // a renewal is under way
  bool released = false;
  lease.Release([&] { released = true; });
  EXPECT_FALSE(lease.held());
  Answer(200, Stored(2, "me"));
  const json given_up = Next();
  EXPECT_TRUE(given_up["spec"]["holderIdentity"].is_null());
  EXPECT_EQ(given_up["metadata"]["resourceVersion"], "2");
  EXPECT_FALSE(released);
  Answer(200, Stored(3, nullptr));
  EXPECT_TRUE(released);
  world.RunFor(minutes(1));
  EXPECT_EQ(told, std::vector<std::string>{"held"});
}

TEST_F(LeaseTest, ReleaseDoesNotWaitForEver) {
  Hold();
  bool released = false;
  lease.Release([&] { released = true; });
  EXPECT_FALSE(released);
  world.RunFor(seconds(6));
  EXPECT_TRUE(released);
}

// One lease that several candidates want, through lines that lose requests and answers.
struct Server {
  json lease;  // null: none
  int version = 0;

  HttpOutcome Do(const HttpRequest& request) {
    const json body = request.body.empty() ? json() : json::parse(request.body);
    if (request.method == Method::kPost) {
      if (!lease.is_null()) return {{409, {}, R"({"reason":"AlreadyExists"})"}, {}};
      lease = body;
    } else {
      if (lease.is_null()) return {{404, {}, "{}"}, {}};
      if (request.method == Method::kGet) return {{200, {}, lease.dump()}, {}};
      if (body["metadata"]["resourceVersion"] != lease["metadata"]["resourceVersion"]) {
        return {{409, {}, "{}"}, {}};
      }
      lease.merge_patch(body);
    }
    lease["metadata"]["resourceVersion"] = std::to_string(++version);
    return {{200, {}, lease.dump()}, {}};
  }
};

class Line final : public HttpTransport {
 public:
  Line(sim::SimWorld& world, Executor& executor, Server& server)
      : world_(world), executor_(executor), server_(server) {}

  void Call(HttpRequest request, UniqueFunction<void(HttpOutcome)> done) override {
    world_.After(Delay(), [this, request = std::move(request), done = std::move(done)]() mutable {
      HttpOutcome outcome{{}, HttpFailure{HttpFailure::Kind::kClosed, true, ""}};
      if (!cut && !world_.random().Chance(1, 20)) outcome = server_.Do(request);
      if (world_.random().Chance(1, 20)) {
        outcome = {{}, HttpFailure{HttpFailure::Kind::kClosed, true, ""}};
      }
      world_.After(Delay(), [this, done = std::move(done), outcome]() mutable {
        executor_.Post([done = std::move(done), outcome]() mutable { done(outcome); });
      });
    });
  }
  std::unique_ptr<WatchHandle> Watch(HttpRequest, std::size_t, Duration, WatchSink&) override {
    return nullptr;
  }

  bool cut = false;

 private:
  Duration Delay() {
    const bool slow = world_.random().Chance(1, 30);
    return world_.random().Between(Duration(0), slow ? seconds(12) : Duration(milliseconds(30)));
  }

  sim::SimWorld& world_;
  Executor& executor_;
  Server& server_;
};

struct Candidate {
  Candidate(sim::SimWorld& world, const std::string& identity, Server& server)
      : name(identity),
        env(world.AddNode(name)),
        line(world, env.core, server),
        client(line, env.clock, env.core, env.random.Fork()),
        lease(
            client, env.clock, [] { return std::chrono::microseconds(0); }, env.core, env.random,
            env.log, {.key = kKey, .identity = name}, [] {}, [this] { lost = true; }) {
    lease.Start();
  }

  std::string name;
  Env env;
  Line line;
  Client client;
  Lease lease;
  bool lost = false;
};

TEST(LeaseElectionTest, NeverTwoAndSoonOne) {
  int candidates = 0;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SCOPED_TRACE(seed);
    sim::SimWorld world(seed);
    Random& random = world.random();
    Server server;
    std::vector<std::unique_ptr<Candidate>> all;  // those that lost it stay, as dead ones
    std::vector<Candidate*> live(3, nullptr);
    const auto held = [&] {
      int count = 0;
      for (const auto& one : all) count += one->lease.held() ? 1 : 0;
      return count;
    };
    world.SetObserver([&] { ASSERT_LE(held(), 1); });
    for (int round = 0; round < 60; ++round) {
      for (std::size_t i = 0; i < live.size(); ++i) {
        if (live[i] == nullptr || live[i]->lost) {
          const std::string name = "c" + std::to_string(all.size());
          live[i] = all.emplace_back(std::make_unique<Candidate>(world, name, server)).get();
          ++candidates;
        }
        live[i]->line.cut = random.Chance(1, 4);
        if (random.Chance(1, 20)) {
          world.Pause(live[i]->name, random.Between(Duration(0), seconds(20)));
        }
      }
      world.RunFor(random.Between(Duration(0), seconds(15)));
    }
    for (Candidate* one : live) one->line.cut = false;
    EXPECT_TRUE(world.RunUntil([&] { return held() == 1; }, minutes(2)));
  }
  EXPECT_GT(candidates, 40) << "leadership was never lost: the faults are too mild";
}

}  // namespace
}  // namespace etalon::kube
