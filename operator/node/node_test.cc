// The loop with a model of a collection behind its two ports: what it asks for over the wire does
// what the planner meant.
#include "operator/node/node.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "operator/node/testing/manual_executor.h"
#include "operator/plan/testing/fake_cluster.h"
#include "proto/format.h"
#include "proto/wire.h"

namespace etalon::controller {
namespace {

using ::testing::_;
using ::testing::Each;
using testing::FakeCluster;
using testing::Faults;
using ::testing::IsEmpty;
using testing::ManualExecutor;
using ::testing::Pair;

class FakePorts final : public Platform, public AdminPort {
 public:
  FakePorts(FakeCluster& cluster, ManualExecutor& executor)
      : cluster_(cluster), executor_(executor) {}

  Observed Observe(SteadyTime) override {
    seen_ = cluster_.Observe();
    for (auto& [action, done] : std::exchange(under_way_, {})) done(cluster_.Execute(action));
    Observed out = seen_;
    if (out.storages.get() != nullptr) {
      for (auto& [name, storage] : *out.storages.get()) storage.info = {};
    }
    if (out.routers.get() != nullptr) {
      for (auto& [name, router] : *out.routers.get()) {
        router.info = {};
        router.process.address = name;
      }
    }
    out.rebalancer = {};
    out.function_source = function_source;
    if (records_up_to) {
      std::erase_if(*out.topologies.get(),
                    [&](const auto& one) { return one.first > *records_up_to; });
    }
    return out;
  }
  void Carry(SteadyTime, const Action& action, Done done) override {
    if (const auto* restart = std::get_if<RestartRouter>(&action)) ++restarts[restart->name];
    ++carried[Key(action)];
    if (!slow) return done(cluster_.Execute(action));
    under_way_.emplace_back(action, std::move(done));
  }

  void AskStorage(const std::string& address, const Addressee&, v1::AdminRequest request, Duration,
                  UniqueFunction<void(Result<v1::AdminResponse>)> done) override {
    auto shared =
        std::make_shared<UniqueFunction<void(Result<v1::AdminResponse>)>>(std::move(done));
    std::size_t& open = request.has_info() || request.has_rebalancer_state() ? reads_ : writes_;
    ++open;
    most_reads = std::max(most_reads, reads_);
    most_writes = std::max(most_writes, writes_);
    executor_.PostAt(executor_.Now() + std::chrono::milliseconds(1),
                     [this, address, request, shared, &open] {
                       --open;
                       (*shared)(Answer(address, request));
                     });
  }
  void AskRouter(const std::string& address, const Addressee&, const std::string&, Duration,
                 UniqueFunction<void(Result<v1::RouterInfoResponse>)> done) override {
    auto shared =
        std::make_shared<UniqueFunction<void(Result<v1::RouterInfoResponse>)>>(std::move(done));
    executor_.Post([this, address, shared] {
      const auto* routers = seen_.routers.get();
      if (mute_routers || routers == nullptr || !routers->contains(address) ||
          !routers->at(address).info.known()) {
        return (*shared)(Unavailable(Reason::kNone, "no answer"));
      }
      (*shared)(routers->at(address).info.value());
    });
  }
  void PushTopology(const std::string& address, const Addressee&, v1::Topology topology, Duration,
                    UniqueFunction<void(Status)> done) override {
    auto shared = std::make_shared<UniqueFunction<void(Status)>>(std::move(done));
    executor_.Post([this, address, topology, shared] {
      (*shared)(cluster_.Execute(controller::PushTopology{address, topology.version()}));
    });
  }

  std::size_t asked_dry = 0;
  bool mute_routers = false;
  std::string mute_shard;
  std::size_t refused = 0;              // by it
  std::map<std::string, int> restarts;  // of routers
  std::map<std::string, int> carried;   // by the platform
  bool slow = false;                    // its actions take effect right after the next look
  std::size_t most_reads = 0;           // calls to storages that were in flight at once
  std::size_t most_writes = 0;
  std::optional<std::uint64_t> records_up_to;  // Newer topologies are missing from the records.
  std::vector<std::string> fetched_from;       // storages that were asked for their topology
  std::size_t failing_fetches = 0;             // So many of the next such calls fail.
  std::shared_ptr<const FunctionSource> function_source;
  Status check_result;                  // of Admin.Functions
  std::vector<std::string> checked_by;  // storages that received that call

 private:
  Result<v1::AdminResponse> Answer(const std::string& address, const v1::AdminRequest& request) {
    const StorageSeen* storage = nullptr;
    std::string name;
    if (seen_.storages.known()) {
      for (const auto& [n, s] : seen_.storages.value()) {
        if (s.process.address == address) {
          storage = &s;
          name = n;
        }
      }
    }
    if (storage != nullptr && storage->shard == mute_shard) ++refused;
    if (storage == nullptr || !storage->info.known() || storage->shard == mute_shard)
      return Unavailable(Reason::kNone, "no answer");
    v1::AdminResponse out;
    const ShardUid uid = storage->uid;
    const auto act = [&](const Action& action) {
      *out.mutable_status() = ToProto(cluster_.Execute(action));
    };
    switch (request.request_case()) {
      case v1::AdminRequest::kInfo:
        *out.mutable_info() = storage->info.value();
        if (!request.info().with_topology()) break;
        fetched_from.push_back(name);
        if (failing_fetches > 0) {
          --failing_fetches;
          return DeadlineExceeded("too slow");
        }
        if (const auto has = out.info().topology_version(); has > request.info().newer_than())
          *out.mutable_info()->mutable_topology() = seen_.topologies.value().at(has);
        break;
      case v1::AdminRequest::kRebalancerState:
        out.mutable_rebalancer_state()->set_runs_here(true);
        out.mutable_rebalancer_state()->set_state("BALANCED");
        break;
      case v1::AdminRequest::kForm:
        EXPECT_EQ(request.form().SerializeAsString(),
                  seen_.forms.value().at(uid).SerializeAsString());
        act(Form{uid, {name}});
        break;
      case v1::AdminRequest::kApplyTopology:
        EXPECT_EQ(request.apply_topology().topology().SerializeAsString(),
                  seen_.topologies.value()
                      .at(request.apply_topology().topology().version())
                      .SerializeAsString());
        if (request.apply_topology().dry_run()) {
          ++asked_dry;
        } else {
          act(ApplyTopology{request.apply_topology().topology().version(), {uid}});
        }
        break;
      case v1::AdminRequest::kApplySettings:
        act(ApplySettings{request.apply_settings().settings().version(), uid});
        break;
      case v1::AdminRequest::kChangeMembers:
        act(ChangeMember{uid, request.change_members().kind(),
                         MemberId(request.change_members().member()),
                         request.change_members().name()});
        break;
      case v1::AdminRequest::kTransferLeader:
        act(TransferLeader{uid, request.transfer_leader().to()});
        break;
      case v1::AdminRequest::kSplit:
        act(Split{uid, ShardUid(request.split().target()), request.split().task()});
        break;
      case v1::AdminRequest::kAbortSplit:
        act(AbortSplit{uid, request.abort_split().task(), request.abort_split().why()});
        break;
      case v1::AdminRequest::kRaiseFormat:
        act(RaiseFormat{uid, request.raise_format().format()});
        break;
      case v1::AdminRequest::kRetire:
        act(Retire{uid});
        break;
      case v1::AdminRequest::kFunctions:
        checked_by.push_back(name);
        *out.mutable_status() = ToProto(check_result);
        out.mutable_functions()->add_declarations()->set_name("bank.total");
        break;
      default:
        ADD_FAILURE() << "asked for " << request.request_case();
    }
    return out;
  }

  FakeCluster& cluster_;
  ManualExecutor& executor_;
  Observed seen_;
  std::size_t reads_ = 0;
  std::size_t writes_ = 0;
  std::vector<std::pair<Action, Done>> under_way_;
};

CollectionSpec Spec(std::uint32_t shards) {
  CollectionSpec spec;
  spec.name = "orders";
  spec.shard_num = shards;
  spec.bucket_count = 120;
  spec.replicas_per_shard = 3;
  spec.shard_by_field = "id";
  return spec;
}

bool Until(FakeCluster& cluster, ManualExecutor& executor, const Report& report,
           std::size_t shards) {
  for (int i = 0; i < 3000; ++i) {
    cluster.Tick();
    executor.RunUntil(executor.Now() + std::chrono::milliseconds(100));
    const Condition* ready = report.Find("Ready");
    if (ready != nullptr && ready->status == ConditionStatus::kTrue &&
        cluster.Owned().size() == shards)
      return true;
  }
  const Condition* ready = report.Find("Ready");
  ADD_FAILURE() << (ready == nullptr ? "no report" : ready->message);
  return false;
}

void UpAndDown(Faults faults, std::uint64_t seed) {
  FakeCluster cluster(120, seed, faults);
  cluster.max_format = 2;  // The spec names no version, so the bootstrap is in format 1.
  ManualExecutor executor;
  FakePorts ports(cluster, executor);
  NullLogger log;
  Report report;
  Node node(executor, executor, Random(seed), log, ports, ports, {},
            [&](const Report& r) { report = r; });
  for (const std::uint32_t shards : {2u, 4u, 3u, 1u}) {
    node.SetSpec(Spec(shards));
    ASSERT_TRUE(Until(cluster, executor, report, shards)) << shards;
    ASSERT_THAT(cluster.violations(), IsEmpty());
  }
  EXPECT_GT(ports.asked_dry, 0u);
  EXPECT_EQ(report.format, 2u);
}

TEST(Node, UpAndDown) { UpAndDown({}, 1); }

// The user may have opened the space again, and the edit may reach the operator after its timer.
TEST(Node, ASuspensionRestartsTheGracePeriodOfADrop) {
  FakeCluster cluster(120, 1, {});
  cluster.max_format = kSpaceStateFormat;
  ManualExecutor executor;
  FakePorts ports(cluster, executor);
  NullLogger log;
  Node node(executor, executor, Random(1), log, ports, ports, {}, [](const Report&) {});
  CollectionSpec spec = Spec(1);
  spec.version = "0.4.0";
  spec.spaces = {"carts"};
  spec.drop_grace = std::chrono::seconds(100);
  node.SetSpec(spec);
  ASSERT_TRUE(Until(cluster, executor, node.report(), 1));
  const auto state_after = [&](int seconds) {
    for (int i = 0; i < 10 * seconds; ++i) {
      cluster.Tick();
      executor.RunUntil(executor.Now() + std::chrono::milliseconds(100));
    }
    return node.report().spaces.at(0).state;
  };
  spec.space_states["carts"] = SpaceState::kDropped;
  node.SetSpec(spec);
  ASSERT_EQ(state_after(50), "Dropping");
  executor.Suspend(std::chrono::minutes(2));
  EXPECT_EQ(state_after(95), "Dropping");
  EXPECT_EQ(state_after(20), "Purging");
}

TEST(Node, UpAndDownWithFaults) {
  Faults faults;
  faults.fail_percent = 10;
  faults.lost_reply_percent = 10;
  faults.abort_split_percent = 30;
  for (std::uint64_t seed = 1; seed <= 5; ++seed) UpAndDown(faults, seed);
}

// What that round saw is older than the action, which it therefore plans once more.
TEST(Node, AnActionThatEndsDuringARoundIsNotCarriedOutAgain) {
  FakeCluster cluster(120, 1);
  ManualExecutor executor;
  FakePorts ports(cluster, executor);
  ports.slow = true;
  NullLogger log;
  Report report;
  Node node(executor, executor, Random(1), log, ports, ports, {},
            [&](const Report& r) { report = r; });
  node.SetSpec(Spec(2));
  ASSERT_TRUE(Until(cluster, executor, report, 2));
  ASSERT_GT(ports.carried.size(), 6u);
  EXPECT_THAT(ports.carried, Each(Pair(_, 1)));
}

TEST(Node, OnlyARejectionEndsTheChecksOfModules) {
  FakeCluster cluster(120, 1);
  cluster.max_format = kFunctionsFormat;
  ManualExecutor executor;
  FakePorts ports(cluster, executor);
  NullLogger log;
  Report report;
  Node node(executor, executor, Random(1), log, ports, ports, {},
            [&](const Report& r) { report = r; });
  CollectionSpec spec = Spec(1);
  node.SetSpec(spec);
  ASSERT_TRUE(Until(cluster, executor, report, 1));
  const auto offer = [&](const std::string& text, Status result) {
    ports.function_source =
        std::make_shared<FunctionSource>(SourceOfFiles("lua", {{"bank.lua", text}}));
    ports.check_result = std::move(result);
    ports.checked_by.clear();
    executor.RunUntil(executor.Now() + std::chrono::seconds(30));
    return report.Find("FunctionsReady")->reason;
  };
  spec.functions_ref = "lua";
  node.SetSpec(spec);
  EXPECT_EQ(offer("one", Status(Code::kInvalidArgument, Reason::kMalformed, "?")), "RollingOut");
  EXPECT_GE(ports.checked_by.size(), 5U);
  EXPECT_LE(ports.checked_by.size(), 30U) << "retries back off";
  EXPECT_EQ(std::set(ports.checked_by.begin(), ports.checked_by.end()).size(), 3U);
  EXPECT_EQ(offer("one", Status(Code::kInvalidArgument, Reason::kInvalidCfg, "bank.lua:1")),
            "InvalidModule");
  EXPECT_EQ(ports.checked_by.size(), 1U);
  EXPECT_EQ(offer("two", OkStatus()), "UpToDate");
  EXPECT_EQ(ports.checked_by.size(), 1U);
  EXPECT_EQ(report.functions_version, 1U);
}

TEST(Node, FailuresAreCountedAndTriedAgainLater) {
  Faults faults;
  faults.fail_percent = 100;
  FakeCluster cluster(120, 1, faults);
  ManualExecutor executor;
  FakePorts ports(cluster, executor);
  NullLogger log;
  Report report;
  Node node(executor, executor, Random(1), log, ports, ports, {},
            [&](const Report& r) { report = r; });
  node.SetSpec(Spec(1));
  executor.RunUntil(executor.Now() + std::chrono::minutes(1));
  ASSERT_NE(report.Find("Stalled"), nullptr);
  EXPECT_EQ(report.Find("Stalled")->status, ConditionStatus::kTrue);
  EXPECT_THAT(report.Find("Stalled")->message, ::testing::HasSubstr("it failed"));
  cluster.StopFaults();
  EXPECT_TRUE(Until(cluster, executor, report, 1));
  EXPECT_EQ(report.Find("Stalled")->status, ConditionStatus::kFalse);
}

// However long its start takes: it would never be done otherwise.
TEST(Node, ARouterThatWasJustStartedMayBeSilentForAWhile) {
  FakeCluster cluster(120, 1);
  ManualExecutor executor;
  FakePorts ports(cluster, executor);
  NullLogger log;
  Report report;
  Node node(executor, executor, Random(1), log, ports, ports, {},
            [&](const Report& r) { report = r; });
  const auto run = [&](std::chrono::seconds time) {
    for (int i = 0; i < 10 * time.count(); ++i) {
      cluster.Tick();
      executor.RunUntil(executor.Now() + std::chrono::milliseconds(100));
    }
  };
  CollectionSpec spec = Spec(1);
  node.SetSpec(spec);
  ASSERT_TRUE(Until(cluster, executor, report, 1));
  ports.restarts.clear();
  ports.mute_routers = true;
  run(std::chrono::seconds(14));
  EXPECT_THAT(ports.restarts, IsEmpty());
  run(std::chrono::seconds(14));
  EXPECT_EQ(ports.restarts["orders-router-0"], 1);
  EXPECT_EQ(ports.restarts["orders-router-1"], 0) << "one at a time";
  run(std::chrono::seconds(10));
  EXPECT_EQ(ports.restarts["orders-router-1"], 1);

  // Restarts that do not help follow after 30, 60 and 120 s.
  run(std::chrono::seconds(240));
  EXPECT_EQ(ports.restarts["orders-router-0"] + ports.restarts["orders-router-1"], 5);
}

// Nobody is told of it; and the rebalancer stays where it is until its shard was asked for a while.
TEST(Node, OneAnswerThatIsMissingAfterALongRestIsNoNews) {
  FakeCluster cluster(120, 1);
  ManualExecutor executor;
  FakePorts ports(cluster, executor);
  NullLogger log;
  Report report;
  NodeOptions options;
  options.at_rest = std::chrono::seconds(20);
  std::size_t turns = 0;
  Node node(executor, executor, Random(1), log, ports, ports, options, [&](const Report& r) {
    turns += r.conditions != report.conditions;
    report = r;
  });
  node.SetSpec(Spec(2));
  ASSERT_TRUE(Until(cluster, executor, report, 2));
  executor.RunUntil(executor.Now() + std::chrono::minutes(1));
  const std::uint64_t before = report.settings_version;
  const auto available = [&] { return report.Find("Available")->status == ConditionStatus::kTrue; };
  ASSERT_TRUE(available());
  turns = 0;
  ports.mute_shard = "shard-0";
  while (ports.refused == 0) executor.RunUntil(executor.Now() + std::chrono::milliseconds(1));
  ports.mute_shard.clear();
  executor.RunUntil(executor.Now() + std::chrono::minutes(1));
  EXPECT_EQ(turns, 0u);

  ports.mute_shard = "shard-0";
  while (available()) executor.RunUntil(executor.Now() + std::chrono::milliseconds(10));
  ports.mute_shard.clear();
  executor.RunUntil(executor.Now() + std::chrono::minutes(1));
  EXPECT_TRUE(available());
  EXPECT_EQ(report.settings_version, before);
}

TEST(Node, PollsLessOftenWhileManyOtherCollectionsWait) {
  FakeCluster cluster(120, 1);
  ManualExecutor executor;
  FakePorts ports(cluster, executor);
  NullLogger log;
  Report report;
  RoundCounters counters;
  const auto rounds_in = [&](Duration time) {
    const std::uint64_t before = counters.ok + counters.failed;
    executor.RunUntil(executor.Now() + time);
    return counters.ok + counters.failed - before;
  };
  {
    Node node(executor, executor, Random(1), log, ports, ports,
              {.at_rest = std::chrono::seconds(20), .counters = &counters},
              [&](const Report& r) { report = r; });
    node.SetSpec(Spec(2));
    ASSERT_TRUE(Until(cluster, executor, report, 2));
    rounds_in(std::chrono::minutes(1));
    EXPECT_EQ(counters.polling, 0);

    ports.mute_shard = "shard-0";
    EXPECT_GT(rounds_in(std::chrono::minutes(1)), 100u);
    counters.polling += 999;
    EXPECT_LE(rounds_in(std::chrono::minutes(1)), 7u);
    node.Wake();
    EXPECT_GE(rounds_in(std::chrono::milliseconds(100)), 1u);
  }
  EXPECT_EQ(counters.polling, 999);
}

TEST(Node, AnIdleCollectionIsPolledLessOftenTheMoreStoragesItHas) {
  FakeCluster cluster(120, 1);
  ManualExecutor executor;
  FakePorts ports(cluster, executor);
  NullLogger log;
  Report report;
  int rounds = 0;
  Node node(executor, executor, Random(1), log, ports, ports,
            {.at_rest_per_storage = std::chrono::milliseconds(100)}, [&](const Report& r) {
              report = r;
              ++rounds;
            });
  const auto idle_rounds_per_minute = [&](std::uint32_t shards) {
    node.SetSpec(Spec(shards));
    EXPECT_TRUE(Until(cluster, executor, report, shards));
    executor.RunUntil(executor.Now() + std::chrono::minutes(1));
    rounds = 0;
    executor.RunUntil(executor.Now() + std::chrono::minutes(1));
    return rounds;
  };
  EXPECT_GE(idle_rounds_per_minute(2), 59);
  EXPECT_NEAR(idle_rounds_per_minute(10), 23, 4);  // 30 storages, every 2.25 to 3 s.
}

// A collection of 12 storages that is ready, with windows that are much smaller.
class NarrowNode : public ::testing::Test {
 protected:
  void SetUp() override {
    node_.SetSpec(Spec(4));
    ASSERT_TRUE(Until(cluster_, executor_, report_, 4));
    ports_.carried.clear();
  }

  void RunOneRound() {
    const std::size_t before = rounds_;
    node_.Wake();
    for (int i = 0; i < 1000 && rounds_ == before; ++i)
      executor_.RunUntil(executor_.Now() + std::chrono::milliseconds(1));
    ASSERT_EQ(rounds_, before + 1);
  }
  // Returns the key of the action that records the lost topology again.
  std::string LoseNewestRecord() {
    ports_.records_up_to = cluster_.topology().version() - 1;
    return Key(CreateTopology{cluster_.topology()});
  }

  FakeCluster cluster_{120, 1};
  ManualExecutor executor_;
  FakePorts ports_{cluster_, executor_};
  NullLogger log_;
  Report report_;
  std::size_t rounds_ = 0;
  Node node_{executor_,
             executor_,
             Random(1),
             log_,
             ports_,
             ports_,
             {.observations = {.calls = 3}, .declarations = {.calls = 2}},
             [this](const Report& report) {
               report_ = report;
               ++rounds_;
             }};
};

TEST_F(NarrowNode, KeepsCallsWithinItsWindows) {
  EXPECT_EQ(ports_.most_reads, 3u);
  EXPECT_EQ(ports_.most_writes, 2u);
  EXPECT_THAT(ports_.fetched_from, IsEmpty());
  EXPECT_THAT(cluster_.violations(), IsEmpty());
}

TEST_F(NarrowNode, FetchesAnUnrecordedTopologyFromOneStorage) {
  const std::string record = LoseNewestRecord();
  RunOneRound();
  EXPECT_EQ(ports_.fetched_from.size(), 1u);
  EXPECT_THAT(ports_.carried, ::testing::ElementsAre(Pair(record, 1)));
}

TEST_F(NarrowNode, FetchesTheTopologyWhenNoneIsRecorded) {
  ports_.records_up_to = 0;
  RunOneRound();
  EXPECT_EQ(ports_.fetched_from.size(), 1u);
  v1::Topology next;
  next.set_version(cluster_.topology().version());
  EXPECT_THAT(ports_.carried, ::testing::Contains(Pair(Key(CreateTopology{next}), 1)));
  EXPECT_EQ(cluster_.topology().shards_size(), 4);
  EXPECT_TRUE(cluster_.topology().complete());
}

TEST_F(NarrowNode, AsksAnotherStorageWhenAFetchFails) {
  const std::string record = LoseNewestRecord();
  ports_.failing_fetches = 2;
  RunOneRound();
  EXPECT_EQ(std::set(ports_.fetched_from.begin(), ports_.fetched_from.end()).size(), 3u);
  EXPECT_THAT(ports_.carried, ::testing::ElementsAre(Pair(record, 1)));
}

TEST_F(NarrowNode, ChangesNothingUntilAnUnrecordedTopologyIsFetched) {
  const std::string record = LoseNewestRecord();
  ports_.failing_fetches = 3;
  RunOneRound();
  EXPECT_THAT(ports_.carried, IsEmpty());
  EXPECT_THAT(report_.Find("Stalled")->message,
              ::testing::ContainsRegex("is not on record, and .* did not return it: .*too slow"));
  RunOneRound();
  EXPECT_THAT(ports_.carried, ::testing::ElementsAre(Pair(record, 1)));
}

TEST(Node, RoundsOfManyShardsKeepTheirDistance) {
  FakeCluster cluster(120, 1);
  ManualExecutor executor;
  FakePorts ports(cluster, executor);
  NullLogger log;
  std::size_t rounds = 0;
  Node node(executor, executor, Random(1), log, ports, ports, {}, [&](const Report&) { ++rounds; });
  CollectionSpec spec = Spec(100);
  spec.paused = true;
  node.SetSpec(spec);
  for (int millis = 0; millis < 950; ++millis) {
    node.Wake();
    executor.RunUntil(executor.Now() + std::chrono::milliseconds(1));
  }
  EXPECT_EQ(rounds, 10u);
}

TEST(Node, MayEndAtAnyMoment) {
  FakeCluster cluster(120, 1);
  ManualExecutor executor;
  FakePorts ports(cluster, executor);
  NullLogger log;
  std::size_t reports = 0;
  for (int i = 0; i < 300; ++i) {
    Node node(executor, executor, Random(1), log, ports, ports, {},
              [&](const Report&) { ++reports; });
    node.SetSpec(Spec(2));
    cluster.Tick();
    executor.RunUntil(executor.Now() + std::chrono::microseconds(500 * (i % 7)));
  }
  EXPECT_GT(reports, 100u);
  EXPECT_THAT(cluster.violations(), IsEmpty());
}

}  // namespace
}  // namespace etalon::controller
