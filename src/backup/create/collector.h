// Collects one copy of every routing value, while buckets move, divide and change their leaders.
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "backup/comparison_gate.h"
#include "backup/create/bucket_copier.h"
#include "backup/create/create.h"
#include "backup/create/shard_survey.h"
#include "backup/format/gaps.h"
#include "backup/format/index.h"
#include "backup/format/manifest.h"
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

  // Returns an index that is complete apart from gaps(). Call it once, with the copier's deadline.
  Result<Index> Run(Deadline deadline);
  const Gaps& gaps() const { return gaps_; }
  bool packed() const { return run_width_.value_or(0) != 0; }

 private:
  struct Source {
    v1::ReplicaInfo replica;
    bool has_read_index = false;  // It is known to have applied the leader's entry at that index.
    // Copies enter the index in batches, each once the replica has passed CheckNoRollback.
    std::vector<BucketCopy> unconfirmed = {};
    Deadline confirm_by = {};
  };
  struct ShardWork {
    SurveyedShard shard;
    std::vector<BucketRun> runs = {};  // The last one is next.
    std::vector<Source> sources = {};  // In the order of preference.
    std::size_t failed_sources = 0;
  };

  void RunRound(Deadline deadline);
  void PlanShard(SurveyedShard shard, std::vector<ShardRun>* runs);
  // Empty if the round has nothing more to copy.
  Stripe NextTask();
  void CopyRun(const ShardRun& task);
  // After any failure, it schedules the runs singly, which finds the replica or bucket at fault.
  void CopyStripe(const Stripe& stripe);
  Result<BucketCopy> CopyAndConfirm(const Stripe& stripe);
  // Moves the source's unconfirmed copies to the index, or else schedules their buckets again.
  void Confirm(ShardWork& work, std::size_t source);
  Status CheckNoRollback(const SurveyedShard& shard, const v1::ReplicaInfo& replica,
                         bool has_read_index);
  // These require the mutex while workers run.
  void FailSource(ShardWork& work, std::size_t source, const Status& failure);
  void NoteFailure(const Status& failure);

  ShardFinder& finder_;
  BucketCopier& copier_;
  Runtime& runtime_;
  const CreateOptions& options_;
  ComparisonGate gate_;
  ShardSurveyor surveyor_;

  std::mutex mutex_;
  Index index_;
  Gaps gaps_;
  std::optional<std::uint32_t> run_width_;  // The first shards to respond decide it.
  Status index_failure_;
  // These belong to the current round.
  std::vector<ShardWork> shards_;
  std::vector<Stripe> stripes_;  // Those of several shards. The last one is next.
  std::size_t next_shard_ = 0;
  Deadline round_end_;
  Status failure_;
  // If nothing was left to read and only the user can change that, what the user must do.
  std::string remedy_;
};

}  // namespace etalon::backup
