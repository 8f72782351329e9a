#include "operator/platform/kubernetes/replica_starter.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "operator/plan/names.h"

namespace etalon::controller {

Status ReplicaStarter::CheckClaim(const kube::Meta* claim, const StartStorage& action,
                                  Facts facts) const {
  if (claim == nullptr) {
    if (!facts.no_new_claims) return OkStatus();
    return Unavailable(Reason::kNone,
                       "no volume is created while volumes of another collection are in the way");
  }
  if (claim->deleting)
    return Unavailable(Reason::kNone, "the old volume " + claim->name + " is still being deleted");
  const bool ours = HasShardUidOf(owner_, action.shard, *claim);
  if (!ours && claim->Label(kCollectionLabel) != owner_.name && !facts.adopting) {
    return {Code::kAlreadyExists, Reason::kNone,
            fmt::format("PersistentVolumeClaim {} already exists and was not created by this "
                        "collection: delete it, or hand it over with the label {}={}",
                        claim->name, kCollectionLabel, owner_.name)};
  }
  // Its data is outdated. It rejoins as a learner, which needs a leader.
  if (ours && !claim->Annotation(kGivenUpAnnotation).empty() && !action.shard_is_led) {
    return Unavailable(Reason::kNone,
                       fmt::format("the old volume {} is not used until {} has a leader",
                                   claim->name, action.shard));
  }
  return OkStatus();
}

Status ReplicaStarter::CheckPod(const kube::Meta* pod, const StartStorage& action) const {
  if (pod == nullptr || pod->deleting || HasShardUidOf(owner_, action.shard, *pod))
    return OkStatus();
  if (pod->Label(kCollectionLabel) == owner_.name && !pod->owner_uid.empty())
    return Unavailable(Reason::kNone,
                       "Pod " + pod->name + " of an earlier collection still exists");
  return NameConflict(kube::kPods, *pod, owner_);
}

Children::Step ReplicaStarter::Checking(const kube::Resource& resource, const std::string& name,
                                        Check check) {
  return [this, resource, name, check = std::move(check)](Children::Done next) {
    children_.Read(resource, name,
                   [check, next = std::move(next)](const Result<Json>& live) mutable {
                     if (!live.ok()) return next(live.status());
                     if (live->is_null()) return next(check(nullptr));
                     const Result<kube::Other> object = kube::Decode<kube::Other>(*live);
                     next(object.ok() ? check(&object->meta) : object.status());
                   });
  };
}

void ReplicaStarter::Start(const StartStorage& action, Facts facts, CreateSet create,
                           Children::Done done) {
  const std::string name = ShardSetName(owner_.name, action.shard);
  const kube::StatefulSet* set = inventory_.Set(name);
  if (set != nullptr &&
      (set->meta.deleting || set->selector.At(kShardUidLabel) != ToHex(action.uid.value()))) {
    return done(
        Unavailable(Reason::kNone, "the previous StatefulSet " + name + " is still being deleted"));
  }
  const auto have = static_cast<std::uint32_t>(set == nullptr ? 0 : std::max(set->replicas, 0));
  const std::uint32_t needed =
      ReplicaOrdinal(owner_.name, action.shard, action.name).value_or(0) + 1;
  // Another start of this shard will include this replica, or the next round asks again.
  if (needed <= have || starting_.contains(name)) return done(OkStatus());

  // All replicas start at once, up to the first whose claim is known to be in the way.
  const auto& claims = cluster_.claims.In(inventory_.group());
  const auto replica = [&](std::uint32_t i) { return ReplicaName(owner_.name, action.shard, i); };
  std::uint32_t replicas = have;
  for (; replicas < std::max(needed, facts.replicas); ++replicas) {
    const auto claim = claims.find(ClaimName(replica(replicas)));
    const Status status =
        CheckClaim(claim == claims.end() ? nullptr : &claim->second.meta, action, facts);
    if (!status.ok() && replicas < needed) return done(status);
    if (!status.ok()) break;
  }
  std::vector<Children::Step> steps;
  for (std::uint32_t i = have; i < replicas; ++i) {
    steps.push_back(Checking(kube::kClaims, ClaimName(replica(i)),
                             [this, action, facts](const kube::Meta* claim) {
                               return CheckClaim(claim, action, facts);
                             }));
    steps.push_back(Checking(kube::kPods, replica(i), [this, action](const kube::Meta* pod) {
      return CheckPod(pod, action);
    }));
  }
  if (set == nullptr) {
    steps.emplace_back([create = std::move(create), replicas](Children::Done next) {
      create(replicas, std::move(next));
    });
  } else {
    steps.emplace_back([this, meta = set->meta, replicas](Children::Done next) {
      children_.Patch(kube::kStatefulSets, meta, {{"spec", {{"replicas", replicas}}}},
                      std::move(next));
    });
  }
  starting_.insert(name);
  Children::InTurn(std::move(steps),
                   [this, name, done = std::move(done)](const Status& status) mutable {
                     starting_.erase(name);
                     done(status);
                   });
}

}  // namespace etalon::controller
