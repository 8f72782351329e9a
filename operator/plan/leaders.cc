#include "operator/plan/leaders.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <string>
#include <variant>
#include <vector>

#include "operator/plan/members.h"
#include "proto/alerts.h"

namespace etalon::controller {
namespace {

// Storages do not hand over to one whose disk takes no writes.
bool TakesWrites(const v1::InfoResponse& replica) {
  return !HasAlert(replica, AlertCode::kDiskFull) && !HasAlert(replica, AlertCode::kStoreFailure);
}

}  // namespace

const v1::MemberInfo* Successor(const View& view, const v1::InfoResponse& leader,
                                const std::function<bool(const v1::MemberInfo&)>& may) {
  const ShardView* shard = view.Find(ShardUid(leader.shard()));
  const auto fits = [&](const v1::MemberInfo& m) {
    const ReplicaView* replica = shard == nullptr ? nullptr : shard->Find(m.name());
    return may(m) && (replica == nullptr || replica->info == nullptr ||
                      (replica->intact() && TakesWrites(*replica->info) &&
                       !replica->seen->process.disk_doomed));
  };
  const v1::MemberInfo* reached = BestSuccessor(leader, [&](const v1::MemberInfo& m) {
    return fits(m) && view.RouterWithOnly(leader.replica(), m.name()).empty();
  });
  return reached != nullptr ? reached : BestSuccessor(leader, fits);
}

Steps KeepLeadersReachable(const View& view, Steps steps) {
  std::erase_if(steps.actions, [&](const Action& action) {
    const auto* transfer = std::get_if<TransferLeader>(&action);
    if (transfer == nullptr) return false;
    const ShardView& shard = *view.Find(transfer->shard);
    const std::string router = view.RouterWithOnly(shard.leader->replica(), transfer->to);
    if (router.empty()) return false;
    steps.WaitFor("reach " + transfer->to,
                  fmt::format("waiting for router {} to reach {}, which is to lead {}", router,
                              transfer->to, shard.name),
                  "", kConnectionAdvice);
    return true;
  });
  return steps;
}

Steps PlanLeaderZones(const CollectionSpec& spec, const View& view,
                      const std::vector<Action>& actions) {
  Steps steps;
  // An object that cannot be written does not concern the leaders.
  const auto busy = [](const Action& action) { return !std::holds_alternative<Declare>(action); };
  if (spec.leader_zone.empty() || std::any_of(actions.begin(), actions.end(), busy)) return steps;
  for (const ShardView& shard : view.shards()) {
    if (shard.role != Role::kKeep || shard.leader == nullptr || shard.declared == nullptr) continue;
    const auto zone = [&](const std::string& name) {
      for (const v1::ReplicaInfo& r : shard.declared->replicas()) {
        if (r.name() == name) return r.zone();
      }
      return std::string();
    };
    if (zone(shard.leader->replica()) == spec.leader_zone) continue;
    const v1::MemberInfo* there = Successor(view, *shard.leader, [&](const v1::MemberInfo& m) {
      return zone(m.name()) == spec.leader_zone;
    });
    // A transfer that would have to wait must not hold up those of the other shards.
    if (there != nullptr && view.RouterWithOnly(shard.leader->replica(), there->name()).empty()) {
      steps.Do(TransferLeader{shard.uid, there->name()});  // one at a time
      return steps;
    }
  }
  return steps;
}

}  // namespace etalon::controller
