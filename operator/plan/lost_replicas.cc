#include "operator/plan/lost_replicas.h"

#include <fmt/format.h>

#include <chrono>
#include <string>
#include <utility>

#include "operator/plan/flaws.h"
#include "operator/plan/members.h"

namespace etalon::controller {
namespace {

// A node that is rebooted returns within this time.
constexpr Duration kRebootTime = std::chrono::minutes(5);
// The cache may show a new pod before its new node, and a pod needs a moment to move elsewhere.
constexpr Duration kGoneNodeGrace = std::chrono::seconds(10);

const Host& HostOf(const ReplicaView& replica) { return replica.seen->process.host; }

bool HasBeenDownFor(const Host& host, Duration time) {
  return host.down_for >= (host.gone ? kGoneNodeGrace : time);
}

std::string DescribeOutage(const ReplicaView& replica) {
  return fmt::format("pod {} is down: its node {} {}", replica.name, HostOf(replica).name,
                     HostOf(replica).gone ? "no longer exists" : "is not ready");
}

std::string ManualRemedy(const ShardView& shard, const ReplicaView& replica) {
  const Host& host = HostOf(replica);
  const v1::MemberInfo* member = MemberNamed(shard, replica.name);
  if (replica.info != nullptr || (member != nullptr && Answers(*shard.leader, *member)))
    return "the storage itself still responds, so check the node's kubelet";
  const std::string node =
      host.gone
          ? "add a node if none is free"
          : fmt::format(
                "start the node, or make sure that it is off and run `kubectl delete node {}`",
                host.name);
  if (shard.leader == nullptr) {
    return fmt::format("{}, and keep the volume, because {} has no leader", node, shard.name);
  }
  return fmt::format(
      "{}; if the volume was local to that node, run `kubectl delete pvc data-{} --wait=false` in "
      "the collection's namespace",
      node, replica.name);
}

}  // namespace

Repairs PlanLostReplicas(const CollectionSpec& /*spec*/, const Observed& /*seen*/, const View& view,
                         Repairs repairs) {
  for (const ShardView& shard : view.shards()) {
    for (const ReplicaView& replica : shard.replicas) {
      if (replica.seen == nullptr || !HostOf(replica).down_for) continue;
      const std::string outage = DescribeOutage(replica);
      repairs.problems.push_back(
          HasBeenDownFor(HostOf(replica), kRebootTime)
              ? Problem{Problem::kStalled, "NodeDown", outage + ": " + ManualRemedy(shard, replica)}
              : Problem{Problem::kPending, "NodeDown", outage});
    }
  }
  return repairs;
}

}  // namespace etalon::controller
