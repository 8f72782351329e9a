#include "backup/restore/restore_space.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string>

#include "proto/alerts.h"

namespace etalon::backup {
namespace {

// In MiB. A store compresses less than a backup does, so its size lies between the backup's two.
struct Demand {
  double least = 0;
  double most = 0;
  double available = 0;  // Above the reserve.

  std::string Describe(const std::string& replica) const {
    const auto text = [](double mib) { return std::to_string(std::llround(mib)); };
    const std::string upper = text(most) == text(least) ? "" : " to " + text(most);
    return replica + " needs " + text(least) + upper + " MiB for the backup, and has " +
           text(available) + " MiB free above its reserve";
  }
};

bool IsDiskFull(const v1::Alert& alert) { return alert.code() == AlertName(AlertCode::kDiskFull); }

Demand DemandOn(const v1::InfoResponse& info, const FileLists::Totals& totals) {
  constexpr double kBytesPerMiB = 1U << 20U;
  const auto total = static_cast<double>(totals.bytes);
  const double left = std::max(total - static_cast<double>(info.restore().loaded().bytes()), 0.0);
  const double ratio = std::min(static_cast<double>(totals.stored_bytes) / (total + 1), 1.0);
  // Versions before 0.4.0 do not report the reserve.
  const auto reserve = info.gauges().find("disk_reserve_bytes");
  const double available = static_cast<double>(info.free_bytes()) -
                           (reserve == info.gauges().end() ? 0 : reserve->second);
  return {left * ratio / kBytesPerMiB, left / kBytesPerMiB,
          std::max(available, 0.0) / kBytesPerMiB};
}

}  // namespace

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
      // A replica that cannot measure its disk reports no free space, but no alert either.
      if (info->free_bytes() == 0 && !std::ranges::any_of(info->alerts(), IsDiskFull)) continue;
      const Demand demand = DemandOn(*info, totals);
      if (demand.most <= demand.available) continue;
      doubt = demand.Describe(replica.name());
      // With damaged files, the totals are too high.
      if (demand.least <= demand.available || plan.estimated) continue;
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
