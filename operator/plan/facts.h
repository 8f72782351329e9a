// Derived facts that several parts of the planner need.
#pragma once

#include <cstdint>

#include "operator/manifest/collection_spec.h"
#include "operator/plan/observed.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Whether the newest stored topology says that the first bootstrap has finished.
bool complete(const View& view);

// Whether the spec allows the shard to receive buckets.
bool MayTakeBuckets(const CollectionSpec& spec, const ShardView& shard);

// Whether a replica of the shard has writes that a move of its buckets would leave behind.
// A replica that does not respond is judged by what the settings remember of it.
bool IsDiverged(const ShardView& shard, const ReplicaView& replica);
bool HasDivergedReplica(const ShardView& shard);

// The count in the spec, or the autoscaler's once the routers exist.
std::uint32_t WantedRouters(const CollectionSpec& spec, const Observed& seen);

}  // namespace etalon::controller
