// Record expiry across the replicas of a shard.

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>

#include "sim/cluster/cluster.h"
#include "sim/workloads/answers.h"
#include "sim/workloads/logins.h"
#include "sim/workloads/questions.h"

namespace etalon::sim {
namespace {

// Each test begins with the record "a", which expires in kDefaultLoginMillis.
class ReplicatedExpiry : public ::testing::Test {
 protected:
  static constexpr std::chrono::seconds kTimeout{10};

  static ClusterOptions OneShard() {
    ClusterOptions options;
    options.shards = options.shards_with_buckets = 1;
    return options;
  }

  void SetUp() override {
    Logins::Declare(&cluster_.mutable_topology(), &cluster_.settings());
    ASSERT_TRUE(cluster_.Form(3 * kTimeout));
    world_.RunFor(std::chrono::seconds(2));
    leader_ = cluster_.LeaderOf(0).value_or("");
    v1::PutArgs args;
    args.set_space(kLoginSpace);
    args.set_key("a");
    Ask(CallOf("user", "put", args.SerializeAsString(), kTimeout));
  }

  void Send(const v1::ClientRequest& request, std::optional<std::string>* result) {
    cluster_.Client(cluster_.AnyRouter(), request, [result](const v1::ClientResponse& response) {
      EXPECT_EQ(StatusOf(response).ToString(), "OK");
      *result = response.call().result();
    });
  }
  std::string Ask(const v1::ClientRequest& request) {
    std::optional<std::string> result;
    Send(request, &result);
    EXPECT_TRUE(world_.RunUntil([&] { return result.has_value(); }, 2 * kTimeout));
    return result.value_or("");
  }
  bool Found(v1::Mode mode) {
    v1::GetArgs args;
    args.set_space(kLoginSpace);
    args.set_key("a");
    v1::ClientRequest request = CallOf("user", "get", args.SerializeAsString(), kTimeout);
    request.mutable_call()->set_mode(mode);
    v1::GetResult result;
    EXPECT_TRUE(result.ParseFromString(Ask(request)));
    return result.found();
  }

  SimWorld world_{1};
  Cluster cluster_{world_, OneShard()};
  NodeName leader_;
};

TEST_F(ReplicatedExpiry, AJumpOfTheLeadersMonotonicClockExpiresNothing) {
  world_.JumpClock(leader_, std::chrono::minutes(1));
  world_.RunFor(std::chrono::milliseconds(500));
  EXPECT_TRUE(Found(v1::MODE_RW));
  world_.RunFor(std::chrono::milliseconds(1100));
  EXPECT_FALSE(Found(v1::MODE_RW));
}

TEST_F(ReplicatedExpiry, FollowersShowARecordWhileASlowFunctionRenewsIt) {
  world_.disk(leader_).SetReadLatency(std::chrono::seconds(3), std::chrono::seconds(3));
  std::optional<std::string> renewed;
  Send(CallOf("user", "logins.renew", R"({"key":[97],"millis":8000})", kTimeout), &renewed);
  for (int i = 0; i < 28; ++i) {
    world_.RunFor(std::chrono::milliseconds(90));
    ASSERT_TRUE(Found(v1::MODE_RE)) << i;
  }
  ASSERT_EQ(renewed, std::nullopt);
  world_.RunUntil([&] { return renewed.has_value(); }, kTimeout);
  EXPECT_EQ(renewed, "true");
  EXPECT_TRUE(Found(v1::MODE_RE));
}

TEST_F(ReplicatedExpiry, FollowersHideARecordThatIsNotRemovedYet) {
  world_.disk(leader_).SetReadLatency(kTimeout, kTimeout);  // This holds up the sweeper.
  world_.RunFor(std::chrono::seconds(3));
  EXPECT_FALSE(Found(v1::MODE_RE));
}

}  // namespace
}  // namespace etalon::sim
