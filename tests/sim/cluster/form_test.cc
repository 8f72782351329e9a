// Forming a shard when the power goes: docs/internals/replication.md.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "proto/wire.h"
#include "sim/checkers/invariants.h"
#include "sim/cluster/cluster.h"

namespace etalon::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

bool IsFormed(Cluster& cluster, const NodeName& name) {
  const storage::Node* node = cluster.storage(name);
  return node != nullptr && node->shard() != nullptr && node->shard()->formed();
}

// Asked again as long as the replica is busy with it.
Status Form(Cluster& cluster, const NodeName& name, const v1::AdminRequest& request) {
  for (int i = 0; i < 100; ++i) {
    const auto answer = cluster.AskReplica(name, request, seconds(5));
    if (!answer) return Internal("no answer");
    const Status status = FromProto(answer->status());
    if (status.code() != Code::kUnavailable) return status;
    cluster.world().RunFor(milliseconds(10));
  }
  return Internal("busy for ever");
}

// The power of these replicas goes when the first of them has done `steps` operations on its disk,
// and again as many operations after the restart. False: the shard was formed before.
bool CutAfter(std::uint64_t steps, const std::vector<NodeName>& victims) {
  SimWorld world(steps + 1);
  Cluster cluster(world, {.shards = 1, .routers = 0, .shards_with_buckets = 1});
  EXPECT_TRUE(cluster.Start(seconds(30)));
  const v1::AdminRequest request = cluster.FormRequestOf(0);
  for (const NodeName& name : cluster.StoragesOf(0))
    cluster.Admin(name, request, [](const v1::AdminResponse&) {});
  const NodeName& first = victims.front();
  bool cut = false;
  for (int life = 0; life < 2; ++life) {
    const std::uint64_t end = world.disk(first).ops() + steps;
    world.RunUntil([&] { return IsFormed(cluster, first) || world.disk(first).ops() >= end; },
                   seconds(5));
    if (IsFormed(cluster, first)) break;
    cut = true;
    for (const NodeName& name : victims) cluster.Crash(name);
    for (const NodeName& name : victims) cluster.Restart(name);
  }

  for (const NodeName& name : cluster.StoragesOf(0)) {
    const Status formed = Form(cluster, name, request);
    EXPECT_TRUE(formed.ok()) << name << ": " << formed.ToString();
    EXPECT_TRUE(IsFormed(cluster, name)) << name;
  }
  v1::AdminRequest other = request;
  other.mutable_form()->mutable_settings()->set_max_sending(99);
  EXPECT_EQ(Form(cluster, first, other).reason(), Reason::kNonEmpty);
  std::string why;
  EXPECT_TRUE(world.RunUntil(
      [&] { return cluster.LeaderOf(0).has_value() && ReplicasEqual(cluster, &why); }, seconds(30)))
      << why;
  EXPECT_TRUE(cluster.fatal().empty()) << cluster.fatal().front();
  return cut;
}

TEST(Form, IsFinishedAfterALossOfPowerAtAnyStep) {
  const std::vector<NodeName> all = {Cluster::StorageName(0, 0), Cluster::StorageName(0, 1),
                                     Cluster::StorageName(0, 2)};
  for (const auto& victims : {std::vector<NodeName>{all[0]}, all}) {
    std::uint64_t steps = 0;
    for (bool cut = true; cut; ++steps) {
      SCOPED_TRACE(std::to_string(victims.size()) + " replicas after " + std::to_string(steps));
      cut = CutAfter(steps, victims);
      ASSERT_FALSE(HasFailure());
    }
    EXPECT_GT(steps, 20u) << "forming takes more operations than that";
  }
}

// The others were formed before, lead, and send it their state; it is told to form itself when its
// disk has done `steps` operations of that. False: it had the state by then.
bool ToldAfter(std::uint64_t steps) {
  SimWorld world(steps + 1);
  Cluster cluster(world, {.shards = 1, .routers = 0, .shards_with_buckets = 1});
  EXPECT_TRUE(cluster.Start(seconds(30)));
  const v1::AdminRequest request = cluster.FormRequestOf(0);
  const NodeName late = Cluster::StorageName(0, 2);
  for (const NodeName& name : {Cluster::StorageName(0, 0), Cluster::StorageName(0, 1)})
    EXPECT_TRUE(Form(cluster, name, request).ok());
  const std::uint64_t end = world.disk(late).ops() + steps;
  EXPECT_TRUE(world.RunUntil(
      [&] { return IsFormed(cluster, late) || world.disk(late).ops() >= end; }, seconds(30)));
  const bool told = !IsFormed(cluster, late);
  const Status formed = Form(cluster, late, request);
  EXPECT_TRUE(formed.ok() || formed.reason() == Reason::kNonEmpty) << formed.ToString();
  std::string why;
  EXPECT_TRUE(world.RunUntil(
      [&] { return cluster.LeaderOf(0).has_value() && ReplicasEqual(cluster, &why); }, seconds(30)))
      << why;
  EXPECT_TRUE(cluster.fatal().empty()) << cluster.fatal().front();
  return told;
}

TEST(Form, MayComeWhileTheOthersSendTheirState) {
  std::uint64_t steps = 0;
  for (bool told = true; told; ++steps) {
    SCOPED_TRACE("after " + std::to_string(steps));
    told = ToldAfter(steps);
    ASSERT_FALSE(HasFailure());
  }
  EXPECT_GT(steps, 5u) << "receiving a state takes more operations than that";
}

}  // namespace
}  // namespace etalon::sim
