// Collects one copy of every routing value, while buckets move, divide and change their leaders.
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <vector>

#include "backup/bucket_copier.h"
#include "backup/create.h"
#include "backup/index.h"
#include "backup/manifest.h"
#include "backup/runtime.h"
#include "backup/shard_finder.h"
#include "backup/storages.h"
#include "common/status.h"
#include "common/time.h"

namespace etalon::backup {

// It works in rounds. A round takes a read index and a list of buckets from every leader, and
// copies those that are not covered yet. A bucket that it misses is found by a later round.
class Collector {
 public:
  // All references must outlive it, and `finder` must have a topology.
  Collector(Storages& storages, ShardFinder& finder, BucketCopier& copier, Runtime& runtime,
            const CreateOptions& options);

  // Returns a complete index. Call it once.
  Result<Index> Run();

 private:
  struct ShardWork {
    std::vector<BucketCopier::Source> sources;  // In the order of preference.
    std::size_t failed_sources = 0;
    std::vector<BucketId> buckets;  // The last one is next.
  };
  struct Task {
    std::size_t shard;
    BucketId bucket;
  };

  void PlanRound();
  Result<ShardWork> PlanShard(std::uint64_t uid);
  std::optional<Task> NextTask();
  void RunTask(const Task& task);
  // Requires the mutex.
  void NoteFailure(const Status& failure);

  Storages& storages_;
  ShardFinder& finder_;
  BucketCopier& copier_;
  Runtime& runtime_;
  const CreateOptions& options_;

  std::mutex mutex_;
  Index index_;
  Status index_failure_;
  // These belong to the current round.
  std::vector<ShardWork> shards_;
  std::size_t next_shard_ = 0;
  Deadline round_end_;
  Status failure_;
};

}  // namespace etalon::backup
