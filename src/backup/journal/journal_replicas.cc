#include "backup/journal/journal_replicas.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <utility>

#include "backup/retrier.h"

namespace etalon::backup {
namespace {

// A storage gives up on a request after 2 s.
constexpr Duration kLeaderTimeout = std::chrono::seconds(3);
constexpr Duration kShortestReadPause = std::chrono::milliseconds(500);

const v1::ShardInfo* FindShardInfo(const v1::Topology& topology, std::uint64_t uid) {
  const auto found = std::ranges::find(topology.shards(), uid, &v1::ShardInfo::uid);
  return found == topology.shards().end() || found->replicas().empty() ? nullptr : &*found;
}

const v1::ReplicaInfo& ReplicaAt(const v1::ShardInfo& shard, std::size_t turn) {
  return shard.replicas(static_cast<int>(turn % static_cast<std::size_t>(shard.replicas_size())));
}

}  // namespace

bool EndsReading(const Status& failure) {
  return failure.reason() == Reason::kCursorExpired || failure.reason() == Reason::kHistoryChanged;
}

bool JournalReplicas::IsBackingOff(ShardUid shard) const {
  const auto found = shards_.find(shard);
  return found != shards_.end() && runtime_.Now() < found->second.retry_at;
}

Result<v1::JournalResponse> JournalReplicas::SendOne(const v1::ShardInfo& info, Shard& shard,
                                                     const v1::JournalRequest& request) {
  const bool reads = request.kind() == v1::JournalRequest::READ;
  std::size_t& turn = reads ? shard.reader : shard.leader;
  const SteadyTime started = runtime_.Now();
  Status failure;
  for (int tried = 0; tried < info.replicas_size() && !EndsReading(failure); ++tried, ++turn) {
    const v1::ReplicaInfo& replica = ReplicaAt(info, turn);
    Result<v1::JournalResponse> response =
        storages_.ReadJournal(replica, request, reads ? kControlTimeout : kLeaderTimeout);
    if (response.ok() && reads && response->term() < shard.term) {
      response = Unavailable(Reason::kNone, replica.name() + " is in an outdated term");
    }
    if (!response.ok()) {
      const Reason reason = response.status().reason();
      const bool says_little = reason == Reason::kNonMaster || reason == Reason::kUnformed;
      if (failure.ok() || failure.reason() == Reason::kUnformed || !says_little) {
        failure = response.status();
      }
      continue;
    }
    if (response->topology_version() > finder_.topology()->version()) (void)finder_.Ask(replica);
    if (request.kind() != v1::JournalRequest::START) return response;
    shard.term = response->term();
    // A follower that has just failed costs one more attempt in each interval.
    if (&ReplicaAt(info, shard.reader) == &replica) ++shard.reader;
    return response;
  }
  // Replicas that time out must not take most of the time from the other shards.
  const SteadyTime now = runtime_.Now();
  if (reads && !EndsReading(failure)) {
    shard.retry_at = now + std::max<Duration>(kShortestReadPause, 3 * (now - started));
  }
  return failure.Annotate(info.name());
}

std::vector<Result<v1::JournalResponse>> JournalReplicas::Send(
    const std::vector<v1::JournalRequest>& requests) {
  const ShardFinder::TopologyPtr topology = finder_.topology();
  std::vector<Result<v1::JournalResponse>> results(
      requests.size(), Unavailable(Reason::kNoSuchReplicaset, "a shard was removed"));
  for (const std::uint64_t removed : topology->removed_shards()) shards_.erase(ShardUid(removed));
  for (const v1::ShardInfo& shard : topology->shards()) shards_[ShardUid(shard.uid())];
  std::atomic<std::size_t> next = 0;
  runtime_.RunWorkers(
      static_cast<int>(std::clamp<std::size_t>(requests.size(), 1, kConcurrency)), [&] {
        for (std::size_t i = next++; i < requests.size(); i = next++) {
          const v1::ShardInfo* info = FindShardInfo(*topology, requests[i].cursor().shard());
          if (Status interrupted = runtime_.Interrupted(); !interrupted.ok()) {
            results[i] = std::move(interrupted);
          } else if (info != nullptr) {
            results[i] = SendOne(*info, shards_.at(ShardUid(info->uid())), requests[i]);
          }
        }
      });
  for (std::size_t i = 0; i < requests.size(); ++i) {
    if (!results[i].ok() || requests[i].kind() != v1::JournalRequest::START) continue;
    const std::uint64_t shard = requests[i].cursor().shard();
    some_leader_ = ReplicaAt(*FindShardInfo(*topology, shard), shards_.at(ShardUid(shard)).leader);
  }
  return results;
}

}  // namespace etalon::backup
