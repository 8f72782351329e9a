// Removes a shard in three stages: it retires once it is empty, PlanTopology drops it once no
// reader needs its journal, and then its processes are deleted.
#pragma once

#include "operator/manifest/collection_spec.h"
#include "operator/plan/observed.h"
#include "operator/plan/splits.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Retires each victim that has no buckets, transfers or open split, and has applied weight 0.
Steps RetireVictims(const CollectionSpec& spec, const View& view, const Splits& splits);

// Deletes the shards that the topology lists as removed. A shard that may have held data needs
// proof that it is retired and empty, from its leader or on record.
// One that cannot give it is only stopped.
Steps DeleteRemoved(const CollectionSpec& spec, const Observed& seen, const View& view);

// Whether a removed shard was abandoned, or will never prove for another reason that it has
// retired.
bool LeftWithoutRetiring(const CollectionSpec& spec, const ShardView& shard);

}  // namespace etalon::controller
