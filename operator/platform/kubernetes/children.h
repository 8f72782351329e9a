// All writes to the objects of one collection. An object is read before it is written and must
// prove to be ours. Creation fails if the name is taken, and every change names the UID that was
// checked, so no race can hit another object.
//
// Threads: everything on the executor. Callbacks that are open when this is destroyed never run.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "env/task_scope.h"
#include "operator/platform/kubernetes/cluster.h"
#include "operator/platform/kubernetes/repair.h"

namespace etalon::controller {

class Children {
 public:
  using Done = UniqueFunction<void(const Status&)>;
  using Step = std::function<void(Done)>;
  // Runs the steps one after the other, until one fails.
  static void InTurn(std::vector<Step> steps, Done done);

  // Both arguments outlive this.
  Children(Cluster& cluster, const OwnerRef& owner) : cluster_(cluster), owner_(owner) {}

  // Creates or repairs an object. ALREADY_EXISTS if the name is taken by one that is not ours, and
  // FAILED_PRECONDITION if an immutable record exists with other content.
  void Write(const kube::Resource& resource, Json wanted, ReplicaCount replicas, Done done);
  // Never changes an existing object. ABORTED if there is one.
  void Create(const kube::Resource& resource, const Json& object, Done done);
  // These two are for objects that the caller knows to be ours.
  void Patch(const kube::Resource& resource, const kube::Meta& meta, const Json& patch, Done done);
  void Remove(const kube::Resource& resource, const kube::Meta& meta, Done done,
              kube::Client::Dependents dependents = kube::Client::Dependents::kBackground);
  // For a pod of ours whose kubelet is down. Its containers may still run afterwards.
  void ForceRemovePod(const kube::Meta& meta, Done done);

  // Runs `step` only if the pod belongs to the Deployment through a ReplicaSet. A terminating pod
  // may have outlived that.
  void IfPodOf(const kube::Meta& deployment, const kube::Meta& pod, Step step, Done done);

  // From the API server, not from a cache. An absent object is null.
  void Read(const kube::Resource& resource, const std::string& name, kube::Client::Done done);
  // The same for the collection itself. NOT_FOUND if it is gone or has been replaced.
  void ReadOwner(kube::Client::Done done);

 private:
  struct Writing;
  void Attempt(const std::shared_ptr<Writing>& writing);
  void OnRead(const std::shared_ptr<Writing>& writing, const Json& live);
  void OnWritten(const std::shared_ptr<Writing>& writing, const Result<Json>& result);
  kube::Client::Done Noting(Done done);

  Cluster& cluster_;
  const OwnerRef& owner_;
  TaskScope tasks_;
};

// Whether a write has failed for a reason that repeating it does not remove.
bool IsRejection(const Status& status);

// ALREADY_EXISTS, with a message that names the object and its apparent owner.
Status NameConflict(const kube::Resource& resource, const kube::Meta& other, const OwnerRef& owner);

}  // namespace etalon::controller
