#include "sim/scenarios/replacement_watch.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

namespace etalon::sim {
namespace {

// Kubernetes takes 40 s to notice that a machine is off.
constexpr Duration kUntilNodeIsMissed = std::chrono::seconds(50);
// The operator may act on an observation for this long.
constexpr Duration kStaleObservation = std::chrono::seconds(5);

std::string SetOfPod(const NodeName& pod) { return pod.substr(0, pod.rfind('-')); }

}  // namespace

ReplacementWatch::ReplacementWatch(KubeWorld& kube, Collection& collection, Duration after)
    : kube_(kube), collection_(collection), after_(after) {
  kube_.server.Subscribe(*this);
}

void ReplacementWatch::PowerOff(const std::string& node) {
  off_since_.emplace(node, kube_.world.now());
  kube_.StopNode(node);
}

void ReplacementWatch::PowerOn(const std::string& node) {
  if (IsOffFor(node, after_)) returned_at_[node] = kube_.world.now();
  off_since_.erase(node);
  kube_.StartNode(node);
}

const std::string& ReplacementWatch::Check() {
  if (kube_.world.now() >= next_check_) Sample();
  return violation_;
}

void ReplacementWatch::Sample() {
  next_check_ = kube_.world.now() + std::chrono::milliseconds(20);
  for (const int shard : collection_.shards()) {
    const bucket::StateMachine* leader = collection_.LeaderState(shard);
    if (leader == nullptr) continue;
    Led now{kube_.world.now(), {}};
    for (const v1::MemberInfo& member : leader->members()) now.members.insert(member.name());
    Led& known = shards_[SetOfPod(*now.members.begin())];
    for (const NodeName& member : known.members) {
      if (!now.members.contains(member)) CheckIsLost(member, "removed " + member);
    }
    known = std::move(now);
  }
}

void ReplacementWatch::OnChange(const Change& change) {
  const std::string_view kind = change.kind->resource.kind;
  if (kind == kube::kPods.kind && change.after) {
    const std::string& node = TextAt(*change.after, {"spec", "nodeName"});
    if (!node.empty()) nodes_[change.key.name] = node;
  }
  if (kube_.server.caller().empty() || kind != kube::kClaims.kind || !change.before ||
      IsDeleting(*change.before) || (change.after && !IsDeleting(*change.after))) {
    return;
  }
  Sample();
  ++deleted_claims_;
  const NodeName pod = change.key.name.substr(change.key.name.find('-') + 1);
  const std::string deed = "deleted the volume of " + pod;
  CheckIsLost(pod, deed);
  const Led& shard = shards_[SetOfPod(pod)];
  if (shard.members.contains(pod)) violation_ = "the operator " + deed + ", which is a member";
  if (kube_.world.now() - shard.at > kStaleObservation)
    violation_ = "the operator " + deed + ", whose shard has no leader";
}

bool ReplacementWatch::IsOffFor(const std::string& node, Duration time) const {
  const auto off = off_since_.find(node);
  return off != off_since_.end() && kube_.world.now() - off->second >= time;
}

void ReplacementWatch::CheckIsLost(const NodeName& pod, const std::string& deed) {
  const auto returned = returned_at_.find(nodes_[pod]);
  const bool just_returned =
      returned != returned_at_.end() && kube_.world.now() - returned->second < kStaleObservation;
  // The leader counts from the last message that it has had.
  if (!just_returned && !IsOffFor(nodes_[pod], after_ - std::chrono::seconds(1)))
    violation_ = "the operator " + deed + ", whose machine has not been off for long enough";
  const auto is_also_lost = [&](const auto& other) {
    return other.first.find("-shard-") != std::string::npos && other.second != nodes_[pod] &&
           IsOffFor(other.second, kUntilNodeIsMissed);
  };
  if (std::ranges::any_of(nodes_, is_also_lost))
    violation_ = "the operator " + deed + " although two nodes are down";
}

}  // namespace etalon::sim
