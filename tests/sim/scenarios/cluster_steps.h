// The steps that the stories of the change feed and of its archive share. Each lets the time pass
// that it needs, and returns false if the run has failed.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>

#include "sim/cluster/cluster.h"
#include "sim/feed/linked_writes.h"
#include "sim/scenarios/chaos.h"
#include "sim/scenarios/run.h"

namespace etalon::sim {

class ClusterSteps {
 protected:
  static constexpr Duration kLimit = std::chrono::seconds(60);

  // The steps name the keys of `writes` by their positions.
  ClusterSteps(Cluster& cluster, CheckedRun& run, const LinkedWrites& writes)
      : cluster_(cluster), run_(run), linked_(writes) {}

  v1::ChangeFeed& changes() { return *cluster_.mutable_topology().mutable_changes(); }
  // Returns false in the seeds that stay calm.
  bool StartFaults();
  bool Publish();
  bool KeepMoving(Duration duration);
  // An order that has not opened its transfer yet would not show.
  bool Settle();
  // -1 while the key's bucket is not writable.
  int OwnerOf(std::size_t key);
  // Repeats `step` until it returns true. The faults end after a while.
  bool Repeat(const char* failure, const std::function<bool()>& step);
  bool MoveKey(std::size_t key, int target);
  // Leaves the shard with this many buckets, and no transfers.
  bool Gather(int shard, std::size_t buckets);
  // It receives buckets and passes some on before the topology says that it is created.
  bool AddShard();
  bool AddAndRemoveABlankShard();
  bool Retire(int shard);
  bool IsAwaiting(int shard);
  bool Remove(int shard);
  void TakeSnapshots(int shard);
  void RestoreSnapshots();
  bool ResetJournal(int shard);

  // NOLINTBEGIN(*-non-private-member-variables-in-classes): the stories use them in every line.
  Cluster& cluster_;
  CheckedRun& run_;
  SimWorld& world_ = cluster_.world();
  Random& random_ = world_.random();
  Chaos chaos_{cluster_, std::chrono::seconds(1)};
  // NOLINTEND(*-non-private-member-variables-in-classes)

 private:
  const LinkedWrites& linked_;
  std::map<NodeName, Platter::Names> snapshots_;
};

}  // namespace etalon::sim
