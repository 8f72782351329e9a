#include "backup/create/call_counter.h"

#include <chrono>
#include <utility>

namespace etalon::backup {

CallCounter::CallsByMember CallCounter::AskLeaders() {
  std::erase_if(skipped_until_,
                [now = runtime_.Now()](const auto& skipped) { return skipped.second <= now; });
  CallsByMember calls;
  const ShardFinder::TopologyPtr topology = finder_.topology();
  for (const v1::ShardInfo& shard : topology->shards()) {
    if (calls.size() + skipped_until_.size() >= kMaxShards) break;
    if (skipped_until_.contains(shard.uid())) continue;
    const SteadyTime begin = runtime_.Now();
    const Result<Leader> leader = finder_.FindLeader(shard.uid());
    if (!leader.ok()) {
      // A failure can take a timeout for each replica. This limits that to 5 % of the time.
      const SteadyTime now = runtime_.Now();
      skipped_until_[shard.uid()] = now + std::chrono::seconds(5) + 20 * (now - begin);
      return {};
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
