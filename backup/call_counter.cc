#include "backup/call_counter.h"

#include <chrono>
#include <utility>

namespace etalon::backup {

CallCounter::CallsByMember CallCounter::AskLeaders() {
  // Asking a shard without a leader can take a timeout for each replica.
  constexpr Duration kSkipAfterFailure = std::chrono::minutes(1);
  std::erase_if(skipped_until_,
                [now = runtime_.Now()](const auto& skipped) { return skipped.second <= now; });
  CallsByMember calls;
  const ShardFinder::TopologyPtr topology = finder_.topology();
  for (const v1::ShardInfo& shard : topology->shards()) {
    if (calls.size() + skipped_until_.size() >= kMaxShards) break;
    if (skipped_until_.contains(shard.uid())) continue;
    const Result<Leader> leader = finder_.FindLeader(shard.uid());
    if (!leader.ok()) {
      skipped_until_[shard.uid()] = runtime_.Now() + kSkipAfterFailure;
      continue;
    }
    std::uint64_t& sum = calls[leader->info.member()];
    for (const v1::CallCounter& counter : leader->info.calls()) sum += counter.count();
  }
  return calls;
}

std::optional<std::uint64_t> CallCounter::Take() {
  const CallsByMember before = std::exchange(previous_, AskLeaders());
  if (before.empty() || before.size() != previous_.size()) return std::nullopt;
  std::uint64_t added = 0;
  for (const auto& [member, calls] : previous_) {
    const auto earlier = before.find(member);
    if (earlier == before.end() || calls < earlier->second) return std::nullopt;
    added += calls - earlier->second;
  }
  return added;
}

}  // namespace etalon::backup
