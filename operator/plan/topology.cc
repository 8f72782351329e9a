#include "operator/plan/topology.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "operator/manifest/manifest.h"
#include "operator/plan/adoption.h"
#include "operator/plan/changes.h"
#include "operator/plan/facts.h"
#include "operator/plan/lost_shards.h"
#include "operator/plan/names.h"
#include "operator/plan/spaces.h"
#include "placement/etalon.h"
#include "proto/format.h"

namespace etalon::controller {
namespace {

bool FirstReplicasReady(const CollectionSpec& spec, const ShardView& shard, Steps* steps) {
  std::vector<std::string> missing;
  for (std::uint32_t i = 0; i < spec.replicas_per_shard; ++i) {
    const ReplicaView* replica = shard.Find(ReplicaName(spec.name, shard.name, i));
    const bool answered =
        replica != nullptr && replica->info != nullptr && !replica->seen->process.address.empty();
    if (!answered || !replica->unformed()) missing.push_back(ReplicaName(spec.name, shard.name, i));
  }
  if (missing.empty()) return true;
  std::string why;
  if (const ReplicaView* replica = shard.Find(missing.front());
      replica != nullptr && replica->seen != nullptr) {
    const StorageSeen& seen = *replica->seen;
    if (!seen.process.last_words.empty()) {
      why = "; it is not running: " + seen.process.last_words;
    } else if (seen.process.state == ProcessState::kUp && !seen.info.known()) {
      why =
          fmt::format("; it is not responding at {}: {}", seen.process.asked_at(), seen.info.why());
    } else if (replica->formed() || replica->stateless()) {
      why = "; its volume already contains a shard";
    }
  }
  steps->WaitFor(
      "first replicas of " + shard.name,
      fmt::format("waiting for {} to start with an empty volume{}", missing.front(), why),
      fmt::format("{} of {} replicas of {}", missing.size(), spec.replicas_per_shard, shard.name),
      "next: add the shard to the topology and bootstrap it");
  return false;
}

void DescribeReplicas(const CollectionSpec& spec, const ShardView& shard, v1::ShardInfo* info) {
  std::vector<v1::ReplicaInfo> replicas;
  for (const ReplicaView& replica : shard.replicas) {
    const v1::ReplicaInfo* before = nullptr;
    for (const v1::ReplicaInfo& r : info->replicas()) {
      if (r.name() == replica.name) before = &r;
    }
    const bool wanted =
        ReplicaOrdinal(spec.name, shard.name, replica.name).value_or(~0u) < spec.replicas_per_shard;
    const auto named = [&] {
      return std::any_of(shard.leader->members().begin(), shard.leader->members().end(),
                         [&](const v1::MemberInfo& m) { return m.name() == replica.name; });
    };
    const bool keep = before != nullptr && (wanted || shard.leader == nullptr || named());
    const bool add = before == nullptr && wanted && replica.info != nullptr &&
                     !replica.seen->process.address.empty();
    if (!keep && !add) continue;
    v1::ReplicaInfo out = before == nullptr ? v1::ReplicaInfo() : *before;
    out.set_name(replica.name);
    if (replica.seen != nullptr && !replica.seen->process.address.empty())
      out.set_address(replica.seen->process.address);
    if (replica.state() == ProcessState::kUp) {  // else it is nowhere now, and mostly comes back
      out.set_node(replica.seen->process.node);
      out.set_zone(replica.seen->process.zone);
    }
    if (const auto zone = spec.zones.find(replica.name); zone != spec.zones.end())
      out.set_zone(zone->second);
    replicas.push_back(std::move(out));
  }
  info->mutable_replicas()->Assign(replicas.begin(), replicas.end());
}

void DescribeSpec(const CollectionSpec& spec, const View& view, const RestorePlan& restore,
                  v1::Topology* topology) {
  DescribeSpaces(spec, view, restore, topology);
  DescribeChanges(spec, IsInForce(view, kJournalFormat), topology);
  topology->clear_distances();
  for (const ZoneDistance& d : spec.distances) {
    v1::ZoneDistance* out = topology->add_distances();
    out->set_from(d.from);
    out->set_to(d.to);
    out->set_distance(d.distance);
  }
}

// Goes on from the newest topology that storages know: spaces keep their numbers, and shards that
// were removed stay so.
v1::Topology AdoptedTopology(const CollectionSpec& spec, const View& view,
                             const RestorePlan& restore) {
  v1::Topology topology = *view.adopted();
  DescribeSpec(spec, view, restore, &topology);
  topology.clear_shards();
  for (const ShardView& shard : view.shards()) {
    if (shard.role != Role::kNew) continue;
    if (shard.leader == nullptr) {  // abandoned, or blank while all buckets are elsewhere
      topology.add_removed_shards(shard.uid.value());
      continue;
    }
    v1::ShardInfo* info = topology.add_shards();
    *info = *shard.adopted;
    // An unfinished restore finds the shard of each bucket by these ranges.
    if (!restore.unfinished) info->clear_initial();
    DescribeReplicas(spec, shard, info);
  }
  return topology;
}

v1::Topology FirstTopology(const CollectionSpec& spec, const Observed& seen, const View& view,
                           const RestorePlan& restore, Steps* steps) {
  // It may have been changed after it was accepted.
  if (const auto errors = CheckCreation(spec); !errors.empty()) {
    steps->WaitFor("creation", "waiting for a corrected manifest: " + errors.front(), "",
                   "next: create the first topology");
    return {};
  }
  v1::Topology topology;
  topology.set_collection(seen.collection.value());
  topology.set_collection_name(spec.name);
  topology.set_bucket_count(spec.bucket_count);
  topology.mutable_shard_by()->set_field(spec.shard_by_field);
  topology.mutable_shard_by()->set_type(spec.key_type);
  topology.mutable_shard_by()->set_hash(spec.hash);
  DescribeSpec(spec, view, restore, &topology);
  std::vector<placement::ShardLoad> loads;
  for (const ShardView& shard : view.shards()) {
    if (shard.role != Role::kNew) continue;
    const ShardOverride wish = spec.Override(shard.name);
    placement::ShardLoad load;
    load.name = shard.name;
    load.uid = shard.uid;
    load.weight = wish.policy == ShardPolicy::kDraining ? 0 : wish.weight;
    load.locked = wish.policy == ShardPolicy::kLocked;
    loads.push_back(std::move(load));
    v1::ShardInfo* info = topology.add_shards();
    info->set_name(shard.name);
    info->set_uid(shard.uid.value());
    info->set_state(v1::SHARD_CREATING);
    DescribeReplicas(spec, shard, info);
  }
  const auto ranges = placement::PlanBootstrap(loads, spec.bucket_count);
  if (!ranges.ok()) {
    steps->WaitFor(
        "ranges",
        "waiting for a manifest that allows the buckets to be placed: " + ranges.status().message(),
        "", "next: create the first topology");
    return {};
  }
  for (const placement::BucketRange& range : *ranges) {
    for (v1::ShardInfo& info : *topology.mutable_shards()) {
      if (ShardUid(info.uid()) != range.uid) continue;
      v1::BucketRange* out = info.add_initial();
      out->set_first(range.first);
      out->set_last(range.first + range.count - 1);
    }
  }
  return topology;
}

v1::Topology DesiredTopology(const CollectionSpec& spec, const View& view,
                             const RestorePlan& restore, const FunctionsPlan& functions,
                             const DropPlan& drops, Steps* steps) {
  v1::Topology topology = *view.topology();
  AdvanceDrops(drops, &topology);
  DescribeSpec(spec, view, restore, &topology);
  std::vector<v1::ShardInfo> shards;
  bool all_led = true;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr) continue;
    const bool never_formed = shard.role == Role::kVictim && shard.creating() && shard.blank;
    const bool retired = shard.role == Role::kRetired && shard.leader != nullptr &&
                         shard.leader->retired() && RowsOf(*shard.leader) == 0 &&
                         !IsKeptForReaders(spec, view, *shard.leader);
    // Readers count the other removals to detect a shard that they have missed.
    if (never_formed && !shard.formed && topology.has_changes()) {
      topology.mutable_changes()->set_blank_removals(topology.changes().blank_removals() + 1);
    }
    if (never_formed || retired || IsAbandoned(spec, view, shard)) {
      topology.add_removed_shards(shard.uid.value());
      continue;
    }
    v1::ShardInfo info = *shard.declared;
    DescribeReplicas(spec, shard, &info);
    if (shard.role == Role::kRetired) {
      if (topology.has_changes()) info.set_state(kShardRetired);
    } else if (info.state() == kShardRetired) {
      info.set_state(v1::SHARD_NORMAL);  // It was started on older volumes.
    }
    all_led = all_led && shard.leader != nullptr;
    // A later shard is Normal once it takes its part; one that is to take none, once it serves.
    if (complete(view) && shard.creating() && shard.role == Role::kKeep &&
        shard.leader != nullptr && shard.leader->settings_version() == view.settings_version() &&
        (shard.weight() > 0 || !MayTakeBuckets(spec, shard))) {
      info.set_state(v1::SHARD_NORMAL);
    }
    shards.push_back(std::move(info));
  }
  if (!topology.complete() && all_led && !restore.holds_completion && !functions.holds_restore) {
    topology.set_complete(true);
    for (v1::ShardInfo& info : shards) info.set_state(v1::SHARD_NORMAL);
  }
  // All new shards at once, so that what moves is planned once.
  bool ready = complete(view);
  for (const ShardView& shard : view.shards()) {
    if (shard.role == Role::kNew && !FirstReplicasReady(spec, shard, steps)) ready = false;
  }
  for (const ShardView& shard : view.shards()) {
    if (shard.role != Role::kNew || !ready) continue;
    v1::ShardInfo info;
    info.set_name(shard.name);
    info.set_uid(shard.uid.value());
    info.set_state(v1::SHARD_CREATING);
    DescribeReplicas(spec, shard, &info);
    shards.push_back(std::move(info));
  }
  topology.mutable_shards()->Assign(shards.begin(), shards.end());
  return topology;
}

// Some router has a topology that is not on record. What matters of it, a shard that has buckets,
// is known to the shard that sent them, and whoever answers was asked for what it knows.
bool EveryShardTold(const CollectionSpec& spec, const View& view, Steps* steps) {
  for (const ShardView& shard : view.shards()) {
    const bool blank = std::all_of(shard.replicas.begin(), shard.replicas.end(),
                                   [](const ReplicaView& r) { return r.unformed(); });
    if (shard.declared == nullptr || shard.leader != nullptr || blank) continue;
    if (IsAbandoned(spec, view, shard)) continue;
    steps->WaitFor(
        "leader of " + shard.name,
        fmt::format("waiting for a leader of {}: the operator's records are older than "
                    "topology {} on a router, and {} may know of shards missing from them",
                    shard.name, view.highest_topology(), shard.name),
        "", "next: create a newer topology");
    return false;
  }
  return true;
}

std::uint64_t NextTopologyVersion(const View& view) {
  // A replica would ignore the addresses of a version that it has received already.
  std::uint64_t highest = view.highest_topology();
  for (const ShardView& shard : view.shards()) {
    for (const ReplicaView& replica : shard.replicas) {
      if (replica.info != nullptr) highest = std::max(highest, replica.info->addresses_version());
    }
  }
  return highest + 1;
}

}  // namespace

Steps PlanTopology(const CollectionSpec& spec, const Observed& seen, const View& view,
                   const FormatPlan& format, const RestorePlan& restore,
                   const FunctionsPlan& functions, const DropPlan& drops) {
  Steps steps;
  v1::Topology topology;
  if (view.adopted() != nullptr) {
    steps = AwaitAdoptedShards(spec, view);
    if (!steps.waits.empty() || restore.holds_bootstrap) return steps;
    topology = AdoptedTopology(spec, view, restore);
  } else if (AwaitsAdoptedData(spec, seen, view)) {
    if (!FindMissingVolumes(spec, seen, view)) {
      steps.WaitFor("data", "waiting for a storage to start with the collection's data", "",
                    "next: continue from its topology");
    }
    return steps;
  } else if (view.topology() == nullptr) {
    steps = AwaitEarlierVolumes(seen, view);
    // Not before every first replica has said that it is blank.
    bool ready = steps.waits.empty();
    for (const ShardView& shard : view.shards()) {
      if (shard.role == Role::kNew && !FirstReplicasReady(spec, shard, &steps)) ready = false;
    }
    if (!ready || restore.holds_bootstrap) return steps;
    if (restore.unrecorded) {
      steps.Do(RecordRestore{});
      return steps;
    }
    topology = FirstTopology(spec, seen, view, restore, &steps);
    if (topology.shards().empty()) return steps;
    DescribeChanges(spec, format.for_new_shards >= kJournalFormat, &topology);
  } else {
    const bool behind = view.highest_topology() > view.topology_version();
    if (behind && !EveryShardTold(spec, view, &steps)) return steps;
    topology = DesiredTopology(spec, view, restore, functions, drops, &steps);
    // It still has the stored version. Comparing by reflection would dominate a large round.
    if (!behind && topology.SerializeAsString() == view.topology()->SerializeAsString())
      return steps;
  }
  topology.set_version(NextTopologyVersion(view));
  steps.Do(CreateTopology{std::move(topology)});
  return steps;
}

Steps SpreadTopology(const View& view) {
  Steps steps;
  const std::uint64_t version = view.topology_version();
  if (version == 0) return steps;
  ApplyTopology apply;
  apply.version = version;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr) continue;
    if (shard.leader != nullptr && shard.leader->topology_version() < version)
      apply.shards.push_back(shard.uid);
    if (shard.leader == nullptr && shard.formed) {
      steps.WaitFor(
          "leader of " + shard.name, fmt::format("waiting for a leader of {}", shard.name), "",
          fmt::format("next: apply topology {} and settings {}", version, view.settings_version()));
    }
  }
  if (apply.shards.empty()) return steps;
  std::string who;
  if (!view.RoutersKnow(version, &who)) {
    steps.WaitFor(
        "routers",
        fmt::format("waiting for {} before applying topology {} to the storages", who, version),
        Counted(apply.shards.size(), "shard") + " with an older topology",
        "routers are updated before storages");
    return steps;
  }
  steps.Do(std::move(apply));
  return steps;
}

}  // namespace etalon::controller
