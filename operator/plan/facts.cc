#include "operator/plan/facts.h"

#include <algorithm>
#include <cstdint>

#include "operator/plan/members.h"

namespace etalon::controller {

bool complete(const View& view) {
  return view.topology() != nullptr && view.topology()->complete();
}

bool MayTakeBuckets(const CollectionSpec& spec, const ShardView& shard) {
  return spec.Override(shard.name).TakesBuckets();
}

bool IsDiverged(const ShardView& shard, const ReplicaView& replica) {
  if (replica.info != nullptr) return HasDiverged(replica.info);
  // A corrupt volume still has the writes, unless a user has deleted it.
  const bool given_up = replica.corrupt() && replica.seen->process.disk_doomed;
  if (shard.settings == nullptr || given_up) return false;
  const auto& names = shard.settings->diverged_replicas();
  return std::find(names.begin(), names.end(), replica.name) != names.end();
}

bool HasDivergedReplica(const ShardView& shard) {
  return std::ranges::any_of(shard.replicas,
                             [&](const ReplicaView& r) { return IsDiverged(shard, r); });
}

std::uint32_t WantedRouters(const CollectionSpec& spec, const Observed& seen) {
  const bool scaled_by_others = spec.routers_autoscaled && seen.fleet && seen.fleet->version != 0;
  return scaled_by_others ? seen.fleet->replicas : spec.routers;
}

}  // namespace etalon::controller
