// Chooses the replica for each request to a shard's journal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "backup/runtime.h"
#include "backup/shard_finder.h"
#include "backup/storages.h"
#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::backup {

// Reads go to followers if they can, and all other requests to leaders. Threads: one at a time.
class JournalReplicas {
 public:
  // It bounds the pages in memory.
  static constexpr std::size_t kConcurrency = 8;

  // The references must outlive it, and `finder` must have a topology.
  JournalReplicas(Storages& storages, ShardFinder& finder, Runtime& runtime)
      : storages_(storages), finder_(finder), runtime_(runtime) {}

  // Sends requests for different shards concurrently, and returns the results in their order.
  // A failure names the shard, and its reason is UNFORMED only if all replicas report that.
  // The finder learns of any newer topology that a response shows.
  std::vector<Result<v1::JournalResponse>> Send(const std::vector<v1::JournalRequest>& requests);
  // Whether reads of this shard pause, because all of its replicas have failed.
  bool IsBackingOff(ShardUid shard) const;
  // The replica that last responded as the leader of any shard.
  const std::optional<v1::ReplicaInfo>& some_leader() const { return some_leader_; }

 private:
  struct Shard {
    std::size_t leader = 0;  // These two count through the shard's replicas.
    std::size_t reader = 1;
    std::uint64_t term = 0;  // The leader's.
    SteadyTime retry_at = SteadyTime::min();
  };

  Result<v1::JournalResponse> SendOne(const v1::ShardInfo& info, Shard& shard,
                                      const v1::JournalRequest& request);

  Storages& storages_;
  ShardFinder& finder_;
  Runtime& runtime_;
  std::map<ShardUid, Shard> shards_;
  std::optional<v1::ReplicaInfo> some_leader_;
};

// Whether a reader cannot continue from its position, however often it tries.
bool EndsReading(const Status& failure);

}  // namespace etalon::backup
