// Cuts the records of a backup into the steps of one run of a refill.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string_view>
#include <vector>

#include "backup/format/places.h"
#include "common/ids.h"
#include "common/status.h"
#include "etalon/v1/log.pb.h"

namespace etalon::repair {

struct Assignment {
  ShardUid shard;
  BucketId bucket;  // At the shard's level.
  backup::PlaceRange places;
};

// It keeps at most one step for each shard in memory, and is unusable after a failure.
class BucketLoader {
 public:
  // Returns once the shard has applied the step, which lacks the fields that are constant in a run.
  // `records` counts those of the buckets that the step completes.
  using Send = std::function<Status(ShardUid shard, v1::RefillStep step, std::uint64_t records)>;

  // Only a step with a single record exceeds `step_bytes` by much.
  BucketLoader(std::vector<Assignment> assignments, std::size_t step_bytes, Send send);

  // Takes a serialized ChunkPayload. Its records must be in the assigned buckets, and their places
  // must ascend within and across the calls.
  Status Add(std::string_view payload);
  // Completes all remaining buckets.
  Status Finish();

 private:
  struct Pending {
    v1::RefillStep step;
    std::uint64_t sent_steps = 0;
    std::uint64_t payload_records = 0;
    std::uint64_t complete_records = 0;
  };

  Pending& CurrentPending();
  Status CompleteCurrent();
  Status Flush(ShardUid shard);

  std::vector<Assignment> assignments_;  // In key order.
  const std::size_t step_bytes_;
  const Send send_;
  std::size_t current_ = 0;
  std::uint64_t current_records_ = 0;
  bool current_is_partial_ = false;  // Its shard has some of its records.
  std::map<ShardUid, Pending> pending_;
};

}  // namespace etalon::repair
