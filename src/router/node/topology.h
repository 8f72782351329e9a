// The topology that a router has loaded, and the rules for replacing it. It does no I/O.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "common/ids.h"
#include "common/status.h"
#include "etalon/v1/topology.pb.h"
#include "router/table/directory.h"

namespace etalon::router {

class LoadedTopology {
 public:
  // Without a collection, the first topology determines it. Without a zone, PlaceIn does.
  LoadedTopology(CollectionId collection, std::string zone)
      : collection_(collection), zone_is_fixed_(!zone.empty()), zone_(std::move(zone)) {}

  // Both return whether directory() was replaced. A failure changes nothing.
  Result<bool> Load(const v1::Topology& topology);
  bool PlaceIn(const std::string& zone);
  // Keeps the error for an alert, until a newer topology is loaded.
  void NoteInvalid(const Status& why) { invalid_topology_ = why.message(); }

  // Null before the first topology.
  const std::shared_ptr<const Directory>& directory() const { return directory_; }
  CollectionId collection() const { return directory_ ? directory_->collection() : collection_; }
  TopologyVersion version() const { return directory_ ? directory_->version() : TopologyVersion(); }
  std::uint32_t required_drops() const { return directory_ ? directory_->required_drops() : 0; }
  const std::string& zone() const { return zone_; }
  const std::string& invalid_topology() const { return invalid_topology_; }
  // Requires a topology, but accepts shards that it does not list.
  std::string ShardName(ShardUid shard) const;

 private:
  Status CheckTopology(const v1::Topology& topology) const;

  const CollectionId collection_;
  const bool zone_is_fixed_;
  std::string zone_;
  std::shared_ptr<const Directory> directory_;
  std::string invalid_topology_;
};

}  // namespace etalon::router
