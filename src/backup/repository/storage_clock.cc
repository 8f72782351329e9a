#include "backup/repository/storage_clock.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <cstdlib>
#include <mutex>
#include <utility>

#include "backup/repository/dates.h"

namespace etalon::backup {

void StorageClock::Compare(const std::vector<v1::InfoResponse>& responses,
                           std::int64_t requested_millis) {
  const std::int64_t received_millis = host_.UnixMillis();
  std::vector<std::int64_t> skews;
  for (const v1::InfoResponse& info : responses) {
    const auto clock = info.gauges().find("wall_clock_seconds");
    if (clock == info.gauges().end()) continue;
    const std::int64_t theirs = std::llround(clock->second * 1000);
    // The storage may have read its clock at any time between the request and the response.
    const std::int64_t skew =
        std::min(std::max(theirs, requested_millis), received_millis) - theirs;
    skews.push_back(std::abs(skew) > kClockTolerance.count() ? skew : 0);
  }
  if (skews.empty()) return;
  std::ranges::sort(skews);
  // A tie goes against the host, because a storage that agrees with it may be on the same machine.
  const std::int64_t low = skews[(skews.size() - 1) / 2];
  const std::int64_t high = skews[skews.size() / 2];
  skew_millis_ = std::abs(low) > std::abs(high) ? low : high;
  if (*skew_millis_ == 0) return;
  host_.OnWarning(FailedPrecondition(
      Reason::kClockSkew, DescribeSkew(*skew_millis_) + ", so this command uses their time"));
}

void StorageClock::Compare(ShardFinder& finder) {
  constexpr int kWantedClocks = 5;
  // Each replica that does not respond can take a timeout.
  constexpr std::size_t kMaxAsked = 15;
  const ShardFinder::TopologyPtr topology = finder.topology();
  std::vector<v1::ReplicaInfo> replicas;
  for (const v1::ShardInfo& shard : topology->shards()) {
    replicas.insert(replicas.end(), shard.replicas().begin(), shard.replicas().end());
  }
  replicas.resize(std::min(replicas.size(), kMaxAsked));
  const std::int64_t requested_millis = host_.UnixMillis();
  std::mutex mutex;
  std::size_t next = 0;
  std::vector<v1::InfoResponse> responses;
  host_.RunWorkers(kWantedClocks, [&] {
    std::unique_lock lock(mutex);
    while (next < replicas.size() && host_.Interrupted().ok()) {
      const v1::ReplicaInfo& replica = replicas[next++];
      lock.unlock();
      Result<v1::InfoResponse> info = finder.Ask(replica);
      lock.lock();
      if (info.ok()) return responses.push_back(*std::move(info));
    }
  });
  Compare(responses, requested_millis);
}

std::string DescribeSkew(std::int64_t skew_millis) {
  using std::chrono::round;
  const std::chrono::milliseconds skew(std::abs(skew_millis));
  std::string amount = std::to_string(round<std::chrono::minutes>(skew).count()) + " minutes";
  if (skew >= std::chrono::days(2)) {
    amount = std::to_string(round<std::chrono::days>(skew).count()) + " days";
  } else if (skew >= std::chrono::hours(2)) {
    amount = std::to_string(round<std::chrono::hours>(skew).count()) + " hours";
  }
  return "the clock of this machine is " + amount + (skew_millis > 0 ? " ahead of" : " behind") +
         " the storages' clocks";
}

}  // namespace etalon::backup
