#include "operator/plan/lost_replicas.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "operator/plan/facts.h"
#include "operator/plan/flaws.h"
#include "operator/plan/members.h"
#include "operator/plan/names.h"

namespace etalon::controller {
namespace {

// A node that is rebooted returns within this time.
constexpr Duration kRebootTime = std::chrono::minutes(5);
// The cache may show a new pod before its new node, and a pod needs a moment to move elsewhere.
constexpr Duration kGoneNodeGrace = std::chrono::seconds(10);
// Each replacement copies a whole shard.
constexpr std::size_t kMaxCopies = 2;

const Host& HostOf(const ReplicaView& replica) { return replica.seen->process.host; }

bool HasBeenDownFor(const Host& host, Duration time) {
  return host.down_for >= (host.gone ? kGoneNodeGrace : time);
}

std::string DescribeOutage(const ReplicaView& replica) {
  const Host& host = HostOf(replica);
  return fmt::format("pod {} is down: its node {} {}{}", replica.name, host.name,
                     host.gone ? "no longer exists" : "is not ready",
                     host.has_pod ? "" : " (" + replica.seen->process.last_words + ")");
}

// Whether the operator or the shard's leader hears from the storage.
bool Responds(const ShardView& shard, const ReplicaView& replica) {
  const v1::MemberInfo* member = MemberNamed(shard, replica.name);
  return replica.info != nullptr || replica.isolated ||
         (member != nullptr && Answers(*shard.leader, *member));
}

std::string ManualRemedy(const ShardView& shard, const ReplicaView& replica) {
  const Host& host = HostOf(replica);
  if (Responds(shard, replica))
    return "the storage itself still responds, so check the node's kubelet";
  const std::string node =
      host.gone
          ? "add a node if none is free"
          : fmt::format(
                "start the node, or make sure that it is off and run `kubectl delete node {}`",
                host.name);
  if (shard.leader == nullptr) {
    return fmt::format("{}, and keep the volume, because {} has no leader", node, shard.name);
  }
  return fmt::format(
      "{}; if the volume was local to that node, run `kubectl delete pvc data-{} --wait=false` in "
      "the collection's namespace",
      node, replica.name);
}

bool IsDown(const ReplicaView& replica) {
  return replica.seen != nullptr && HostOf(replica).down_for.has_value();
}

bool LacksAVoter(const ShardView& shard) {
  return shard.leader != nullptr && std::ranges::any_of(shard.replicas, [&](const auto& replica) {
           const v1::MemberInfo* member = MemberNamed(shard, replica.name);
           return member == nullptr || member->learner();
         });
}

class LostReplicas {
 public:
  LostReplicas(const CollectionSpec& spec, const Observed& seen, const View& view, Repairs repairs)
      : spec_(spec), seen_(seen), repairs_(std::move(repairs)) {
    for (const ShardView& shard : view.shards()) {
      if (LacksAVoter(shard)) copying_.insert(shard.uid);
      for (const ReplicaView& replica : shard.replicas) {
        if (IsDown(replica)) down_nodes_.insert(HostOf(replica).name);
      }
    }
  }

  void Plan(const ShardView& shard, const ReplicaView& replica) {
    const std::string outage = DescribeOutage(replica);
    // Deleting the claim has already started a repair.
    if (replica.corrupt() && shard.leader != nullptr) return Report(outage);
    if (!IsCovered(shard, replica)) {
      if (!HasBeenDownFor(HostOf(replica), kRebootTime)) return Report(outage);
      return Stall("NodeDown", outage + ": " + ManualRemedy(shard, replica));
    }
    const std::chrono::seconds after(spec_.replace_lost_replicas->after_seconds);
    const std::string waits =
        fmt::format("{}; it is replaced once it has been down for {} s", outage, after.count());
    if (!HasBeenDownFor(HostOf(replica), after)) return Report(waits);
    if (Responds(shard, replica))
      return Stall("NodeDown", outage + ": " + ManualRemedy(shard, replica));
    const v1::MemberInfo* member = MemberNamed(shard, replica.name);
    if (member != nullptr && !LeaderHasMissed(*shard.leader, *member, after)) return Report(waits);
    if (shard.leader == nullptr) return Block(outage, shard.name + " has no leader");
    if (const std::string why = WhyKept(shard, replica); !why.empty()) return Block(outage, why);
    if (!copying_.contains(shard.uid) && copying_.size() >= kMaxCopies)
      return Report(outage + "; it is replaced once other shards have finished copying");
    copying_.insert(shard.uid);
    Report(outage + "; it is being replaced");
    if (member == nullptr) return ReplaceVolume(replica);
    repairs_.removals.try_emplace(shard.uid,
                                  ChangeMember{shard.uid, v1::ChangeMembersRequest::REMOVE,
                                               MemberId(member->member()), replica.name});
  }

  Repairs Finish() { return std::move(repairs_); }

 private:
  bool IsCovered(const ShardView& shard, const ReplicaView& replica) const {
    return spec_.replace_lost_replicas && spec_.replicas_per_shard > 1 && !spec_.paused &&
           shard.declared != nullptr &&
           ReplicaOrdinal(spec_.name, shard.name, replica.name).value_or(~0U) <
               spec_.replicas_per_shard;
  }

  static bool LeaderHasMissed(const v1::InfoResponse& leader, const v1::MemberInfo& member,
                              Duration time) {
    const v1::MemberProgress* progress = FindProgress(leader, member.member());
    return progress != nullptr && std::chrono::milliseconds(progress->lag_millis()) >= time;
  }

  // Returns the rule that forbids the replacement, or an empty string. The shard has a leader.
  std::string WhyKept(const ShardView& shard, const ReplicaView& replica) const {
    if (IsDiverged(shard, replica)) return "it has diverged, and may have writes that others lack";
    if (down_nodes_.size() > spec_.replace_lost_replicas->max_lost_nodes) {
      return fmt::format("{} nodes are down, and maxLostNodes is {}", down_nodes_.size(),
                         spec_.replace_lost_replicas->max_lost_nodes);
    }
    std::uint32_t others = 0;
    for (const v1::MemberInfo& member : shard.leader->members()) {
      if (member.learner() || member.name() == replica.name) continue;
      const ReplicaView* other = shard.Find(member.name());
      if (other == nullptr || !other->formed() || !other->intact() ||
          !CaughtUp(*shard.leader, member)) {
        return fmt::format("{} is not a healthy voter either", member.name());
      }
      ++others;
    }
    if (2 * others <= spec_.replicas_per_shard) return shard.name + " has too few other voters";
    const std::string& zone = HostOf(replica).zone;
    if (HasFreeNode(shard, zone)) return "";
    return fmt::format("every usable node{} already has a replica of {}: add a node",
                       zone.empty() ? "" : " in zone " + zone, shard.name);
  }

  bool HasFreeNode(const ShardView& shard, const std::string& zone) const {
    std::set<std::string> taken;
    for (const ReplicaView& replica : shard.replicas) {
      if (replica.seen != nullptr && HostOf(replica).usable && HostOf(replica).zone == zone)
        taken.insert(HostOf(replica).name);
    }
    return seen_.usable_nodes && seen_.usable_nodes->contains(zone) &&
           seen_.usable_nodes->at(zone) > taken.size();
  }

  void ReplaceVolume(const ReplicaView& replica) {
    repairs_.steps.Do(ReplaceDisk{replica.name, replica.seen->process.instance});
  }
  void Report(std::string message) {
    repairs_.problems.push_back({Problem::kPending, "NodeDown", std::move(message)});
  }
  void Stall(std::string reason, std::string message) {
    repairs_.problems.push_back({Problem::kStalled, std::move(reason), std::move(message)});
  }
  void Block(const std::string& outage, const std::string& why) {
    Stall("ReplacementBlocked", fmt::format("{}; it is not replaced, because {}", outage, why));
  }

  const CollectionSpec& spec_;
  const Observed& seen_;
  Repairs repairs_;
  std::set<std::string> down_nodes_;
  std::set<ShardUid> copying_;
};

}  // namespace

Repairs PlanLostReplicas(const CollectionSpec& spec, const Observed& seen, const View& view,
                         Repairs repairs) {
  LostReplicas lost(spec, seen, view, std::move(repairs));
  for (const ShardView& shard : view.shards()) {
    for (const ReplicaView& replica : shard.replicas) {
      if (IsDown(replica)) lost.Plan(shard, replica);
    }
  }
  return lost.Finish();
}

}  // namespace etalon::controller
