// Counts the calls that the leaders of a collection serve for its clients.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "backup/runtime.h"
#include "backup/shard_finder.h"
#include "common/time.h"

namespace etalon::backup {

// Threads: one at a time.
class CallCounter {
 public:
  // The backup waits while shards are queried, so only the first ones are.
  static constexpr std::size_t kMaxShards = 8;

  // Both must outlive it, and `finder` must have a topology.
  CallCounter(ShardFinder& finder, const Runtime& runtime) : finder_(finder), runtime_(runtime) {}

  // Returns the calls since the previous Take. Returns nothing if the two cannot be compared: the
  // first time, and after a leader has changed, restarted or failed to respond.
  std::optional<std::uint64_t> Take();

 private:
  using CallsByMember = std::map<std::uint64_t, std::uint64_t>;

  CallsByMember AskLeaders();

  ShardFinder& finder_;
  const Runtime& runtime_;
  CallsByMember previous_;
  std::map<std::uint64_t, SteadyTime> skipped_until_;  // By shard UID.
};

}  // namespace etalon::backup
