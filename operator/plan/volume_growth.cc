#include "operator/plan/volume_growth.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include "proto/alerts.h"

namespace etalon::controller {
namespace {

// A compaction or a snapshot takes extra space for less than this.
constexpr Duration kFillingGrace = std::chrono::minutes(5);
// A driver has this long to enlarge a file system.
constexpr Duration kExpansionTime = std::chrono::minutes(10);
// A storage reports its new capacity at once, but checks only every second whether it is still
// full.
constexpr Duration kAlertDelay = std::chrono::seconds(5);

std::uint64_t UsedBytes(const v1::InfoResponse& info) {
  return info.capacity_bytes() - std::min(info.capacity_bytes(), info.free_bytes());
}

double UsedPercent(const v1::InfoResponse& info) {
  return 100.0 * static_cast<double>(UsedBytes(info)) / static_cast<double>(info.capacity_bytes());
}

// Null if no replica reports its capacity.
const v1::InfoResponse* FindFullest(const View& view) {
  const v1::InfoResponse* fullest = nullptr;
  const auto rank = [](const v1::InfoResponse& info) {
    return std::pair(HasAlert(info, AlertCode::kDiskFull), UsedPercent(info));
  };
  for (const ShardView& shard : view.shards()) {
    for (const ReplicaView& replica : shard.replicas) {
      if (replica.info == nullptr || replica.info->capacity_bytes() == 0) continue;
      if (fullest == nullptr || rank(*replica.info) > rank(*fullest)) fullest = replica.info;
    }
  }
  return fullest;
}

// At least the step of the spec, and enough to leave the volume half empty. Many drivers round up
// to whole GiB, which must not take a volume beyond the maximum.
std::uint64_t NextSize(const AutoGrowSpec& spec, std::uint64_t size, std::uint64_t used) {
  if (size >= spec.max_bytes) return spec.max_bytes;
  const std::uint64_t wanted = std::max(size + size / 100 * spec.by_percent, 2 * used);
  const std::uint64_t unit = std::uint64_t{1} << (wanted >> 30U == 0 ? 20U : 30U);
  return std::min(spec.max_bytes, (wanted + unit - 1) / unit * unit);
}

}  // namespace

Growth PlanGrowth(const CollectionSpec& spec, const Observed& seen, const View& view,
                  SteadyTime now) {
  if (!spec.auto_grow) return {};
  const v1::InfoResponse* fullest = FindFullest(view);
  if (fullest == nullptr || seen.volume_bytes == 0)
    return {.filling_since = seen.last.filling_since};
  const AutoGrowSpec& grow = *spec.auto_grow;
  const bool urgent = HasAlert(*fullest, AlertCode::kDiskFull);
  if (!urgent && UsedPercent(*fullest) <= grow.at_percent) {
    if (seen.volume_bytes < grow.max_bytes) return {};
    return {.problem = Problem{Problem::kNotice, "GrowthBlocked",
                               "the volumes have reached autoGrow.maxSize"}};
  }
  Growth growth{.filling_since = seen.last.filling_since.value_or(now)};
  if (!urgent && now - *growth.filling_since < kFillingGrace) return growth;

  const auto hold = [&](Problem::Severity severity, const std::string& why) {
    growth.problem = {
        severity, "GrowthBlocked",
        fmt::format("the volume of {} is filling up, but {}", fullest->replica(), why)};
    return growth;
  };
  const GrowthStep& last = seen.last_growth;
  // A host path shows the whole disk of its node, whatever size its claim has.
  if (last.number != 0 && fullest->capacity_bytes() <= last.capacity_bytes) {
    if (urgent) growth.filling_since.reset();
    if (last.age < kExpansionTime) return hold(Problem::kNotice, "it is still being enlarged");
    return hold(Problem::kNoEffect,
                "the last expansion has not enlarged it: check the storage driver, or add shards");
  }
  if (last.number != 0 && now - *growth.filling_since < kAlertDelay) return growth;
  const std::uint64_t size = std::max(seen.volume_bytes, fullest->capacity_bytes());
  const std::uint64_t next = NextSize(grow, size, UsedBytes(*fullest));
  if (next <= size)
    return hold(Problem::kNoEffect, "it has reached autoGrow.maxSize: raise that, or add shards");
  if (last.number != 0 && last.age < std::chrono::seconds(grow.min_interval_seconds))
    return hold(Problem::kNotice, "autoGrow.minIntervalSeconds have not passed since it last grew");
  if (urgent) growth.filling_since.reset();
  growth.steps.Do(RecordVolumeSize{
      last.number + 1, next, fullest->capacity_bytes(),
      fmt::format("{} uses {} of {} MiB, with a store of {} MiB and a log of {} MiB",
                  fullest->replica(), UsedBytes(*fullest) >> 20U, fullest->capacity_bytes() >> 20U,
                  fullest->store_bytes() >> 20U, fullest->log_bytes() >> 20U)});
  return growth;
}

}  // namespace etalon::controller
