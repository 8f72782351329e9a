// Compares the size of a backup with the free space of the replicas that are to load it.
#pragma once

#include "backup/restore/restore_plan.h"
#include "backup/runtime.h"
#include "backup/shard_finder.h"
#include "common/status.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::backup {

// FAILED_PRECONDITION/DISK_FULL if what a shard has yet to load cannot fit on a majority of its
// replicas. It warns of the other replicas on which it may not fit. One that does not respond is
// assumed to have the space.
Status CheckRestoreFits(ShardFinder& finder, Runtime& runtime, const v1::Topology& topology,
                        const RestorePlan& plan);

}  // namespace etalon::backup
