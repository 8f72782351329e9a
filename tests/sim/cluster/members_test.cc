// Conditional changes of a shard's members.
#include <gtest/gtest.h>

#include <cstdint>
#include <vector>

#include "proto/wire.h"
#include "sim/cluster/cluster.h"

namespace etalon::sim {
namespace {

using std::chrono::seconds;

// Two operators have each planned to remove one of three voters.
TEST(ChangeMembers, ALateRequestCannotRemoveASecondVoter) {
  SimWorld world(1);
  Cluster cluster(world, {.shards = 1, .shards_with_buckets = 1});
  ASSERT_TRUE(cluster.Form(seconds(30)));
  const NodeName leader = cluster.LeaderOf(0).value_or("");
  const auto id = [&](const NodeName& name) {
    return cluster.storage(name)->identity().member.value();
  };
  std::vector<std::uint64_t> followers;
  for (const NodeName& name : cluster.StoragesOf(0)) {
    if (name != leader) followers.push_back(id(name));
  }
  const auto remove = [&](std::uint64_t member, std::uint64_t other) {
    v1::AdminRequest request;
    v1::ChangeMembersRequest& change = *request.mutable_change_members();
    change.set_kind(v1::ChangeMembersRequest::REMOVE);
    change.set_member(member);
    change.add_other_voters(other);
    change.add_other_voters(id(leader));
    const auto response = cluster.AskReplica(leader, request, seconds(5));
    return response ? FromProto(response->status()).code() : Code::kDeadlineExceeded;
  };

  EXPECT_EQ(remove(followers.at(0), followers.at(1)), Code::kOk);
  EXPECT_EQ(remove(followers.at(1), followers.at(0)), Code::kFailedPrecondition);
  EXPECT_EQ(remove(followers.at(0), followers.at(1)), Code::kOk) << "a retry still succeeds";
  EXPECT_EQ(cluster.LeaderState(0)->members().size(), 2U);
}

}  // namespace
}  // namespace etalon::sim
