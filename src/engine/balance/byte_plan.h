// Plans the moves that give each shard its share of the bytes. Large buckets are placed one by one.
// The others count as equal within their shard, and move by number. Pure and deterministic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "etalon/v1/peer.pb.h"

namespace etalon::balance {

// A smaller collection is padded to this size per shard, equally in all buckets. The less data it
// has, the more it is therefore balanced by bucket counts.
inline constexpr std::uint64_t kMinBytesPerShard = std::uint64_t{8} << 20;

struct SizedShard {
  std::uint32_t weight = 0;
  const v1::BalanceReport* report = nullptr;  // Null for a locked shard, which takes no part.
};

struct BytePlan {
  // Bytes include the padding. All is zero for a locked shard.
  struct Shard {
    double bytes_now = 0;
    double bytes = 0;                  // After the moves.
    std::uint64_t buckets = 0;         // After the moves, at the highest level.
    std::vector<std::uint32_t> large;  // The unpinned large buckets that it holds now.
  };
  // Shards are positions in the input, and buckets are at the source's level.
  struct Move {
    std::size_t source = 0;
    std::size_t target = 0;
    std::uint64_t count = 0;
    std::optional<std::uint32_t> large;
  };

  std::vector<Shard> shards;
  std::vector<Move> moves;  // The largest buckets first.
  double padding = 0;       // The bytes added to each bucket of the highest level.
};

// `level` is the highest of any shard, and some unlocked shard must have a weight. A shard of
// weight 0 keeps only its pinned buckets.
BytePlan PlanBytes(const std::vector<SizedShard>& shards, std::uint8_t level);

}  // namespace etalon::balance
