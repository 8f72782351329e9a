// Applies volumeRetention.whenDeleted of one collection. It works whether or not the collection is
// paused, stalled or valid.
//
// Claims have no owner reference, so the garbage collector never deletes one. While the policy is
// Delete, the collection has a finalizer, and the operator deletes the claims. With Retain there is
// none, so a deletion does not need the operator.
//
// Threads: everything on the executor.
#pragma once

#include <string>
#include <vector>

#include "common/logger.h"
#include "common/random.h"
#include "env/task_scope.h"
#include "operator/platform/kubernetes/children.h"
#include "operator/platform/kubernetes/inventory.h"

namespace etalon::controller {

class Retention {
 public:
  Retention(Cluster& cluster, const Clock& clock, Executor& executor, Random random, Logger& log,
            OwnerRef owner);

  // Call this whenever the collection or one of its objects has changed.
  void Sync(OwnerRef owner);
  const std::string& uid() const { return owner_.uid; }

 private:
  void Step();
  void Finish(const Status& status);
  void SetFinalizer(const kube::Collection& object, bool present, Children::Done done);
  void Disown(const kube::Meta& claim, Children::Done done);
  void Finalize(Children::Done done);
  std::vector<Children::Step> Deletions();

  Cluster& cluster_;
  const Clock& clock_;
  Executor& executor_;
  Random random_;
  Logger& log_;
  OwnerRef owner_;
  const Inventory inventory_{cluster_, owner_};
  Children children_{cluster_, owner_};
  Backoff backoff_{std::chrono::milliseconds(200), std::chrono::seconds(10)};
  bool busy_ = false;
  TaskScope tasks_;
};

// Whether Retention has nothing left to do for a collection that is not being deleted.
bool IsRetentionSettled(const Cluster& cluster, const kube::Collection& object, const Json& spec);

}  // namespace etalon::controller
