// A shard whose data is not in the cache, on disks that take longer for a read than an election
// timeout.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "engine/store/testing/cold_store.h"
#include "proto/wire.h"
#include "sim/cluster/cluster.h"

namespace etalon::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class ColdShard : public ::testing::Test {
 protected:
  static constexpr int kKeys = 20;

  ColdShard()
      : cluster_(world_, {.shards = 1,
                          .shards_with_buckets = 1,
                          .stores = [this](const NodeName& name, Disk& disk) {
                            caches_[name] = std::make_shared<store::SimCache>(
                                1 << 16, [this, name] { return world_.disk(name).in_read_job(); });
                            return std::make_unique<store::ColdStoreFactory>(
                                std::make_unique<store::MemoryStoreFactory>(disk), caches_[name]);
                          }}) {}

  void SetUp() override {
    ASSERT_TRUE(cluster_.Form(seconds(30)));
    for (int i = 0; i < kKeys; ++i) Send("put", i);
    AwaitCalls();
    leader_ = cluster_.LeaderOf(0).value_or("");
    ASSERT_TRUE(world_.RunUntil([this] { return AllApplied(); }, seconds(5)));
    term_ = Info().term();
    for (const auto& [name, cache] : caches_) {
      cache->Clear();
      world_.disk(name).SetReadLatency(milliseconds(1100), milliseconds(1200));
    }
  }
  void TearDown() override {
    EXPECT_EQ(cluster_.LeaderOf(0), leader_);
    EXPECT_EQ(Info().term(), term_);
    for (const auto& [name, cache] : caches_) EXPECT_EQ(cache->loop_reads(), 0U) << name;
  }

  void Send(const std::string& function, int key, v1::Mode mode = v1::MODE_RW) {
    v1::PutArgs args;  // A get and a scan read the same two fields.
    args.set_space("rows");
    args.set_key(std::to_string(key));
    v1::ClientRequest request;
    request.mutable_call()->mutable_target()->set_string_key(args.key());
    request.mutable_call()->set_function(function);
    request.mutable_call()->set_mode(mode);
    request.mutable_call()->set_args(args.SerializeAsString());
    ++open_[function];
    cluster_.Client(
        cluster_.routers().front(), request, [this, function](const v1::ClientResponse& response) {
          EXPECT_TRUE(response.has_call());
          EXPECT_EQ(response.call().status().message(), "");
          if (v1::GetResult result; function == "get") {
            EXPECT_TRUE(result.ParseFromString(response.call().result()) && result.found());
          }
          if (--open_[function] == 0) open_.erase(function);
        });
  }
  void AwaitCalls() {
    ASSERT_TRUE(world_.RunUntil([this] { return open_.empty(); }, seconds(20)));
  }
  bool AllApplied() {
    const LogIndex last = cluster_.storage(leader_)->shard()->state().applied_index();
    for (const storage::Node* node : cluster_.NodesOf(0)) {
      if (node->shard()->state().applied_index() != last) return false;
    }
    return true;
  }
  v1::AdminResponse Ask(const NodeName& name, const v1::AdminRequest& request) {
    return cluster_.AskReplica(name, request, seconds(5)).value_or(v1::AdminResponse());
  }
  v1::InfoResponse Info() { return InfoOf(leader_); }
  v1::InfoResponse InfoOf(const NodeName& name) {
    v1::AdminRequest request;
    request.mutable_info();
    return Ask(name, request).info();
  }
  v1::AdminResponse Checksum(const NodeName& name, std::uint64_t marker, std::uint64_t index) {
    v1::AdminRequest request;
    request.mutable_checksum()->set_marker(marker);
    request.mutable_checksum()->set_log_marker(index == 0);
    request.mutable_checksum()->set_at_least_index(index);
    return Ask(name, request);
  }

  SimWorld world_{7};
  std::map<NodeName, std::shared_ptr<store::SimCache>> caches_;
  Cluster cluster_;
  std::map<std::string, int> open_;  // Unanswered calls by function.
  NodeName leader_;
  std::uint64_t term_ = 0;
};

TEST_F(ColdShard, APutOvertakesSlowGetsAndScans) {
  for (int i = 0; i < kKeys; ++i) Send(i % 2 == 0 ? "get" : "scan", i);
  ASSERT_TRUE(world_.RunUntil([this] { return caches_[leader_]->pool_reads() > 0; }, seconds(5)));
  Send("put", kKeys);
  ASSERT_TRUE(world_.RunUntil([this] { return !open_.contains("put"); }, seconds(5)));
  EXPECT_EQ(open_["get"] + open_["scan"], kKeys);
  AwaitCalls();
  EXPECT_GE(Info().counters().at("cold_reads"), std::uint64_t{kKeys});
}

TEST_F(ColdShard, EveryReplicaPrefetchesTheRecordsOfConditions) {
  for (int i = 0; i < kKeys; ++i) Send("update", i);
  AwaitCalls();
  ASSERT_TRUE(world_.RunUntil([this] { return AllApplied(); }, seconds(10)));
  for (const auto& [name, cache] : caches_) {
    EXPECT_EQ(cache->pool_reads(), std::uint64_t{kKeys}) << name;
  }
  world_.RunFor(seconds(1));
  const v1::InfoResponse info = Info();
  ASSERT_EQ(info.progress_size(), 3);
  for (const v1::MemberProgress& member : info.progress()) {
    EXPECT_EQ(member.applied_index(), info.applied_index()) << member.name();
  }
}

TEST_F(ColdShard, ARestartedReplicaServesNoReadsFromBeforeItsLog) {
  Send("insert", kKeys);  // Its condition makes the replay wait for the disk.
  AwaitCalls();
  Send("put", 0);  // The commit index reaches the disk with the next entry.
  AwaitCalls();
  ASSERT_TRUE(world_.RunUntil([this] { return AllApplied(); }, seconds(10)));
  const std::vector<NodeName>& names = cluster_.StoragesOf(0);
  const NodeName follower = names[names[0] == leader_ ? 1 : 0];
  cluster_.Crash(follower, CrashKind::kProcess);
  caches_[follower]->Clear();
  cluster_.Restart(follower);
  ASSERT_FALSE(AllApplied());
  for (int i = 0; i < 100; ++i) {
    Send("get", kKeys, v1::MODE_BRE);
    world_.RunFor(milliseconds(30));
  }
  AwaitCalls();
  EXPECT_GT(InfoOf(follower).counters().at("reads_during_replay"), 0U);
  caches_.erase(follower);  // A start reads the state on the loop.
}

TEST_F(ColdShard, ReplicasAgreeAtAMarkerWhileWritesContinue) {
  const v1::ChecksumResponse started = Checksum(leader_, 5, 0).checksum();
  ASSERT_TRUE(started.pending());
  std::set<std::uint64_t> sums;
  for (const NodeName& name : cluster_.StoragesOf(0)) {
    v1::ChecksumResponse sum = started;
    for (int poll = 0; sum.pending() && poll < 100; ++poll) {
      Send("put", kKeys + poll);
      world_.RunFor(milliseconds(100));
      sum = Checksum(name, 5, started.applied_index()).checksum();
    }
    EXPECT_EQ(sum.applied_index(), started.applied_index()) << name;
    EXPECT_EQ(sum.records(), std::uint64_t{kKeys}) << name;
    sums.insert(sum.checksum());
  }
  EXPECT_EQ(sums.size(), 1U);
  AwaitCalls();
}

TEST_F(ColdShard, AMarkerThatAReplicaPassedWithoutARunIsNotFound) {
  const std::uint64_t applied = Info().applied_index();
  EXPECT_EQ(FromProto(Checksum(leader_, 6, applied).status()).code(), Code::kNotFound);
  EXPECT_TRUE(Checksum(leader_, 6, applied + 1).checksum().pending());
}

TEST_F(ColdShard, InfoShowsAStalledLoop) {
  const double before = Info().loop_lag_seconds().sum();
  world_.Pause(leader_, milliseconds(300));
  world_.RunFor(milliseconds(400));
  EXPECT_GT(Info().loop_lag_seconds().sum(), before + 0.15);
}

}  // namespace
}  // namespace etalon::sim
