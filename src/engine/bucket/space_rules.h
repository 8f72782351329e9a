// The part of topology_rules.h that concerns spaces. All failures are INVALID_CFG.
#pragma once

#include "common/status.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::bucket {

// Whether names and numbers are valid and unique, including those of dropped spaces.
Status CheckSpaces(const v1::Topology& topology);

// Whether each space of `old` is kept as it is stored, or dropped, and no drop is undone.
Status CheckSpacesChange(const v1::Topology& old, const v1::Topology& topology);
bool OpensClosedSpace(const v1::Topology& old, const v1::Topology& topology);

}  // namespace etalon::bucket
