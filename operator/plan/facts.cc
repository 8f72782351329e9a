#include "operator/plan/facts.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <string>

namespace etalon::controller {

bool complete(const View& view) {
  return view.topology() != nullptr && view.topology()->complete();
}

bool MayTakeBuckets(const CollectionSpec& spec, const ShardView& shard) {
  return spec.Override(shard.name).TakesBuckets();
}

std::uint32_t WantedRouters(const CollectionSpec& spec, const Observed& seen) {
  const bool scaled_by_others = spec.routers_autoscaled && seen.fleet && seen.fleet->version != 0;
  return scaled_by_others ? seen.fleet->replicas : spec.routers;
}

std::string WhyNoMajority(const ShardView& shard) {
  if (shard.leader != nullptr || !shard.formed) return "";
  // The members as the replica knows them that has applied most; without one, the first members.
  const auto* members = shard.form == nullptr ? nullptr : &shard.form->members();
  std::uint64_t applied = 0;
  for (const ReplicaView& replica : shard.replicas) {
    if (!replica.formed() || replica.info->applied_index() < applied) continue;
    applied = replica.info->applied_index();
    members = &replica.info->members();
  }
  std::string lost;
  std::string left;
  std::size_t voters = 0;
  std::size_t gone = 0;
  for (const v1::MemberInfo& member : *members) {
    if (member.learner()) continue;
    ++voters;
    const ReplicaView* replica = shard.Find(member.name());
    const bool other_disk = replica != nullptr && replica->info != nullptr &&
                            replica->info->member() != member.member();
    const bool damaged =
        replica != nullptr && replica->seen != nullptr && replica->seen->process.disk_lost;
    gone += other_disk || damaged;
    std::string& list = other_disk || damaged ? lost : left;
    list += (list.empty() ? "" : ", ") + member.name();
  }
  if ((voters - gone) * 2 > voters) return "";
  const std::string next =
      left.empty() ? "restore a lost volume"
                   : fmt::format(
                         "restore a lost volume, or run `etalonctl recover` on a surviving replica "
                         "({}), which discards writes that had not reached it",
                         left);
  return fmt::format("{} has lost quorum (lost volumes: {}) and will not recover automatically: {}",
                     shard.name, lost, next);
}

}  // namespace etalon::controller
