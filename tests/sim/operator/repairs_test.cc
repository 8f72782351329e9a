// What the operator does with damaged and cramped volumes. The scenario `damage` has the rest.
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "engine/store/keys.h"
#include "engine/store/testing/damaged_store.h"
#include "sim/operator/testing.h"
#include "sim/workloads/answers.h"
#include "sim/workloads/questions.h"

namespace etalon::sim {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

class DamagedShardTest : public OperatorTest {
 protected:
  DamagedShardTest()
      : OperatorTest({.kubelets = {},
                      .wrap_stores = [this](const NodeName& pod, KubeWorldOptions::Stores stores) {
                        if (!blocks_[pod]) blocks_[pod] = std::make_shared<store::BadBlocks>();
                        return std::make_unique<store::DamagedStoreFactory>(
                            std::move(stores), world.disk(pod), blocks_[pod]);
                      }}) {}

  static std::string Pod(int replica) { return "orders-shard-0-" + std::to_string(replica); }
  void Damage(int replica, std::uint32_t bucket) {
    store::BadBlocks& blocks = *blocks_.at(Pod(replica));
    blocks.Add(blocks.current(), store::BucketRange(BucketId{0, bucket}, kBuckets));
  }
  bool HasBadBlocks(int replica) const {
    const store::BadBlocks& blocks = *blocks_.at(Pod(replica));
    return !blocks.Of(blocks.current()).empty();
  }
  void Verify(int replica) {
    v1::AdminRequest request;
    request.mutable_verify();
    collection.Admin(Pod(replica), request, [](const v1::AdminResponse&) {});
  }

 private:
  std::map<NodeName, std::shared_ptr<store::BadBlocks>> blocks_;
};

TEST_F(DamagedShardTest, DamageThatNobodyHasReadIsRepairedBeforeTheOtherReplicasGo) {
  ASSERT_TRUE(Start(Spec(1, 3)));
  Damage(0, 1);
  Set("/replicasPerShard", 1);
  ASSERT_TRUE(BecomesReady());
  EXPECT_FALSE(HasBadBlocks(0));
}

TEST_F(DamagedShardTest, IfNoReplicaHasABlockAllVolumesAndPodsStay) {
  ASSERT_TRUE(Start(Spec(1, 3)));
  const auto volumes = Volumes();
  const auto pods = PodUids();
  for (const int replica : {0, 1, 2}) Damage(replica, 1);
  Verify(1);
  ASSERT_TRUE(Says("Stalled", "--salvage shard-0", minutes(2)));
  Set("/storage/image", "next");
  Set("/replicasPerShard", 1);
  kube.KillOperator();
  kube.StartOperator();
  world.RunFor(minutes(1));
  EXPECT_TRUE(Says("Stalled", "--salvage shard-0"));
  EXPECT_THAT(kube.Condition("orders", "Damaged"), ::testing::StartsWith("True"));
  EXPECT_THAT(kube.Written(), ::testing::HasSubstr("Damaged is True"));
  EXPECT_EQ(Volumes(), volumes);
  EXPECT_EQ(PodUids(), pods);
}

class CrampedVolumeTest : public OperatorTest {
 protected:
  CrampedVolumeTest() : OperatorTest(WithShortLog()) {}

  static KubeWorldOptions WithShortLog() {
    KubeWorldOptions options;
    options.node.checkpoint_every = seconds(5);
    options.node.raft.log_bytes = 4U << 10U;
    return options;
  }
  // Sets each of the first `records` records to a value of that size.
  void PutRecords(int records, std::size_t bytes) {
    for (int i = 0; i < records; ++i) {
      v1::PutArgs put;
      put.set_space("rows");
      put.set_key("k");
      put.set_value(std::string(bytes, 'v'));
      const auto status = std::make_shared<std::optional<Status>>();
      collection.Call(CallOf(std::to_string(i), "put", put.SerializeAsString(), seconds(10)),
                      [status](const v1::ClientResponse& r) { *status = StatusOf(r); });
      ASSERT_TRUE(world.RunUntil([&] { return status->has_value(); }, seconds(20)));
      ASSERT_TRUE((*status)->ok()) << (*status)->ToString();
    }
  }
};

TEST_F(CrampedVolumeTest, AFollowerWithoutSpaceForASnapshotGetsAnEmptyVolume) {
  ASSERT_TRUE(Start(Spec(1, 3)));
  PutRecords(40, 100'000);
  world.RunFor(seconds(15));  // Every replica checkpoints.
  const std::string follower =
      collection.LeaderOf(0) == "orders-shard-0-2" ? "orders-shard-0-1" : "orders-shard-0-2";
  world.net().Isolate(follower);
  PutRecords(40, 30'000);
  world.RunFor(seconds(15));
  SimDisk& disk = world.disk(follower);
  disk.SetCapacity(SimDisk::kAmple - *disk.FreeBytes() + 2'200'000);
  std::map<std::string, std::string> before = Volumes();
  world.net().HealAll();
  ASSERT_TRUE(Says("Ready", follower + " has no space for a snapshot", minutes(1)));
  EXPECT_THAT(kube.Condition("orders", "Stalled"), ::testing::StartsWith("False"));
  ASSERT_TRUE(BecomesReady());
  for (const auto& [claim, uid] : Volumes())
    EXPECT_EQ(uid != before[claim], claim.ends_with(follower));
}

}  // namespace
}  // namespace etalon::sim
