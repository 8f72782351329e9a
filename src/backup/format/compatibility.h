// Whether the records of a backup can be used. All failures are FAILED_PRECONDITION.
#pragma once

#include <vector>

#include "backup/format/manifest.h"
#include "common/status.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::backup {

// Whether this program knows how its records are encoded.
Status CheckDataFormat(const Manifest& backup);
// Whether `target` routes each sharding key to the same bucket. The field's name has no part in
// that.
Status CheckSameRouting(const Manifest& backup, const v1::Topology& target);

// The backup's spaces, without those that `target` has dropped. For a backup of another
// collection, these are all whose name `target` has ever dropped.
std::vector<v1::Space> SpacesToLoad(const Manifest& backup, const v1::Topology& target);

// Whether each of them that both have has a TTL in both or in neither. The defaults may differ.
Status CheckSameTtl(const Manifest& backup, const v1::Topology& target);

}  // namespace etalon::backup
