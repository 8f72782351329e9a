#include "operator/plan/addresses.h"

#include <cstdint>
#include <map>
#include <string>
#include <utility>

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

AddressPlan SpreadAddresses(const Observed& seen, const View& view, bool recording) {
  const v1::Topology* newest = view.topology() != nullptr ? view.topology() : view.adopted();
  if (newest == nullptr) return {};
  const StoragesByName& storages = seen.storages.value();
  const bool stale = HasStaleAddress(*newest, storages);
  if (stale && recording) {
    // Processes start in the next round, with the new topology. In a copy of a collection the old
    // addresses lead to the original, and an original of version 0.1.0 would not reject the calls.
    return {.holds_starts = true};
  }
  // After an adoption or a restore the next topology waits for the leaders. Until then the
  // addresses go out under a version of their own, which is never recorded.
  const std::uint64_t version = stale ? view.highest_topology() + 1 : newest->version();
  ApplyAddresses apply;
  std::map<std::uint64_t, bool> stale_versions;
  for (const ShardView& shard : view.shards()) {
    for (const ReplicaView& replica : shard.replicas) {
      if (replica.info != nullptr && replica.info->addresses_version() < version &&
          NeedsAddresses(view, storages, shard, *replica.info, &stale_versions)) {
        apply.replicas.push_back(replica.name);
      }
    }
  }
  if (apply.replicas.empty()) return {};
  apply.topology = *newest;
  apply.topology.set_version(version);
  apply.topology.set_deployment(seen.deployment.value());
  if (stale && !SetCurrentAddresses(storages, &apply.topology)) return {};
  return {.action = std::move(apply)};
}

}  // namespace etalon::controller
