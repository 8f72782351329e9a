// Changes the members of each shard, one at a time and through its log.
#pragma once

#include "operator/manifest/collection_spec.h"
#include "operator/plan/repairs.h"
#include "operator/plan/steps.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Also replaces lost volumes and stops surplus replicas, once they are no longer members.
Steps PlanMembers(const CollectionSpec& spec, const View& view, const Repairs& repairs);

}  // namespace etalon::controller
