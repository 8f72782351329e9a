// What the operator does if damage meets a change of the spec, or cannot be repaired.
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "engine/store/keys.h"
#include "engine/store/testing/damaged_store.h"
#include "sim/operator/testing.h"

namespace etalon::sim {
namespace {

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
  ASSERT_TRUE(Says("Stalled", "--salvage shard-0", std::chrono::minutes(2)));
  Set("/storage/image", "next");
  Set("/replicasPerShard", 1);
  kube.KillOperator();
  kube.StartOperator();
  world.RunFor(std::chrono::minutes(1));
  EXPECT_TRUE(Says("Stalled", "--salvage shard-0"));
  EXPECT_THAT(kube.Condition("orders", "Damaged"), ::testing::StartsWith("True"));
  EXPECT_THAT(kube.Written(), ::testing::HasSubstr("Damaged is True"));
  EXPECT_EQ(Volumes(), volumes);
  EXPECT_EQ(PodUids(), pods);
}

}  // namespace
}  // namespace etalon::sim
