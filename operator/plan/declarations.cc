// The two declarations: the topology, which routers must know, and the settings, which concern
// storages alone. A new version is made when what should be declared differs from the newest
// version, whatever its number.
#include <fmt/format.h>
#include <google/protobuf/util/message_differencer.h>

#include <algorithm>

#include "operator/manifest/manifest.h"
#include "operator/plan/names.h"
#include "operator/plan/planner.h"
#include "placement/etalon.h"

namespace etalon::controller {
namespace {

template <class Message>
bool SameButVersion(Message a, Message b) {
  a.clear_version();
  b.clear_version();
  return google::protobuf::util::MessageDifferencer::Equals(a, b);
}

}  // namespace

// ---- topology
// -----------------------------------------------------------------------------------------------------------

bool Planner::FirstReplicasReady(const ShardView& shard, bool must_be_blank) {
  std::vector<std::string> missing;
  for (std::uint32_t i = 0; i < spec_.replicas_per_shard; ++i) {
    const ReplicaView* replica = shard.Find(ReplicaName(spec_.name, shard.name, i));
    const bool answered =
        replica != nullptr && replica->info != nullptr && !replica->seen->process.address.empty();
    if (!answered || (must_be_blank && replica->formed()))
      missing.push_back(ReplicaName(spec_.name, shard.name, i));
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
    } else if (replica->formed()) {
      why = "; its volume already contains a shard";
    }
  }
  WaitFor(
      "first replicas of " + shard.name,
      fmt::format("waiting for {} to start with an empty volume{}", missing.front(), why),
      fmt::format("{} of {} replicas of {}", missing.size(), spec_.replicas_per_shard, shard.name),
      "next: add the shard to the topology and bootstrap it");
  return false;
}

void Planner::DescribeReplicas(const ShardView& shard, v1::ShardInfo* info) {
  std::vector<v1::ReplicaInfo> replicas;
  for (const ReplicaView& replica : shard.replicas) {
    const v1::ReplicaInfo* before = nullptr;
    for (const v1::ReplicaInfo& r : info->replicas()) {
      if (r.name() == replica.name) before = &r;
    }
    const bool wanted = ReplicaOrdinal(spec_.name, shard.name, replica.name).value_or(~0u) <
                        spec_.replicas_per_shard;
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
    if (const auto zone = spec_.zones.find(replica.name); zone != spec_.zones.end())
      out.set_zone(zone->second);
    replicas.push_back(std::move(out));
  }
  info->mutable_replicas()->Assign(replicas.begin(), replicas.end());
}

void Planner::DescribeSpec(v1::Topology* topology) const {
  std::uint32_t highest = 0;
  std::set<std::string> names;
  for (const v1::Space& space : topology->spaces()) {
    highest = std::max(highest, space.number());
    names.insert(space.name());
  }
  for (const auto* wanted : {&spec_.spaces, &restore_.spaces}) {
    for (const std::string& name : *wanted) {
      if (!names.insert(name).second) continue;
      v1::Space* space = topology->add_spaces();
      space->set_name(name);
      space->set_number(++highest);
    }
  }
  topology->clear_distances();
  for (const ZoneDistance& d : spec_.distances) {
    v1::ZoneDistance* out = topology->add_distances();
    out->set_from(d.from);
    out->set_to(d.to);
    out->set_distance(d.distance);
  }
}

// All buckets of an adopted collection are there. One that is not would be served by nobody, and
// nobody would miss it.
bool Planner::AdoptedIsWhole() {
  std::uint64_t owned = 0;
  std::string blank;
  for (const ShardView& shard : view_.shards()) {
    if (shard.role != Role::kNew) continue;
    if (!shard.formed) {
      blank += (blank.empty() ? "" : ", ") + shard.name;
      continue;
    }
    if (shard.leader == nullptr) {
      WaitFor("leader of " + shard.name, fmt::format("waiting for a leader of {}", shard.name), "",
              "next: check which buckets the adopted shard owns");
      return false;
    }
    owned += view_.AtHighestLevel(*shard.leader, OwnedBy(*shard.leader));
  }
  const std::uint64_t all = std::uint64_t{spec_.bucket_count} << view_.level();
  if (owned == all) return true;
  WaitFor("adopted buckets",
          fmt::format("the adopted volumes hold {} of {} buckets, and an incomplete collection "
                      "cannot be served{}",
                      owned, all, blank.empty() ? "" : ": the volumes of " + blank + " are empty"),
          "",
          blank.empty() ? "bucket transfers that were in progress will finish automatically"
                        : "restore their original volumes");
  return false;
}

// Goes on from the newest topology that storages know: spaces keep their numbers, and shards that
// were removed stay so.
v1::Topology Planner::AdoptedTopology() {
  v1::Topology topology = *view_.adopted();
  DescribeSpec(&topology);
  topology.clear_shards();
  for (const ShardView& shard : view_.shards()) {
    if (shard.role != Role::kNew) continue;
    if (shard.leader == nullptr) {  // blank, and all buckets are elsewhere
      topology.add_removed_shards(shard.uid.value());
      continue;
    }
    v1::ShardInfo* info = topology.add_shards();
    *info = *shard.adopted;
    // An unfinished restore finds the shard of each bucket by these ranges.
    if (!restore_.unfinished) info->clear_initial();
    DescribeReplicas(shard, info);
  }
  return topology;
}

v1::Topology Planner::FirstTopology() {
  // It may have been changed after it was accepted.
  if (const auto errors = CheckCreation(spec_); !errors.empty()) {
    WaitFor("creation", "waiting for a corrected manifest: " + errors.front(), "",
            "next: create the first topology");
    return {};
  }
  v1::Topology topology;
  topology.set_collection(seen_.collection.value());
  topology.set_collection_name(spec_.name);
  topology.set_bucket_count(spec_.bucket_count);
  topology.mutable_shard_by()->set_field(spec_.shard_by_field);
  topology.mutable_shard_by()->set_type(spec_.key_type);
  topology.mutable_shard_by()->set_hash(spec_.hash);
  DescribeSpec(&topology);
  std::vector<placement::ShardLoad> loads;
  for (const ShardView& shard : view_.shards()) {
    if (shard.role != Role::kNew) continue;
    const ShardOverride wish = spec_.Override(shard.name);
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
    DescribeReplicas(shard, info);
  }
  const auto ranges = placement::PlanBootstrap(loads, spec_.bucket_count);
  if (!ranges.ok()) {
    WaitFor(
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

v1::Topology Planner::DesiredTopology() {
  v1::Topology topology = *view_.topology();
  DescribeSpec(&topology);
  std::vector<v1::ShardInfo> shards;
  bool all_led = true;
  for (const ShardView& shard : view_.shards()) {
    if (shard.declared == nullptr) continue;
    const bool never_formed = shard.role == Role::kVictim && shard.creating() && shard.blank;
    const bool retired = shard.role == Role::kRetired && shard.leader != nullptr &&
                         shard.leader->retired() && RowsOf(*shard.leader) == 0;
    if (never_formed || retired) {
      topology.add_removed_shards(shard.uid.value());
      continue;
    }
    v1::ShardInfo info = *shard.declared;
    DescribeReplicas(shard, &info);
    all_led = all_led && shard.leader != nullptr;
    // A later shard is Normal once it takes its part; one that is to take none, once it serves.
    if (complete() && shard.creating() && shard.role == Role::kKeep && shard.leader != nullptr &&
        shard.leader->settings_version() == view_.settings_version() &&
        (shard.weight() > 0 || !MayTakeBuckets(shard))) {
      info.set_state(v1::SHARD_NORMAL);
    }
    shards.push_back(std::move(info));
  }
  if (!topology.complete() && all_led && !restore_.holds_completion && !functions_.holds_restore) {
    topology.set_complete(true);
    for (v1::ShardInfo& info : shards) info.set_state(v1::SHARD_NORMAL);
  }
  // All new shards at once, so that what moves is planned once.
  bool ready = complete();
  for (const ShardView& shard : view_.shards()) {
    if (shard.role == Role::kNew && !FirstReplicasReady(shard, true)) ready = false;
  }
  for (const ShardView& shard : view_.shards()) {
    if (shard.role != Role::kNew || !ready) continue;
    v1::ShardInfo info;
    info.set_name(shard.name);
    info.set_uid(shard.uid.value());
    info.set_state(v1::SHARD_CREATING);
    DescribeReplicas(shard, &info);
    shards.push_back(std::move(info));
  }
  topology.mutable_shards()->Assign(shards.begin(), shards.end());
  return topology;
}

// Some router has a topology that is not on record. What matters of it, a shard that has buckets,
// is known to the shard that sent them, and whoever answers was asked for what it knows.
bool Planner::EveryShardTold() {
  for (const ShardView& shard : view_.shards()) {
    const bool blank = std::all_of(shard.replicas.begin(), shard.replicas.end(),
                                   [](const ReplicaView& r) { return r.unformed(); });
    if (shard.declared == nullptr || shard.leader != nullptr || blank) continue;
    WaitFor("leader of " + shard.name,
            fmt::format("waiting for a leader of {}: the operator's records are older than "
                        "topology {} on a router, and {} may know of shards missing from them",
                        shard.name, view_.highest_topology(), shard.name),
            "", "next: create a newer topology");
    return false;
  }
  return true;
}

void Planner::PlanTopology() {
  v1::Topology topology;
  if (view_.topology() == nullptr) {
    // Not before every first replica has said that it is blank, or (a collection that was adopted)
    // already part of this one.
    const bool adopted = view_.adopted() != nullptr;
    bool ready = true;
    for (const ShardView& shard : view_.shards()) {
      if (shard.role == Role::kNew && !FirstReplicasReady(shard, !adopted)) ready = false;
    }
    if (!ready || restore_.holds_bootstrap || (adopted && !AdoptedIsWhole())) return;
    if (!adopted && restore_.unrecorded) return Do(RecordRestore{});
    topology = adopted ? AdoptedTopology() : FirstTopology();
    if (topology.shards().empty()) return;
  } else {
    const bool behind = view_.highest_topology() > view_.topology_version();
    if (behind && !EveryShardTold()) return;
    topology = DesiredTopology();
    // It still has the stored version. Comparing by reflection would dominate a large round.
    if (!behind && topology.SerializeAsString() == view_.topology()->SerializeAsString()) return;
  }
  topology.set_version(NextTopologyVersion());
  Do(CreateTopology{std::move(topology)});
}

// ---- settings
// -----------------------------------------------------------------------------------------------------------

bool Planner::MayTakeBuckets(const ShardView& shard) const {
  return spec_.Override(shard.name).TakesBuckets();
}

Planner::AppliedVersions Planner::AppliedOnceAllServe() const {
  std::set<std::uint64_t> versions;
  for (const ShardView& shard : view_.shards()) {
    if (shard.role == Role::kNew) return std::nullopt;
    if (shard.declared == nullptr || shard.role == Role::kRetired) continue;
    if (shard.creating() && shard.role == Role::kKeep && shard.leader == nullptr)
      return std::nullopt;
    if (shard.leader != nullptr) versions.insert(shard.leader->topology_version());
  }
  return versions;
}

std::uint32_t Planner::DesiredWeight(const ShardView& shard, const AppliedVersions& applied) const {
  if (shard.role != Role::kKeep) return 0;
  const ShardOverride wish = spec_.Override(shard.name);
  const std::uint32_t weight = wish.policy == ShardPolicy::kDraining ? 0 : wish.weight;
  if (shard.settings == nullptr && !complete()) return weight;  // the first settings
  // A shard that took nothing so far may have retired meanwhile, which only it can tell.
  if (shard.weight() == 0 && shard.leader == nullptr) return 0;
  if (!shard.creating() || shard.weight() > 0) return weight;
  if (!complete()) return weight;
  // A new shard gets its weight when its split is closed, or, without a split, when all new shards
  // serve, everybody knows them, and routers reach them.
  if (splits_.by_split)
    return splits_.committed.contains(shard.uid) && !splits_.under_way ? weight : 0;
  if (!applied || !view_.RouterWithout(shard.leader->replica()).empty()) return 0;
  for (const std::uint64_t version : *applied) {
    if (!view_.Declares(version, shard.uid)) return 0;
  }
  return weight;
}

ShardUid Planner::ChooseRebalancer() const {
  const auto fit = [&](const ShardView& shard) {
    return shard.declared != nullptr && shard.role == Role::kKeep &&
           spec_.Override(shard.name).policy != ShardPolicy::kLocked;
  };
  switch (spec_.rebalancing.mode) {
    case RebalancingMode::kDisabled:
      return {};
    case RebalancingMode::kManual:
      for (const ShardView& shard : view_.shards()) {
        if (shard.declared != nullptr && shard.name == spec_.rebalancing.shard) return shard.uid;
      }
      return {};
    case RebalancingMode::kAutomatic:
      break;
  }
  const ShardUid current(view_.settings() == nullptr ? 0 : view_.settings()->rebalancer());
  const ShardView* now = view_.Find(current);
  if (now != nullptr && fit(*now)) {
    const auto led = seen_.led.find(current);
    if (now->leader != nullptr || (led != seen_.led.end() && now_ - led->second < kRebalancerGrace))
      return current;
  }
  for (const ShardView& shard : view_.shards()) {
    if (fit(shard) && (shard.leader != nullptr || !complete())) return shard.uid;
  }
  return now == nullptr || now->declared == nullptr ? ShardUid() : current;  // nobody is better
}

v1::Settings Planner::DesiredSettings() {
  v1::Settings settings;
  const AppliedVersions applied = AppliedOnceAllServe();
  for (const ShardView& shard : view_.shards()) {
    if (shard.declared == nullptr) continue;
    v1::ShardSettings* out = settings.add_shards();
    out->set_uid(shard.uid.value());
    out->set_weight(DesiredWeight(shard, applied));
    out->set_locked(shard.role == Role::kKeep &&
                    spec_.Override(shard.name).policy == ShardPolicy::kLocked);
  }
  const RebalancingSpec& r = spec_.rebalancing;
  switch (r.mode) {
    case RebalancingMode::kAutomatic:
      settings.set_mode(v1::REBALANCER_AUTOMATIC);
      break;
    case RebalancingMode::kManual:
      settings.set_mode(v1::REBALANCER_MANUAL);
      break;
    case RebalancingMode::kDisabled:
      settings.set_mode(v1::REBALANCER_DISABLED);
      break;
  }
  settings.set_rebalancer(ChooseRebalancer().value());
  settings.set_max_sending(r.max_sending);
  settings.set_max_receiving(r.max_receiving);
  settings.set_disbalance_threshold_percent(r.disbalance_threshold_percent);
  settings.set_max_freeze_millis(r.max_freeze_millis);
  settings.set_max_transfer_bytes_per_second(r.max_transfer_bytes_per_second);
  settings.set_leader_zone(spec_.leader_zone);
  std::set<std::string> closed = splits_.to_close;
  if (view_.settings() != nullptr) {
    closed.insert(view_.settings()->closed_splits().begin(),
                  view_.settings()->closed_splits().end());
  }
  for (const std::string& task : closed) settings.add_closed_splits(task);
  // The field stays absent until there are functions, because older operators reject it.
  if (functions_.next) {
    *settings.mutable_functions() = *functions_.next;
  } else if (view_.settings() != nullptr && view_.settings()->has_functions()) {
    *settings.mutable_functions() = view_.settings()->functions();
  }
  return settings;
}

void Planner::PlanSettings() {
  if (view_.topology() == nullptr || functions_.holds_settings) return;
  v1::Settings settings = DesiredSettings();
  if (view_.settings() != nullptr && view_.highest_settings() == view_.settings_version() &&
      SameButVersion(settings, *view_.settings())) {
    return;
  }
  settings.set_version(view_.highest_settings() + 1);
  Do(CreateSettings{std::move(settings)});
}

// ---- handing them out
// ---------------------------------------------------------------------------------------------------

void Planner::SpreadTopology() {
  const std::uint64_t version = view_.topology_version();
  if (version == 0) return;
  ApplyTopology apply;
  apply.version = version;
  for (const ShardView& shard : view_.shards()) {
    if (shard.declared == nullptr) continue;
    if (shard.leader != nullptr && shard.leader->topology_version() < version)
      apply.shards.push_back(shard.uid);
    if (shard.leader == nullptr && shard.formed) {
      WaitFor("leader of " + shard.name, fmt::format("waiting for a leader of {}", shard.name), "",
              fmt::format("next: apply topology {} and settings {}", version,
                          view_.settings_version()));
    }
  }
  if (apply.shards.empty()) return;
  std::string who;
  if (!view_.RoutersKnow(version, &who)) {
    return WaitFor(
        "routers",
        fmt::format("waiting for {} before applying topology {} to the storages", who, version),
        fmt::format("{} shards with an older topology", apply.shards.size()),
        "routers are updated before storages");
  }
  Do(std::move(apply));
}

void Planner::SpreadSettings() {
  const std::uint64_t version = view_.settings_version();
  for (const ShardView& shard : view_.shards()) {
    if (shard.declared == nullptr || shard.leader == nullptr ||
        shard.leader->settings_version() >= version)
      continue;
    Do(ApplySettings{version, shard.uid});
  }
}

}  // namespace etalon::controller
