// How people name buckets: 17/1 with its level, or 17 alone at the highest level that any shard
// stands at.
#pragma once

#include <cstdint>
#include <string>

#include "common/ids.h"
#include "common/status.h"

namespace etalon::ctl {

// What the shards that answer have in common.
struct Levels {
  std::uint32_t bucket_count = 0;  // at level 0; 0: nobody answers
  std::uint8_t highest = 0;        // that any of them stands at
};

// OUT_OF_RANGE / BUCKET_OUT_OF_RANGE for a number, INVALID_ARGUMENT for a level that there is not.
Result<BucketId> ParseBucket(const std::string& text, const Levels& levels);

// The name without a level only where none can be meant but 0.
std::string BucketName(BucketId bucket, const Levels& levels);

// A command is about one whole bucket of one shard. If the shard, which stands at `level`, has only
// a larger bucket or several smaller ones, the failure names them.
Status CheckWhole(BucketId bucket, const std::string& shard, std::uint32_t level,
                  const Levels& levels);

}  // namespace etalon::ctl
