// A replica heals damage in the applied part of its log, and refuses to start with any other.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "sim/checkers/invariants.h"
#include "sim/cluster/catch_up_fixture.h"

namespace etalon::sim {
namespace {

class DamagedLog : public CatchUpFixture {
 protected:
  void SetUp() override {
    options_.node.log_cache_bytes = 0;
    options_.node.raft.keep_log_for = 5 * kPatience;
    options_.node.checkpoint_every = 10 * kPatience;
    Form();
  }

  void WriteMarkedEntry() {
    ASSERT_TRUE(Put("before", 10).ok());
    ASSERT_TRUE(Put("the marked entry", 10).ok());
    for (int i = 0; i < 5; ++i) ASSERT_TRUE(Put("after", 10).ok());
  }
  void Checkpoint(const NodeName& name) {
    ASSERT_TRUE(CatchesUp(name));
    v1::AdminRequest request;
    request.mutable_checkpoint();
    ASSERT_TRUE(cluster_->AskReplica(name, request, kPatience).value().has_done());
  }
  // Returns the segment's path.
  std::string DamageMarkedEntry(const NodeName& name) {
    for (const std::string& path : world_.disk(name).Files()) {
      const std::size_t at = ReadWhole(world_.disk(name), path)->find("the marked entry");
      if (!path.starts_with("log/") || at == std::string::npos) continue;
      world_.disk(name).FlipBit(path, at, 0);
      return path;
    }
    ADD_FAILURE() << name << " does not have the entry";
    return "";
  }
  void ExpectHealed(const NodeName& name, const std::string& segment) {
    EXPECT_TRUE(world_.RunUntil([&] { return CountFiles(name, segment) == 0; }, kPatience));
    ASSERT_TRUE(Put("later", 10).ok());
    cluster_->Crash(name);
    cluster_->Restart(name);
    world_.RunFor(std::chrono::seconds(5));
    ASSERT_TRUE(cluster_->fatal().empty()) << cluster_->fatal()[0];
    EXPECT_TRUE(ShardOf(name).log().recovered().damage.ok());
    std::string why;
    EXPECT_TRUE(ReplicasEqual(*cluster_, &why)) << why;
  }
};

TEST_F(DamagedLog, AFollowerThatNeedsAnUnreadableEntryGetsASnapshot) {
  const NodeName away = Follower();
  cluster_->Crash(away);
  WriteMarkedEntry();
  WriteLog(10 * options_.node.log_segment_bytes);  // The entry leaves the leader's memory.
  const NodeName leader = Leader();
  const std::string segment = DamageMarkedEntry(leader);
  cluster_->Restart(away);
  ASSERT_TRUE(CatchesUp(away));
  EXPECT_GT(CountFiles(away, "g-files."), 0U);
  EXPECT_EQ(Leader(), leader);
  ExpectHealed(leader, segment);
}

TEST_F(DamagedLog, DamageThatAVerificationFindsIsTrimmed) {
  WriteMarkedEntry();
  const NodeName follower = Follower();
  ASSERT_TRUE(CatchesUp(follower));
  const std::string segment = DamageMarkedEntry(follower);
  log::SegmentedLog& log = ShardOf(follower).log();
  std::string cursor;
  for (bool damaged = false; !damaged;) {
    bool done = false;
    log.Verify(cursor, 1U << 20U, [&](const Result<log::SegmentedLog::VerifiedPart>& part) {
      done = true;
      damaged = !part.value().damage.ok();
      cursor = part->cursor;
    });
    ASSERT_TRUE(world_.RunUntil([&] { return done; }, kPatience));
    ASSERT_TRUE(damaged || !cursor.empty());
  }
  ExpectHealed(follower, segment);
}

TEST_F(DamagedLog, AllReplicasStartAlthoughACheckpointedEntryIsDamaged) {
  WriteMarkedEntry();
  for (const NodeName& name : cluster_->storages()) Checkpoint(name);
  ASSERT_TRUE(Put("only in the log", 10).ok());
  std::string segment;
  for (const NodeName& name : cluster_->storages()) {
    segment = DamageMarkedEntry(name);
    cluster_->Crash(name);
  }
  for (const NodeName& name : cluster_->storages()) cluster_->Restart(name);
  ExpectHealed(cluster_->storages().back(), segment);
  EXPECT_EQ(cluster_->LeaderState(0)->Checksum()->records(), 5U);
}

TEST_F(DamagedLog, AReplicaDoesNotStartWithoutAnEntryThatOnlyItsLogHad) {
  const NodeName follower = Follower();
  Checkpoint(follower);
  WriteMarkedEntry();
  ASSERT_TRUE(CatchesUp(follower));
  const std::string segment = DamageMarkedEntry(follower);
  Status ended;
  cluster_->OnFatal([&](const NodeName&, const Status& status) {
    ended = status;
    return true;
  });
  cluster_->Crash(follower);
  cluster_->Restart(follower);
  ASSERT_TRUE(world_.RunUntil([&] { return !ended.ok(); }, kPatience));
  EXPECT_EQ(ended.reason(), Reason::kCorrupt);
  EXPECT_NE(ended.message().find(segment), std::string::npos) << ended.ToString();
  EXPECT_EQ(CountFiles(follower, segment), 1U);
  cluster_->OnFatal(nullptr);
}

}  // namespace
}  // namespace etalon::sim
