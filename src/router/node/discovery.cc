#include "router/node/discovery.h"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "proto/wire.h"

namespace etalon::router {

namespace {

constexpr Duration kHousekeeping = std::chrono::seconds(1);
constexpr std::size_t kToldDoubled = 64;  // buckets, in one housekeeping

}  // namespace

Discovery::Discovery(Env& env, const Options& options, LoadedTopology& topology, Sender& sender,
                     PendingNews& news)
    : env_(env),
      ready_bound_(options.ready_bound),
      topology_(topology),
      sender_(sender),
      news_(news),
      prober_(env, options.health, sender, news),
      buckets_(options.doubled_after, news),
      feeds_(env, options.feed, sender),
      fetcher_(env, topology, sender),
      housekeeping_(now() + kHousekeeping) {}

Status Discovery::ApplyTopology(const v1::Topology& topology) {
  const Result<bool> replaced = topology_.Load(topology);
  if (!replaced.ok()) {
    if (replaced.status().reason() == Reason::kTopologyConflict) {
      topology_.NoteInvalid(replaced.status());
    }
    return replaced.status();
  }
  if (!*replaced) return OkStatus();
  const Directory& directory = *topology_.directory();
  buckets_.SetDirectory(directory);
  for (const auto& [uid, shard] : directory.shards()) {
    for (const Replica& replica : shard.replicas) {
      env_.net.SetAddress(replica.name, replica.address);
    }
  }
  prober_.SetDirectory(topology_.directory());
  feeds_.UpdateFeeds(directory);
  news_.topology = true;
  env_.log.Info("router_topology_loaded", {{"version", topology.version()}});
  return OkStatus();
}

void Discovery::PlaceIn(const std::string& zone) {
  if (topology_.PlaceIn(zone)) prober_.SetDirectory(topology_.directory());
}

// Asked for by this node; what it cannot use raises an alert there.
void Discovery::OnTopology(const v1::Topology& topology) {
  if (topology.version() <= topology_.version().value()) return;
  if (const Status s = ApplyTopology(topology); !s.ok()) topology_.NoteInvalid(s);
}

void Discovery::OnPong(const NodeName& from, const v1::Pong& pong) {
  prober_.OnPong(from, pong);
  fetcher_.NoteTopologyVersion(from, pong.topology_version());
}

void Discovery::OnFeed(const NodeName& from, v1::FeedMessage message, bool wanted) {
  const ShardUid shard(message.shard());
  const std::vector<v1::FeedMessage> parts = feeds_.OnMessage(from, std::move(message));
  if (parts.empty()) return;
  prober_.OnProof(from, Term(parts.back().term()));
  fetcher_.NoteTopologyVersion(from, parts.back().topology_version());
  const std::uint8_t level = buckets_.table().level();
  const Status s = buckets_.ApplyFeed(now(), shard, parts, wanted);
  if (buckets_.table().level() != level) {
    env_.log.Info("router_modulus_grown", {{"modulus", buckets_.table().modulus()}});
  }
  if (s.ok()) return feeds_.OnApplied(shard);
  feeds_.OnUnusable(shard,
                    "shard " + topology_.ShardName(shard) +
                        " reported buckets that are invalid for this collection: " + s.message());
}

void Discovery::OnWake(SteadyTime time) {
  feeds_.OnWake(time);
  prober_.OnWake(time);
}

void Discovery::Housekeep(SteadyTime time) {
  if (time < housekeeping_) return;
  housekeeping_ = now() + kHousekeeping;
  if (!topology_.directory()) return;
  for (ShardUid shard : buckets_.Housekeep(now())) feeds_.Refresh(shard);
  TellDoubled();
  feeds_.LookForLost(buckets_.table().unknown());
}

// The shard that has a bucket at the lower epoch cannot know of the newer owner by itself.
void Discovery::TellDoubled() {
  std::size_t told = 0;
  for (const auto& [bucket, shard] : buckets_.claims().Doubled(now())) {
    const auto owner = buckets_.table().At(bucket);
    const auto leader = health().UsableLeader(shard);
    if (!owner || owner->shard == shard || !leader) continue;
    if (++told > kToldDoubled) return;
    v1::NodeMessage message;
    v1::Suspicion& suspicion = *message.mutable_suspicion();
    suspicion.set_shard(shard.value());
    suspicion.set_peer(owner->shard.value());
    *suspicion.mutable_bucket() = ToProto(BucketId{buckets_.table().level(), bucket});
    (void)sender_.Send(*leader, std::move(message));  // said again as long as it stands
  }
}

bool Discovery::ReachesAnyStorage() const {
  for (const auto& [uid, shard] : topology_.directory()->shards()) {
    for (const auto& replica : shard.replicas) {
      if (health().State(replica.name).answers) return true;
    }
  }
  return false;
}

void Discovery::CheckReady() {
  if (ready_ || !topology_.directory()) return;
  // A rollout stops a working router as soon as this one is ready. After an outage the storages
  // become reachable one by one, so the bound counts from the first response.
  if (!ReachesAnyStorage()) {
    ready_by_ = SteadyTime::max();
    return;
  }
  ready_by_ = std::min(ready_by_, now() + ready_bound_);
  if (now() < ready_by_ && !(health().AllDialled() && feeds_.AllListed())) return;
  ready_ = true;
  env_.log.Info("router_ready", {{"topology", topology_.version().value()}});
}

}  // namespace etalon::router
