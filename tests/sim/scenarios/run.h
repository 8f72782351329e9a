// How scenarios let time pass: the invariants are checked all the while. And the end of a run:
// everything healed, settled and compared.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "sim/checkers/copy_watch.h"
#include "sim/checkers/log_watch.h"
#include "sim/checkers/ownership_watch.h"
#include "sim/collection.h"
#include "sim/scenarios/scenario.h"
#include "sim/workloads/workload.h"

namespace etalon::sim {

class FeedWorkload;
struct FeedOptions;

class CheckedRun {
 public:
  // Disks may be lost, but of no shard a majority; kLossy: that too, so that only what is so at one
  // instant is checked.
  enum class Disks : unsigned char { kKept, kLossy };
  // From now on everything is checked after each event of the world. If the run HasFeed and the
  // journals are on, it watches them.
  explicit CheckedRun(Collection& collection, Disks disks = Disks::kKept);
  ~CheckedRun();
  CheckedRun(const CheckedRun&) = delete;
  CheckedRun& operator=(const CheckedRun&) = delete;

  // Its failures are looked at too. It outlives this.
  void Add(Workload& workload);
  // Something else that must hold all the while: what is violated; empty: nothing.
  void Add(std::function<std::string()> invariant) { invariants_.push_back(std::move(invariant)); }
  // Adds and starts writers and watchers of the change feed.
  void WatchChanges(const FeedOptions& options);
  // The latest of those, or null.
  FeedWorkload* feed() { return feeds_.empty() ? nullptr : feeds_.back().get(); }

  // Until `done`, which is asked after each event, or until `limit` has passed, which is a failure
  // unless the caller asks for `reached`. False when anything is violated: failure() says what.
  bool Until(const std::function<bool()>& done, Duration limit, const std::string& what);
  bool Until(const std::function<bool()>& done, Duration limit, bool* reached);
  bool For(Duration duration);
  // Heals the network, restarts what is down, waits until nothing is in flight, stops the workloads
  // and checks everything; then, for two minutes, that a collection at rest stays as it is.
  bool Conclude();

  const std::string& failure() const { return failure_; }
  // What came of it, with a few words on what happened before `more`.
  Outcome Result(const std::string& more) const;
  bool Fail(std::string why);  // keeps the first one; false

 private:
  void Check();
  void CheckApplied();
  void CheckNow();
  bool RoutersKnow();
  bool Rest();

  Collection& collection_;
  const Disks disks_;
  std::vector<std::vector<LogIndex>> applied_;  // by shard and replica
  LogWatch logs_;
  CopyWatch copies_;
  OwnershipWatch owners_;
  std::vector<Workload*> workloads_;
  std::vector<std::unique_ptr<FeedWorkload>> feeds_;
  std::vector<std::function<std::string()>> invariants_;
  SteadyTime next_check_;
  SteadyTime next_alarms_;
  std::string failure_;
};

// `predicate`, but asked at most once in `gap` of the world's time: what reads the whole collection
// is not asked after each event.
std::function<bool()> Every(SimWorld& world, Duration gap, std::function<bool()> predicate);

}  // namespace etalon::sim
