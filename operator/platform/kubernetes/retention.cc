#include "operator/platform/kubernetes/retention.h"

#include <algorithm>
#include <utility>

#include "operator/platform/kubernetes/identity.h"
#include "operator/platform/kubernetes/volumes.h"

namespace etalon::controller {
namespace {

bool HasFinalizer(const kube::Collection& object, const std::string& finalizer) {
  return std::find(object.finalizers.begin(), object.finalizers.end(), finalizer) !=
         object.finalizers.end();
}

// Earlier operators gave claims an owner reference, also claims of other collections.
const kube::Meta* ReferringClaim(const Cluster& cluster, const kube::Meta& collection) {
  for (const auto& [name, claim] :
       cluster.claims.In(Cluster::GroupOf(collection.ns, collection.name))) {
    if (claim.meta.owner_uid == collection.uid && !claim.meta.deleting) return &claim.meta;
  }
  return nullptr;
}

// These are left by --cascade=orphan, or belong to an adoption that has not been carried out.
bool HasOrphans(const Inventory& inventory) {
  const auto sets = inventory.Sets();
  const auto records = inventory.Records();
  return std::any_of(sets.begin(), sets.end(),
                     [](const auto* set) { return set->meta.owner_uid.empty(); }) ||
         std::any_of(records.begin(), records.end(),
                     [](const auto& record) { return record.second->meta.owner_uid.empty(); });
}

}  // namespace

bool IsRetentionSettled(const Cluster& cluster, const kube::Collection& object, const Json& spec) {
  return HasFinalizer(object, kVolumesFinalizer) == DeletesVolumes(spec, "whenDeleted") &&
         ReferringClaim(cluster, object.meta) == nullptr;
}

Retention::Retention(Cluster& cluster, const Clock& clock, Executor& executor, Random random,
                     Logger& log, OwnerRef owner)
    : cluster_(cluster),
      clock_(clock),
      executor_(executor),
      random_(random),
      log_(log),
      owner_(std::move(owner)) {}

void Retention::Sync(OwnerRef owner) {
  owner_ = std::move(owner);
  if (!busy_) Step();
}

void Retention::Step() {
  const auto& objects = cluster_.collections.In(inventory_.group());
  if (objects.empty() || objects.begin()->second.meta.uid != owner_.uid) return;
  const kube::Collection& object = objects.begin()->second;
  const bool has = HasFinalizer(object, kVolumesFinalizer);
  const bool wants = DeletesVolumes(Json::parse(object.spec.Text()), "whenDeleted");
  const auto finish = [this](const Status& status) { Finish(status); };
  busy_ = true;
  if (wants && !has && !object.meta.deleting) return SetFinalizer(object, true, finish);
  if (const kube::Meta* claim = ReferringClaim(cluster_, object.meta))
    return Disown(*claim, finish);
  if (has && object.meta.deleting) return Finalize(finish);
  if (has && !wants) return SetFinalizer(object, false, finish);
  busy_ = false;
}

// Even a success pauses briefly, because the cache may not show the result yet.
void Retention::Finish(const Status& status) {
  if (status.ok()) {
    backoff_.Reset();
  } else if (status.code() != Code::kAborted && status.code() != Code::kNotFound) {
    log_.Warning("retention_failed",
                 {{"collection", inventory_.group()}, {"why", status.message()}});
  }
  const Duration pause = status.ok() ? std::chrono::milliseconds(20) : backoff_.Next(random_);
  executor_.PostAt(clock_.Now() + pause, tasks_.Bind([this] {
    busy_ = false;
    Step();
  }));
}

// A merge patch replaces a list as a whole, so it must name the version that it is based on.
void Retention::SetFinalizer(const kube::Collection& object, bool present, Children::Done done) {
  std::vector<std::string> finalizers = object.finalizers;
  std::erase(finalizers, std::string(kVolumesFinalizer));
  if (present) finalizers.emplace_back(kVolumesFinalizer);
  Json patch;
  patch["metadata"]["resourceVersion"] = object.meta.resource_version;
  patch["metadata"]["finalizers"] = finalizers;
  children_.Patch(kube::kCollections, object.meta, patch, std::move(done));
}

void Retention::Disown(const kube::Meta& claim, Children::Done done) {
  children_.Read(kube::kClaims, claim.name,
                 [this, claim, done = std::move(done)](const Result<Json>& live) mutable {
                   if (!live.ok()) return done(live.status());
                   if (live->is_null()) return done(NotFound("the claim is gone"));
                   Json kept = Json::array();
                   const Json& meta = live->at("metadata");
                   for (const Json& reference : meta.value("ownerReferences", Json::array())) {
                     if (reference.at("uid") != owner_.uid) kept.push_back(reference);
                   }
                   Json patch;
                   patch["metadata"]["resourceVersion"] = meta.at("resourceVersion");
                   patch["metadata"]["ownerReferences"] = kept.empty() ? Json() : kept;
                   children_.Patch(kube::kClaims, claim, patch, std::move(done));
                 });
}

// The StatefulSets go first, because they would create the claims again.
std::vector<Children::Step> Retention::Deletions() {
  std::vector<Children::Step> steps;
  const auto remove = [&](const kube::Resource& resource, const kube::Meta& meta) {
    if (meta.deleting) return;
    steps.emplace_back([this, resource, meta](Children::Done next) {
      children_.Remove(resource, meta, std::move(next));
    });
  };
  for (const kube::StatefulSet* set : inventory_.Sets()) remove(kube::kStatefulSets, set->meta);
  for (const auto& [name, claim] : cluster_.claims.In(inventory_.group())) {
    if (IsClaimOf(owner_, claim)) remove(kube::kClaims, claim.meta);
  }
  return steps;
}

// The cache may lag, so the policy is read from the API server. `--cascade=orphan` keeps
// everything. It shows as a finalizer until the children have lost their owner references.
void Retention::Finalize(Children::Done done) {
  children_.ReadOwner([this, done = std::move(done)](const Result<Json>& live) mutable {
    if (!live.ok()) return done(live.status());
    Result<kube::Collection> object = kube::Decode<kube::Collection>(*live);
    if (!object.ok()) return done(object.status());
    children_.Read(
        kube::kConfigMaps, IdentityName(owner_.name),
        [this, object = *std::move(object),
         done = std::move(done)](const Result<Json>& child) mutable {
          if (!child.ok()) return done(child.status());
          const bool orphaned =
              HasFinalizer(object, "orphan") || HasOrphans(inventory_) ||
              (!child->is_null() && !child->at("metadata").contains("ownerReferences"));
          std::vector<Children::Step> steps;
          if (!orphaned && DeletesVolumes(Json::parse(object.spec.Text()), "whenDeleted"))
            steps = Deletions();
          steps.emplace_back([this, object](Children::Done next) {
            SetFinalizer(object, false, std::move(next));
          });
          Children::InTurn(std::move(steps), std::move(done));
        });
  });
}

}  // namespace etalon::controller
