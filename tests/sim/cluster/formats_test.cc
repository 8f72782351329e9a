// Raising the data format of running shards.
#include <gtest/gtest.h>

#include <string>

#include "proto/format.h"
#include "proto/wire.h"
#include "sim/cluster/cluster.h"

namespace etalon::sim {
namespace {

class RaiseFormatTest : public ::testing::Test {
 protected:
  static constexpr Duration kLimit = std::chrono::seconds(30);

  static ClusterOptions OldPrograms() {
    ClusterOptions options{.shards = 2, .shards_with_buckets = 2, .format = kFirstFormat};
    options.node.max_format = kFirstFormat;
    return options;
  }
  void SetUp() override { ASSERT_TRUE(cluster_.Form(kLimit)); }

  Status Ask(int shard, const v1::AdminRequest& request) {
    world_.RunFor(std::chrono::seconds(5));  // Leaders are elected and hear from their members.
    const auto leader = cluster_.LeaderOf(shard);
    const auto answer = leader ? cluster_.AskReplica(*leader, request, kLimit) : std::nullopt;
    return answer ? FromProto(answer->status()) : Internal("no response");
  }
  Status Raise(int shard) {
    v1::AdminRequest request;
    request.mutable_raise_format()->set_format(kMaxFormat);
    return Ask(shard, request);
  }
  Status SendBucket(std::uint32_t bucket, int source, int target) {
    v1::AdminRequest request;
    request.mutable_send()->set_bucket(bucket);
    request.mutable_send()->set_target(Cluster::Uid(target).value());
    return Ask(source, request);
  }
  void UpgradeAll() {
    for (const NodeName& name : cluster_.storages()) cluster_.Upgrade(name);
  }

  SimWorld world_{1};
  Cluster cluster_{world_, OldPrograms()};
};

TEST_F(RaiseFormatTest, EveryMemberMustBeUpgradedAndReachable) {
  cluster_.Upgrade("shard-0-0");
  cluster_.Upgrade("shard-0-1");
  EXPECT_EQ(Raise(0).reason(), Reason::kFormatTooOld);
  cluster_.Upgrade("shard-0-2");
  world_.RunFor(std::chrono::seconds(5));
  cluster_.Crash("shard-0-2");
  EXPECT_EQ(Raise(0).reason(), Reason::kUnreachableReplicaset);
  cluster_.Restart("shard-0-2");
  EXPECT_TRUE(Raise(0).ok());
  EXPECT_TRUE(Raise(0).ok());
  for (const storage::Node* node : cluster_.NodesOf(0)) {
    EXPECT_EQ(node->shard()->state().version(), kMaxFormat);
  }
}

TEST_F(RaiseFormatTest, AChecksumMarkerIsLoggedOnlyAfterTheRaise) {
  UpgradeAll();
  v1::AdminRequest request;
  request.mutable_checksum()->set_marker(1);
  request.mutable_checksum()->set_log_marker(true);
  EXPECT_EQ(Ask(0, request).reason(), Reason::kFormatTooOld);
  ASSERT_TRUE(Raise(0).ok());
  EXPECT_TRUE(Ask(0, request).ok());
}

TEST_F(RaiseFormatTest, BucketsMoveOnlyToTheSameOrALaterFormat) {
  UpgradeAll();
  ASSERT_TRUE(Raise(0).ok());
  EXPECT_EQ(SendBucket(0, 0, 1).reason(), Reason::kFormatTooOld);
  EXPECT_TRUE(SendBucket(11, 1, 0).ok());
  ASSERT_TRUE(Raise(1).ok());
  EXPECT_TRUE(SendBucket(0, 0, 1).ok());
}

}  // namespace
}  // namespace etalon::sim
