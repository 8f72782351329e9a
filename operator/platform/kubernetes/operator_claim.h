// Decides which operator manages a collection that several watch (docs/internals/operator.md). An
// operator cannot read another one's Lease, so they use the collection's status.operator.
//
// Threads: everything on the executor.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "common/logger.h"
#include "common/random.h"
#include "env/task_scope.h"
#include "operator/platform/kubernetes/cluster.h"

namespace etalon::controller {

// A contender takes over after this time without a response, and asks again this long after one.
inline constexpr Duration kContestTimeout = std::chrono::seconds(60);

// The content of status.operator. An operator is named by its Lease.
struct ClaimRecord {
  std::string name;
  std::string contender = {};
  bool contested = false;  // The contender is waiting for a response.

  static ClaimRecord Of(const kube::Collection& object);
  bool operator==(const ClaimRecord&) const = default;
};

struct ClaimChange {
  ClaimRecord record;
  Duration after = {};  // It is due when the present record has been unchanged for this long.
};

// What the operator `self` writes next, if anything. Pure.
std::optional<ClaimChange> NextClaim(const ClaimRecord& present, const std::string& self);

// Keeps the record of one collection.
class OperatorClaim {
 public:
  // The references outlive this. `wake` asks for another call of Sync.
  OperatorClaim(Cluster& cluster, const Clock& clock, Executor& executor, Random random,
                Logger& log, std::string self, std::function<void()> wake)
      : cluster_(cluster),
        clock_(clock),
        executor_(executor),
        random_(random),
        log_(log),
        self_(std::move(self)),
        wake_(std::move(wake)) {}

  // Call this whenever the collection has changed.
  void Sync(const kube::Collection& object);
  // As of the last Sync.
  bool ours() const { return record_.name == self_ || (record_.name.empty() && unrecordable_); }
  const ClaimRecord& record() const { return record_; }

 private:
  void Write(const kube::Meta& meta, const ClaimRecord& wanted);
  void WakeAt(SteadyTime time);

  Cluster& cluster_;
  const Clock& clock_;
  Executor& executor_;
  Random random_;
  Logger& log_;
  const std::string self_;
  const std::function<void()> wake_;
  std::string uid_;
  std::string resource_version_;
  ClaimRecord record_;
  SteadyTime since_;           // When `record_` was first seen.
  bool unrecordable_ = false;  // A write has failed, or an older CRD has dropped the field.
  bool writing_ = false;
  Backoff backoff_{std::chrono::milliseconds(500), kContestTimeout / 4};
  // Each update of the status can cause a conflict, so a response gets many attempts in its time.
  Backoff conflict_backoff_{std::chrono::milliseconds(100), kContestTimeout / 30};
  SteadyTime not_before_ = SteadyTime::min();
  std::optional<SteadyTime> wake_at_;
  TaskScope timer_;
  TaskScope tasks_;
};

}  // namespace etalon::controller
