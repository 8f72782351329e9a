#include "router/node/topology.h"

#include <fmt/format.h>

namespace etalon::router {

Status LoadedTopology::CheckTopology(const v1::Topology& topology) const {
  const CollectionId mine = collection();
  if (mine && CollectionId(topology.collection()) != mine) {
    return InvalidArgument(
        fmt::format("topology {} belongs to collection {}, but this router serves {}",
                    topology.version(), ToHex(topology.collection()), ToHex(mine.value())),
        Reason::kInvalidCfg);
  }
  if (!directory_) return OkStatus();
  Hint hint;
  hint.number = directory_->version().value();
  if (topology.version() < directory_->version().value()) {
    return FailedPrecondition(Reason::kStaleTopology,
                              fmt::format("topology {} is older than {}, which is loaded",
                                          topology.version(), directory_->version().value()),
                              std::move(hint));
  }
  if (topology.version() == directory_->version().value() &&
      topology.SerializeAsString() != directory_->topology().SerializeAsString()) {
    return FailedPrecondition(
        Reason::kTopologyConflict,
        fmt::format("topology {} is already loaded with different content: use a new version",
                    topology.version()),
        std::move(hint));
  }
  if (topology.bucket_count() != directory_->bucket_count()) {
    return InvalidArgument(
        fmt::format("topology {} changes the bucket count from {} to {}: it is fixed at creation",
                    topology.version(), directory_->bucket_count(), topology.bucket_count()),
        Reason::kInvalidCfg);
  }
  return OkStatus();
}

Result<bool> LoadedTopology::Load(const v1::Topology& topology) {
  ETALON_RETURN_IF_ERROR(CheckTopology(topology));
  if (directory_ && topology.version() == directory_->version().value()) return false;
  ETALON_ASSIGN_OR_RETURN(directory_, Directory::Make(topology, zone_));
  invalid_topology_.clear();
  return true;
}

bool LoadedTopology::PlaceIn(const std::string& zone) {
  if (zone_is_fixed_ || zone.empty() || zone == zone_) return false;
  zone_ = zone;
  if (!directory_) return false;
  auto seen = Directory::Make(directory_->topology(), zone_);
  if (!seen.ok()) return false;  // it was made of the same topology before
  directory_ = *std::move(seen);
  return true;
}

std::string LoadedTopology::ShardName(ShardUid shard) const {
  if (!shard) return "(unknown)";
  const Shard* known = directory_->Find(shard);
  return known == nullptr ? ToHex(shard.value()) : known->name;
}

}  // namespace etalon::router
