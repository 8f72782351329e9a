#include "sim/scenarios/cluster_steps.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "sim/checkers/invariants.h"
#include "sim/feed/mirror.h"
#include "sim/scenarios/moves.h"

namespace etalon::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

bool ClusterSteps::StartFaults() {
  if (random_.Chance(1, 3)) return false;
  RoughNetwork(world_);
  chaos_.Start();
  return true;
}

bool ClusterSteps::Publish() {
  return cluster_.ApplyTopology(kLimit) || run_.Fail("a topology cannot be applied");
}

bool ClusterSteps::KeepMoving(Duration duration) {
  for (const SteadyTime end = world_.now() + duration; world_.now() < end;) {
    if (const auto move = PickMove(cluster_); move && world_.Act("move")) Order(cluster_, *move);
    if (!run_.For(milliseconds(20 + random_.Below(300)))) return false;
  }
  return true;
}

bool ClusterSteps::Settle() {
  std::string why;
  const auto settled = Every(world_, milliseconds(20), [&] { return IsSettled(cluster_, &why); });
  return run_.For(seconds(1)) && run_.Until(settled, kLimit, "the moves do not end");
}

int ClusterSteps::OwnerOf(std::size_t key) {
  const RoutingValue value(RoutingValueOfKey(linked_.keys()[key].sharding_key));
  for (const int shard : cluster_.shards()) {
    const bucket::StateMachine* state = cluster_.LeaderState(shard);
    if (state != nullptr && state->CheckWrite(value, Epoch()).ok()) return shard;
  }
  return -1;
}

bool ClusterSteps::Repeat(const char* failure, const std::function<bool()>& step) {
  for (const SteadyTime start = world_.now(); !step();) {
    if (world_.now() > start + seconds(10)) chaos_.Relent();
    if (world_.now() > start + 2 * kLimit) return run_.Fail(failure);
    if (!run_.For(milliseconds(200))) return false;
  }
  return true;
}

bool ClusterSteps::MoveKey(std::size_t key, int target) {
  const RoutingValue value(RoutingValueOfKey(linked_.keys()[key].sharding_key));
  return Repeat("a bucket cannot be moved", [&] {
    const int owner = OwnerOf(key);
    if (owner < 0 || owner == target) return owner == target;
    const bucket::StateMachine& state = *cluster_.LeaderState(owner);
    Order(cluster_, {owner, target, state.BucketAt(value), state.level(), {}});
    return false;
  });
}

bool ClusterSteps::Gather(int shard, std::size_t buckets) {
  const std::vector<int>& shards = cluster_.shards();
  return Repeat("a shard does not reach its number of buckets", [&] {
    const bucket::StateMachine* state = cluster_.LeaderState(shard);
    if (state == nullptr || !state->incoming().empty() || !state->outgoing().empty()) return false;
    const std::size_t rows = state->rows().size();
    const int peer = shards[random_.Below(shards.size())];
    if (rows == buckets || peer == shard) return rows == buckets;
    const auto move =
        rows > buckets ? PickMove(cluster_, shard, peer) : PickMove(cluster_, peer, shard);
    if (move) Order(cluster_, *move);
    return false;
  });
}

bool ClusterSteps::AddShard() {
  if (!cluster_.AddShard(kLimit)) return run_.Fail("a shard cannot be added");
  if (!KeepMoving(seconds(2))) return false;
  if (!MoveKey(0, cluster_.shards().back()) || !run_.For(seconds(1))) return false;
  cluster_.mutable_topology().mutable_shards()->rbegin()->set_state(v1::SHARD_NORMAL);
  return Publish();
}

bool ClusterSteps::AddAndRemoveABlankShard() {
  v1::Topology& topology = cluster_.mutable_topology();
  v1::ShardInfo& blank = *topology.add_shards();
  blank.set_name("blank");
  blank.set_uid(Cluster::Uid(99).value());
  blank.add_replicas()->set_name("blank-0");
  blank.mutable_replicas(0)->set_address("blank-0");
  if (!Publish() || !KeepMoving(seconds(1))) return false;
  topology.mutable_shards()->RemoveLast();
  topology.add_removed_shards(Cluster::Uid(99).value());
  changes().set_blank_removals(changes().blank_removals() + 1);
  return Publish();
}

bool ClusterSteps::Retire(int shard) {
  v1::AdminRequest request;
  request.mutable_retire();
  return Repeat("an empty shard does not retire", [&] {
    return Gather(shard, 0) && cluster_.AdminUntilOk(shard, request, seconds(1));
  });
}

bool ClusterSteps::IsAwaiting(int shard) {
  v1::AdminRequest request;
  request.mutable_info();
  const auto response = cluster_.AskShard(shard, request, kLimit);
  // Only a leader reports its journal.
  return !response || !response->info().retired() || !response->info().has_journal() ||
         !response->info().journal().awaited().empty();
}

bool ClusterSteps::Remove(int shard) {
  const std::uint64_t uid = Cluster::Uid(shard).value();
  auto& shards = *cluster_.mutable_topology().mutable_shards();
  shards.erase(std::ranges::find(shards, uid, &v1::ShardInfo::uid));
  cluster_.mutable_topology().add_removed_shards(uid);
  auto& weights = *cluster_.settings().mutable_shards();
  weights.erase(std::ranges::find(weights, uid, &v1::ShardSettings::uid));
  if (!Publish()) return false;
  cluster_.DeleteShard(shard);
  return cluster_.ApplySettings(kLimit) || run_.Fail("settings cannot be applied");
}

void ClusterSteps::TakeSnapshots(int shard) {
  for (const NodeName& name : cluster_.StoragesOf(shard)) {
    snapshots_[name] = world_.disk(name).Snapshot();
  }
}

void ClusterSteps::RestoreSnapshots() {
  for (const auto& [name, snapshot] : snapshots_) cluster_.Crash(name);
  for (const auto& [name, snapshot] : snapshots_) cluster_.RollBack(name, snapshot);
}

bool ClusterSteps::ResetJournal(int shard) {
  v1::AdminRequest request;
  request.mutable_reset_journal()->set_shard(Cluster::Uid(shard).value());
  return cluster_.AdminUntilOk(shard, request, kLimit) || run_.Fail("a reset fails");
}

}  // namespace etalon::sim
