// Estimates how much of a resharding is left. Bucket counts are at the highest level of any shard.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "common/time.h"
#include "ctl/output.h"
#include "ctl/target.h"
#include "etalon/v1/admin.pb.h"
#include "operator/plan/conditions.h"

namespace etalon::ctl {

// A transfer whose buckets have not yet changed their owner.
struct Move {
  std::uint64_t target = 0;  // the shard's UID
  std::uint64_t buckets = 0;
  std::uint64_t copied_bytes = 0;
  std::string phase = {};
  std::uint64_t bytes_left = 0;   // As the source estimates it; 0 if it does not.
  std::uint64_t millis_left = 0;  // The same.
};

// A table of moves without rows, and one row of it.
Table MovesTable();
std::vector<Cell> MoveRow(const std::string& from, const std::string& to, const Move& move);

// The cells that show a speed. In JSON, the limit is an object with `kind` and `name`.
Cell RateCell(const controller::MoveSpeed& speed);
Cell LimitCell(const controller::MoveSpeed& speed);

// Asks the leaders that `target` has last observed, beginning with the one of `*shard`, and sets
// that to the shard that runs the rebalancer. The response is empty if none does.
v1::RebalancerStateResponse AskRebalancer(Target& target, std::string* shard);

struct ShardProgress {
  std::uint64_t buckets = 0;
  std::optional<double> etalon = {};
  double bytes_per_bucket = 0;
  std::vector<Move> moves = {};  // outgoing
  std::uint64_t to_split = 0;    // The buckets of a split whose transfer has not started.
};

// From the response of a shard's leader. `highest_level` is at least the shard's own.
ShardProgress ProgressOfShard(const v1::InfoResponse& info, std::uint32_t highest_level);

struct WorkLeft {
  std::uint64_t buckets = 0;
  std::uint64_t bytes = 0;
};

// `planned` is the number of buckets that the rebalancer still has to move, including those in
// flight. Buckets that have not started are expected from the shards above their etalon.
WorkLeft EstimateWorkLeft(const std::vector<ShardProgress>& shards, std::uint64_t planned);

// Extrapolates the progress of the last 30 seconds.
class TimeLeftEstimator {
 public:
  // `now` counts from any fixed moment. Returns nullopt if no progress has been seen in that time.
  std::optional<Duration> Update(Duration now, const WorkLeft& left);

 private:
  struct Sample {
    Duration at;
    WorkLeft left;
  };

  std::deque<Sample> samples_;
};

}  // namespace etalon::ctl
