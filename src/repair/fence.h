// Keeps a refill and another command from giving one ownerless bucket to two shards
// (docs/internals/transfer.md#refill).
#pragma once

#include <cstdint>

#include "repair/cluster.h"
#include "repair/survey.h"

namespace etalon::repair {

// The surveys must have no missing shards, and must be newer than the last Raise.
class RefillFence {
 public:
  // Starts a new run on every shard, which ends all earlier ones.
  Status Raise(Cluster& cluster, const Survey& survey);
  // Whether every shard is in run(). No other refill can then activate a bucket that is ownerless
  // in the survey, without first making the shards reject this run.
  bool Holds(const Survey& survey) const;
  // Whether another program has started a run after a successful Raise.
  bool IsOvertaken(const Survey& survey) const;

  // Of the last successful Raise. Before that it is 0, as on a shard that has seen no refill.
  std::uint64_t run() const { return run_; }

 private:
  std::uint64_t run_ = 0;
  std::uint64_t attempted_ = 0;
};

}  // namespace etalon::repair
