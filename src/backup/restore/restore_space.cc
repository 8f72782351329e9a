#include "backup/restore/restore_space.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string>

#include "proto/alerts.h"

namespace etalon::backup {
namespace {

SizeBounds LeftToRestore(const v1::InfoResponse& info, const FileLists::Totals& totals) {
  const std::uint64_t left = totals.bytes - std::min(totals.bytes, info.restore().loaded().bytes());
  const double ratio = std::min(
      static_cast<double>(totals.stored_bytes) / static_cast<double>(totals.bytes + 1), 1.0);
  return {static_cast<std::uint64_t>(static_cast<double>(left) * ratio), left};
}

}  // namespace

std::optional<Shortage> FindShortage(const v1::InfoResponse& info, SizeBounds size) {
  // A replica that cannot measure its disk reports no free space, but no alert either.
  if (info.free_bytes() == 0 && !HasAlert(info, AlertCode::kDiskFull)) return std::nullopt;
  // Versions before 0.4.0 do not report the reserve.
  const auto gauge = info.gauges().find("disk_reserve_bytes");
  const auto reserve = static_cast<std::uint64_t>(gauge == info.gauges().end() ? 0 : gauge->second);
  const std::uint64_t available = info.free_bytes() - std::min(info.free_bytes(), reserve);
  if (size.most <= available) return std::nullopt;
  const auto mib = [](std::uint64_t bytes) {
    return std::to_string(std::llround(static_cast<double>(bytes) / (1U << 20U)));
  };
  const std::string upper = mib(size.most) == mib(size.least) ? "" : " to " + mib(size.most);
  return Shortage{.certain = size.least > available,
                  .text = info.replica() + " needs " + mib(size.least) + upper +
                          " MiB for the backup, and has " + mib(available) +
                          " MiB free above its reserve"};
}

Status CheckRestoreFits(ShardFinder& finder, Runtime& runtime, const v1::Topology& topology,
                        const RestorePlan& plan) {
  std::size_t list = 0;
  for (const v1::ShardInfo& shard : topology.shards()) {
    const FileLists::Totals& totals = plan.files.totals(list++);
    int too_small = 0;
    std::string doubt;
    for (const v1::ReplicaInfo& replica : shard.replicas()) {
      const Result<v1::InfoResponse> info = finder.Ask(replica);
      if (!info.ok() || info->restore().phase() == v1::RestoreState::DONE) continue;
      const std::optional<Shortage> shortage = FindShortage(*info, LeftToRestore(*info, totals));
      if (!shortage) continue;
      doubt = shortage->text;
      // With damaged files, the totals are too high.
      if (!shortage->certain || plan.estimated) continue;
      if (2 * ++too_small < shard.replicas_size()) continue;
      return FailedPrecondition(Reason::kDiskFull,
                                "the backup does not fit: " + doubt +
                                    ". Grow the volumes, or create the collection again with more "
                                    "shards");
    }
    if (doubt.empty()) continue;
    runtime.OnWarning(ResourceExhausted("the backup may not fit: " + doubt, Reason::kDiskFull));
  }
  return OkStatus();
}

}  // namespace etalon::backup
