#include "operator/platform/kubernetes/children.h"

#include <fmt/format.h>

#include <utility>

#include "kube/objects/content_digest.h"
#include "operator/platform/kubernetes/inventory.h"

namespace etalon::controller {
namespace {

struct Turns {
  std::vector<Children::Step> steps;
  std::size_t next = 0;
  Children::Done done;
};

void TakeTurn(const std::shared_ptr<Turns>& turns) {
  if (turns->next == turns->steps.size()) return turns->done(OkStatus());
  turns->steps[turns->next++]([turns](const Status& status) {
    if (!status.ok()) return turns->done(status);
    TakeTurn(turns);
  });
}

bool SameRecord(const Json& a, const Json& b) {
  const auto first = kube::Decode<kube::ConfigMap>(a);
  const auto second = kube::Decode<kube::ConfigMap>(b);
  return first.ok() && second.ok() && first->data == second->data;
}

}  // namespace

struct Children::Writing {
  kube::Resource resource;
  Json wanted;
  ReplicaCount replicas = ReplicaCount::kSet;
  Done done;
  // Other controllers update the status of an object between our read and our write.
  int attempts_left = 4;

  const std::string& name() const { return kube::TextAt(wanted, {"metadata", "name"}); }
};

Status NameConflict(const kube::Resource& resource, const kube::Meta& other,
                    const OwnerRef& owner) {
  const std::string collection = other.Label(kCollectionLabel);
  std::string whose = "was not created by this collection: delete or rename one of the two";
  if (!collection.empty() && collection != owner.name) {
    whose = fmt::format("belongs to the collection {}: create this collection with another name",
                        collection);
  } else if (!collection.empty() && other.owner_uid.empty() &&
             !other.Annotation(kIntentAnnotation).empty()) {
    const std::string id = other.Annotation(kCollectionIdAnnotation);
    whose = fmt::format(
        "was left by an earlier collection of this name: delete it, or adopt it with the "
        "annotation etalon.dev/adopt: {}",
        id.empty() ? "<collection ID>" : id);
  }
  return {Code::kAlreadyExists, Reason::kNone,
          fmt::format("{} {} already exists and {}", resource.kind, other.name, whose)};
}

bool IsRejection(const Status& status) {
  return status.code() == Code::kAlreadyExists || status.code() == Code::kPermissionDenied ||
         status.code() == Code::kInvalidArgument;
}

void Children::InTurn(std::vector<Step> steps, Done done) {
  TakeTurn(std::make_shared<Turns>(Turns{std::move(steps), 0, std::move(done)}));
}

// The cache gets the result at once, so that the next round sees the write.
kube::Client::Done Children::Noting(Done done) {
  return tasks_.Bind([this, done = std::move(done)](const Result<Json>& result) mutable {
    if (result.ok()) cluster_.TakeOver(*result);
    done(result.status());
  });
}

void Children::Read(const kube::Resource& resource, const std::string& name,
                    kube::Client::Done done) {
  cluster_.client.Get(resource, {owner_.ns, name},
                      tasks_.Bind([done = std::move(done)](Result<Json> result) mutable {
                        if (result.status().code() == Code::kNotFound) return done(Json());
                        done(std::move(result));
                      }));
}

void Children::ReadOwner(kube::Client::Done done) {
  Read(kube::kCollections, owner_.name,
       [this, done = std::move(done)](Result<Json> result) mutable {
         if (result.ok() && kube::TextAt(*result, {"metadata", "uid"}) != owner_.uid)
           return done(NotFound("the collection has been deleted"));
         done(std::move(result));
       });
}

void Children::IfPodOf(const kube::Meta& deployment, const kube::Meta& pod, Step step, Done done) {
  const std::string hash = pod.Label("pod-template-hash");
  Read(kube::kReplicaSets, deployment.name + "-" + hash,
       [deployment_uid = deployment.uid, set_uid = pod.owner_uid,
        may_outlive_set = pod.deleting && !hash.empty(), step = std::move(step),
        done = std::move(done)](const Result<Json>& live) mutable {
         if (!live.ok()) return done(live.status());
         if (live->is_null() && may_outlive_set) return step(std::move(done));
         const Result<kube::Other> set = kube::Decode<kube::Other>(*live);
         if (!set.ok() || set->meta.uid != set_uid || set->meta.owner_uid != deployment_uid)
           return done(OkStatus());
         step(std::move(done));
       });
}

void Children::Write(const kube::Resource& resource, Json wanted, ReplicaCount replicas,
                     Done done) {
  Attempt(std::make_shared<Writing>(
      Writing{resource, Stamped(owner_, std::move(wanted)), replicas, std::move(done)}));
}

void Children::Attempt(const std::shared_ptr<Writing>& writing) {
  Read(writing->resource, writing->name(), [this, writing](const Result<Json>& live) {
    if (!live.ok()) return writing->done(live.status());
    if (!live->is_null()) return OnRead(writing, *live);
    cluster_.client.Create(
        writing->resource, writing->wanted,
        tasks_.Bind([this, writing](const Result<Json>& result) { OnWritten(writing, result); }));
  });
}

void Children::OnRead(const std::shared_ptr<Writing>& writing, const Json& live) {
  const Result<kube::Other> decoded = kube::Decode<kube::Other>(live);
  if (!decoded.ok()) return writing->done(decoded.status());
  const kube::Meta& meta = decoded->meta;
  const bool ours = IsChildOf(owner_, meta);
  // The garbage collector is about to delete what a deleted predecessor still controls.
  if (meta.deleting ||
      (!ours && !meta.owner_uid.empty() && meta.Label(kCollectionLabel) == owner_.name &&
       !meta.Annotation(kIntentAnnotation).empty())) {
    return writing->done(
        Unavailable(Reason::kNone, fmt::format("the previous {} {} is still being deleted",
                                               writing->resource.kind, meta.name)));
  }
  if (!ours) return writing->done(NameConflict(writing->resource, meta, owner_));
  if (writing->wanted.contains("immutable") && !SameRecord(live, writing->wanted)) {
    // The caller did not know this record. With its labels restored, the watch will deliver it.
    const Json labels = {{"metadata", {{"labels", writing->wanted.at("metadata").at("labels")}}}};
    return Patch(writing->resource, meta, labels, [writing](const Status&) {
      writing->done(FailedPrecondition(
          Reason::kTopologyConflict,
          writing->name() + " already exists with different content; a version cannot be reused"));
    });
  }
  if (writing->replicas == ReplicaCount::kKeep && IsCurrent(meta, writing->wanted)) {
    ++cluster_.applies_unchanged;
    cluster_.TakeOver(live);
    return writing->done(OkStatus());
  }
  Json change = RepairPatch(live, writing->wanted, writing->replicas);
  if (change.empty()) return OnWritten(writing, live);  // only the digest is missing
  auto patch = [this, writing, meta, change = std::move(change)] {
    cluster_.client.Patch(
        writing->resource, meta.key(), change, {meta.uid, meta.resource_version}, "",
        tasks_.Bind([this, writing](const Result<Json>& result) { OnWritten(writing, result); }));
  };
  if (meta.owner_uid == owner_.uid) return patch();
  // `kubectl delete --cascade=orphan` removes owner references on purpose.
  ReadOwner([writing, patch = std::move(patch)](const Result<Json>& owner) {
    if (!owner.ok()) return writing->done(owner.status());
    if (!kube::TextAt(*owner, {"metadata", "deletionTimestamp"}).empty())
      return writing->done(NotFound("the collection is being deleted"));
    patch();
  });
}

void Children::OnWritten(const std::shared_ptr<Writing>& writing, const Result<Json>& result) {
  if (const Code code = result.status().code();
      code == Code::kAborted || code == Code::kAlreadyExists) {
    if (--writing->attempts_left > 0) return Attempt(writing);
    return writing->done(Aborted(Reason::kNone, result.status().message()));
  }
  if (!result.ok()) return writing->done(result.status());
  ++cluster_.applies_changed;
  cluster_.TakeOver(*result);
  if (writing->wanted.contains("immutable")) return writing->done(OkStatus());
  const Json digest = {
      {"metadata", {{"annotations", {{kContentAnnotation, ToHex(kube::ContentDigest(*result))}}}}}};
  cluster_.client.Patch(writing->resource, kube::KeyOf(*result), digest,
                        {kube::TextAt(*result, {"metadata", "uid"}), ""}, "",
                        Noting(std::move(writing->done)));
}

void Children::Create(const kube::Resource& resource, const Json& object, Done done) {
  cluster_.client.Create(resource, object,
                         Noting([done = std::move(done)](const Status& status) mutable {
                           const bool exists = status.code() == Code::kAlreadyExists;
                           done(exists ? Aborted(Reason::kNone, status.message()) : status);
                         }));
}

void Children::Patch(const kube::Resource& resource, const kube::Meta& meta, const Json& patch,
                     Done done) {
  cluster_.client.Patch(resource, meta.key(), patch, {meta.uid, ""}, "", Noting(std::move(done)));
}

void Children::Remove(const kube::Resource& resource, const kube::Meta& meta, Done done,
                      kube::Client::Dependents dependents) {
  cluster_.client.Delete(resource, meta.key(), {meta.uid, ""}, dependents, Noting(std::move(done)));
}

void Children::ForceRemovePod(const kube::Meta& meta, Done done) {
  cluster_.client.Delete(kube::kPods, meta.key(), {meta.uid, ""},
                         kube::Client::Dependents::kBackground, Noting(std::move(done)),
                         /*without_grace=*/true);
}

}  // namespace etalon::controller
