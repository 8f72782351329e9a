// Finds out which buckets a backup may read from which shard.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "backup/comparison_gate.h"
#include "backup/runtime.h"
#include "backup/shard_finder.h"
#include "backup/storages.h"
#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"

namespace etalon::backup {

struct SurveyedShard {
  Leader leader;
  SteadyTime requested;  // When the read index was requested.
  LogIndex read_index;
  ComparisonGate::Compared compared = {};
  std::vector<BucketId> buckets = {};
  std::set<std::string> uncompared_shards = {};  // As in Gaps.
};

struct Survey {
  std::vector<SurveyedShard> shards;  // No routing value is in two of them.
  std::vector<Status> failures;       // Why others are absent, the most telling one last.
  // Every shard has either lost the volumes of a majority, or responded and has no bucket in
  // transit.
  bool settled = false;
  std::string lost_shard;    // The name of one of the former.
  bool recoverable = false;  // Whether that one has a surviving replica.
};

// Threads: one at a time.
class ShardSurveyor {
 public:
  // All references must outlive it, and `finder` must have a topology.
  ShardSurveyor(Storages& storages, ShardFinder& finder, ComparisonGate& gate, Runtime& runtime,
                int workers)
      : storages_(storages), finder_(finder), gate_(gate), runtime_(runtime), workers_(workers) {}

  // Takes a read index from every leader of the newest topology that any of them has, and updates
  // the gate. After an interruption or the deadline, the result is empty.
  Survey Run(Deadline deadline);

 private:
  Result<SurveyedShard> AskShard(std::uint64_t uid);
  // Where two shards list a routing value, keeps only a copy with a higher epoch than the other.
  void DropOlderCopies(Survey* survey);
  Result<Epoch> EpochOf(const SurveyedShard& shard, BucketId bucket);

  Storages& storages_;
  ShardFinder& finder_;
  ComparisonGate& gate_;
  Runtime& runtime_;
  const int workers_;
};

}  // namespace etalon::backup
