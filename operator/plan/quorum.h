// The rule that no voluntary action leaves a replicated shard without a quorum.
#pragma once

#include "operator/manifest/collection_spec.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Replaces each restart, stop, disk replacement or membership change that its shard cannot afford
// by a wait with the reason. A shard that has one member, as specified, may restart. `steps` are
// those of all other parts. Each remaining membership change is made conditional on the voters for
// which it was checked, because its request may arrive after a later one.
Steps KeepQuorums(const CollectionSpec& spec, const View& view, Steps steps);

}  // namespace etalon::controller
