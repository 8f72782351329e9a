#include "storage/node/resharding.h"

#include <gtest/gtest.h>

#include <optional>
#include <utility>
#include <vector>

#include "engine/bucket/testing/shard.h"
#include "env/sim/world.h"
#include "proto/wire.h"
#include "storage/node/testing/call_world.h"

namespace etalon::storage::testing {
namespace {

// Shard A, which owns all buckets. The test plays its log and shard B.
class ReshardingTest : public ::testing::Test,
                       public Resharding::Owner,
                       public transfer::RefCounter {
 protected:
  ReshardingTest() {
    v1::Topology topology = bucket::testing::TestTopology();
    topology.mutable_shards(1)->add_replicas()->set_name("b-0");
    topology.mutable_shards(1)->add_replicas()->set_name("b-1");
    shard_.term = shard_.sm->applied_term();
    shard_.observer.on_opened = [this](const auto& outgoing) { resharding_.OnOpened(outgoing); };
    replica_.not_leader =
        Unavailable(Reason::kNonMaster, "not the leader", {.leader = "a-2", .term = Term(8)});
    SetLeader(true);
    // The comparison's first questions were dropped, because no replica was known.
    peers_.SetTopology(topology, &env_.net);
  }

  void SetLeader(bool leader) {
    replica_.leader = replica_.barriers_open = leader;
    resharding_.OnRole({leader, shard_.term, transfer::DigestOfShards(shard_.sm->topology())});
  }
  template <class Message>
  static Message FromB() {
    Message message;
    message.set_from_shard(bucket::testing::kB.value());
    message.set_from_term(1);
    message.set_to_shard(bucket::testing::kA.value());
    return message;
  }
  void MoveToB(std::uint32_t level = 0) {
    v1::SendRequest request;
    request.set_bucket(1);
    request.set_level(level);
    request.set_target(bucket::testing::kB.value());
    resharding_.StartMove(request, [this](Result<TransferId> result) {
      EXPECT_FALSE(moved_) << "a move is answered once";
      moved_ = std::move(result);
    });
  }
  void GrantReservation() {
    ASSERT_FALSE(sent_.empty());
    auto reply = FromB<v1::TransferMessage>();
    reply.mutable_reserve_reply()->set_number(sent_.back().second.transfer().reserve().number());
    resharding_.OnTransfer("b-1", reply);
  }

  void CloseRw(std::uint8_t, const std::vector<std::uint32_t>&) override {}
  bool Drained(std::uint8_t, const std::vector<std::uint32_t>&) const override { return true; }
  void OpenRw(std::uint8_t, const std::vector<std::uint32_t>&) override {}
  void Send(const NodeName& to, Lane, v1::NodeMessage message) override {
    sent_.emplace_back(to, std::move(message));
  }
  void OnTermSeen(Term) override {}
  void StartHold(std::uint32_t) override {}
  void EndHold(std::uint32_t) override {}

  sim::SimWorld world_{1};
  Env env_ = world_.AddNode("n");
  CallWorld replica_;
  bucket::testing::Shard& shard_ = replica_.shard;
  Peers peers_;
  Stats stats_;
  std::vector<std::pair<NodeName, v1::NodeMessage>> sent_;
  std::optional<Result<TransferId>> moved_;
  Resharding resharding_{{env_.clock, env_.core, *shard_.sm, shard_.store, env_.disk.readers()},
                         replica_.parts(),
                         *this,
                         *this,
                         peers_,
                         stats_,
                         env_.random,
                         {}};
};

TEST_F(ReshardingTest, AFollowerRedirectsRequestsButNotRedirections) {
  SetLeader(false);
  auto question = FromB<v1::TransferMessage>();
  question.mutable_question();
  resharding_.OnTransfer("b-0", question);
  auto query = FromB<v1::BalanceMessage>();
  query.mutable_query();
  resharding_.OnBalance("b-0", query);
  question.mutable_not_leader();
  resharding_.OnTransfer("b-0", question);
  query.mutable_not_leader();
  resharding_.OnBalance("b-0", query);
  ASSERT_EQ(sent_.size(), 2u);
  EXPECT_EQ(sent_[0].second.transfer().not_leader().leader(), "a-2");
  EXPECT_EQ(sent_[0].second.transfer().to_shard(), bucket::testing::kB.value());
  EXPECT_EQ(sent_[1].second.balance().not_leader().term(), 8u);
  EXPECT_EQ(sent_[1].second.balance().from_shard(), bucket::testing::kA.value());
}

TEST_F(ReshardingTest, IgnoresMessagesForAnotherShard) {
  auto question = FromB<v1::TransferMessage>();
  question.mutable_question()->add_buckets(1);
  question.set_to_shard(bucket::testing::kC.value());
  resharding_.OnTransfer("b-0", question);
  EXPECT_TRUE(sent_.empty());
}

TEST_F(ReshardingTest, IgnoresARemovedShard) {
  v1::Control control;
  v1::Topology& topology = *control.mutable_topology() = shard_.sm->topology();
  topology.set_version(topology.version() + 1);
  topology.mutable_shards()->DeleteSubrange(1, 1);
  topology.add_removed_shards(bucket::testing::kB.value());
  ASSERT_TRUE(shard_.Do(control).ok());
  auto question = FromB<v1::TransferMessage>();
  question.mutable_question()->add_buckets(1);
  resharding_.OnTransfer("b-0", question);
  EXPECT_TRUE(sent_.empty());
}

TEST_F(ReshardingTest, AManualMoveIsAnsweredWhenOpenIsAppliedAndFollowsTheTargetsLeader) {
  MoveToB();
  GrantReservation();
  EXPECT_EQ(sent_.front().first, "b-0");
  ASSERT_FALSE(replica_.controls.empty());
  auto [appended, on_applied] = std::move(replica_.controls.back());
  ASSERT_TRUE(appended.has_open());
  EXPECT_FALSE(moved_);
  on_applied(shard_.Do(appended));
  resharding_.OnApplied();
  ASSERT_TRUE(moved_ && moved_->ok());
  EXPECT_EQ(shard_.sm->outgoing().count(**moved_), 1u);
  EXPECT_EQ(sent_.back().first, "b-1");
  EXPECT_EQ(resharding_.Transfers().size(), 1u);
  EXPECT_FALSE(resharding_.NeedsDecision(**moved_));
}

TEST_F(ReshardingTest, AManualMoveFailsIfTheLogRejectsIt) {
  replica_.propose = ResourceExhausted("full", Reason::kDiskFull);
  MoveToB();
  GrantReservation();
  ASSERT_TRUE(moved_);
  EXPECT_EQ(moved_->status().reason(), Reason::kDiskFull);
}

TEST_F(ReshardingTest, AManualMoveFailsWithALeaderHintWhenLeadershipIsLost) {
  MoveToB();
  SetLeader(false);
  ASSERT_TRUE(moved_);
  EXPECT_EQ(moved_->status().hint().leader, "a-2");
}

TEST_F(ReshardingTest, AManualMoveAtAnotherLevelIsRejected) {
  MoveToB(1);
  ASSERT_TRUE(moved_);
  EXPECT_EQ(moved_->status().code(), Code::kInvalidArgument);
  EXPECT_TRUE(sent_.empty());
}

TEST_F(ReshardingTest, OnlyTheLastChunkMayUseTheDiskReserve) {
  replica_.writes = ResourceExhausted("full", Reason::kDiskFull);
  auto message = FromB<v1::TransferMessage>();
  v1::Chunk& chunk = *message.mutable_chunk()->mutable_chunk();
  *chunk.mutable_id() = ToProto(TransferId{bucket::testing::kB, Term(1), LogIndex(5)});
  resharding_.OnTransfer("b-0", message);
  EXPECT_TRUE(sent_.empty());
  chunk.set_last(true);
  resharding_.OnTransfer("b-0", message);
  EXPECT_EQ(sent_.size(), 1U) << "the target responds that it has no such transfer";
}

}  // namespace
}  // namespace etalon::storage::testing
