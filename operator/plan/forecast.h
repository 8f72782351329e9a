// What the manifest would make of the shards that are there, before anybody asks for it: the same
// choices as the planner's (scale.h), the same etalon and the same moves as the rebalancer's.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "operator/manifest/collection_spec.h"

namespace etalon::controller {

struct ShardNow {
  std::string name;
  std::uint64_t buckets = 0;  // at the highest level that any shard stands at
  std::uint64_t pinned = 0;
  std::uint64_t bytes = 0;
  bool retired = false;  // It only keeps its name from being used again.
};

struct Forecast {
  struct Shard {
    std::string name;
    std::uint64_t now = 0;
    std::uint64_t then = 0;
  };
  std::vector<Shard> shards;  // by name
  // Of the collection, and those that move. Where there are fewer buckets than shards they are
  // divided first, and counted after that.
  std::uint64_t buckets = 0;
  std::uint64_t moves = 0;
  std::uint64_t bytes = 0;  // that move, about
  // As long as it takes at least, by spec.rebalancing.maxTransferBytesPerSecond; absent: no limit.
  std::optional<double> seconds;
  bool by_split = false;
  bool few_buckets = false;
};

// `spec.shard_num` is the number that is asked about. `level`: the highest that any shard stands
// at.
Forecast ForecastScale(const CollectionSpec& spec, std::vector<ShardNow> shards,
                       std::uint8_t level);

}  // namespace etalon::controller
