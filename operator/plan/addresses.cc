// Addresses of replicas. A topology reaches a shard through its log, which needs a leader, and an
// election needs the addresses of the peers. So new addresses are also sent to each replica.
#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <variant>

#include "operator/plan/planner.h"

namespace etalon::controller {
namespace {

using StoragesByName = std::map<std::string, StorageSeen>;

// Empty if the platform has not assigned one yet.
std::string CurrentAddress(const StoragesByName& storages, const std::string& replica) {
  const auto found = storages.find(replica);
  return found == storages.end() ? "" : found->second.process.address;
}

bool HasStaleAddress(const v1::Topology& topology, const StoragesByName& storages) {
  for (const v1::ShardInfo& shard : topology.shards()) {
    for (const v1::ReplicaInfo& replica : shard.replicas()) {
      const std::string current = CurrentAddress(storages, replica.name());
      if (!current.empty() && current != replica.address()) return true;
    }
  }
  return false;
}

// Returns false if some replica has no address yet.
bool SetCurrentAddresses(const StoragesByName& storages, v1::Topology* topology) {
  for (v1::ShardInfo& shard : *topology->mutable_shards()) {
    for (v1::ReplicaInfo& replica : *shard.mutable_replicas()) {
      replica.set_address(CurrentAddress(storages, replica.name()));
      if (replica.address().empty()) return false;
    }
  }
  return true;
}

// `stale` remembers the result for each version, which most replicas share.
bool NeedsAddresses(const View& view, const StoragesByName& storages, const ShardView& shard,
                    const v1::InfoResponse& info, std::map<std::uint64_t, bool>* stale) {
  if (info.addresses_version() == 0) {
    // This is either version 0.1.0, which states no deployment and cannot take addresses, or an
    // empty volume that started without a topology and cannot respond to the leader that adds it.
    return info.deployment() != 0 && shard.leader != nullptr;
  }
  const auto [known, is_new] = stale->try_emplace(info.addresses_version());
  if (is_new) {
    const v1::Topology* dialed = view.TopologyAt(info.addresses_version());
    known->second = dialed == nullptr || HasStaleAddress(*dialed, storages);
  }
  return known->second;
}

}  // namespace

std::uint64_t Planner::NextTopologyVersion() const {
  // A replica would ignore the addresses of a version that it has received already.
  std::uint64_t highest = view_.highest_topology();
  for (const ShardView& shard : view_.shards()) {
    for (const ReplicaView& replica : shard.replicas) {
      if (replica.info != nullptr) highest = std::max(highest, replica.info->addresses_version());
    }
  }
  return highest + 1;
}

void Planner::SpreadAddresses() {
  const v1::Topology* newest = view_.topology() != nullptr ? view_.topology() : view_.adopted();
  if (newest == nullptr) return;
  const StoragesByName& storages = seen_.storages.value();
  const bool stale = HasStaleAddress(*newest, storages);
  const bool recording = std::any_of(actions_.begin(), actions_.end(), [](const Action& action) {
    return std::holds_alternative<CreateTopology>(action);
  });
  if (stale && recording) {
    // Processes start in the next round, with the new topology. In a copy of a collection the old
    // addresses lead to the original, and an original of version 0.1.0 would not reject the calls.
    std::erase_if(actions_, [](const Action& action) {
      return std::holds_alternative<StartStorage>(action) ||
             std::holds_alternative<StartRouter>(action);
    });
    return;
  }
  // After an adoption or a restore the next topology waits for the leaders. Until then the
  // addresses go out under a version of their own, which is never recorded.
  const std::uint64_t version = stale ? view_.highest_topology() + 1 : newest->version();
  ApplyAddresses apply;
  std::map<std::uint64_t, bool> stale_versions;
  for (const ShardView& shard : view_.shards()) {
    for (const ReplicaView& replica : shard.replicas) {
      if (replica.info != nullptr && replica.info->addresses_version() < version &&
          NeedsAddresses(view_, storages, shard, *replica.info, &stale_versions)) {
        apply.replicas.push_back(replica.name);
      }
    }
  }
  if (apply.replicas.empty()) return;
  apply.topology = *newest;
  apply.topology.set_version(version);
  apply.topology.set_deployment(seen_.deployment.value());
  if (stale && !SetCurrentAddresses(storages, &apply.topology)) return;
  Do(std::move(apply));
}

}  // namespace etalon::controller
