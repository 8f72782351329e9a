// Finds the replicas of a shard that has no usable leader, and the log entry as of which to read.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include "backup/runtime.h"
#include "backup/storages.h"
#include "common/status.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::backup {

struct SalvageReplica {
  v1::ReplicaInfo address;
  v1::InfoResponse info;
  v1::SalvageResponse pin = {};  // Empty until its state is pinned.

  const std::string& name() const { return info.replica(); }
  bool diverged() const;
};

struct ShardReplicas {
  std::vector<SalvageReplica> found;  // Those that respond and have data.
  std::vector<Status> unreachable;
};

// Asks the seeds that may belong to the shard with this name, and no other process.
//   NOT_FOUND            no seed belongs to such a shard
//   UNAVAILABLE          none of its replicas responds
//   FAILED_PRECONDITION  all are empty, or they belong to different collections
Result<ShardReplicas> FindReplicas(Storages& storages, Runtime& runtime, const std::string& shard);

// It compares as Raft compares logs.
struct LogEntryId {
  std::uint64_t term = 0;
  std::uint64_t index = 0;

  auto operator<=>(const LogEntryId&) const = default;
};

inline LogEntryId LastEntryOf(const v1::SalvageResponse& response) {
  return {response.last_term(), response.last_index()};
}

struct SalvagePlan {
  // The first entry follows every acknowledged write that one of the replicas has. The others
  // descend, and are for the case that no replica can reach it.
  std::vector<LogEntryId> entries;
  std::string doubt;  // Why the shard may have acknowledged later writes. Empty if it has not.
};

// Takes at least one pinned replica.
SalvagePlan PlanSalvage(const std::vector<SalvageReplica>& replicas);

}  // namespace etalon::backup
