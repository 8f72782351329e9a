// Compares the size of a backup with the free space of the replicas that are to load it.
#pragma once

#include <optional>
#include <string>

#include "backup/format/manifest.h"
#include "backup/restore/restore_plan.h"
#include "backup/runtime.h"
#include "backup/shard_finder.h"
#include "common/status.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::backup {

struct Shortage {
  bool certain = false;  // Otherwise it depends on how well the store compresses.
  std::string text;      // It names the replica and the sizes.
};

// Nothing if the records fit on the replica, or if it does not know its free space.
std::optional<Shortage> FindShortage(const v1::InfoResponse& info, SizeBounds size);

// FAILED_PRECONDITION/DISK_FULL if what a shard has yet to load cannot fit on a majority of its
// replicas. It warns of the other replicas on which it may not fit. One that does not respond is
// assumed to have the space.
Status CheckRestoreFits(ShardFinder& finder, Runtime& runtime, const v1::Topology& topology,
                        const RestorePlan& plan);

}  // namespace etalon::backup
