// The rule that a collection never starts empty where data is expected, and its messages.
#pragma once

#include <optional>
#include <string>

#include "operator/manifest/collection_spec.h"
#include "operator/plan/observed.h"
#include "operator/plan/view.h"

namespace etalon::controller {

// Whether the collection has the ID of an earlier one, and no volume has reported that one's
// topology. It must not be bootstrapped: its empty backups would displace the real ones.
bool AwaitsAdoptedData(const CollectionSpec& spec, const Observed& seen, const View& view);

// Reports an adoption whose storages all have empty volumes.
std::optional<Problem> FindMissingVolumes(const CollectionSpec& spec, const Observed& seen,
                                          const View& view);

// A short error message for View::foreign(), which must not be empty. It names the ID to adopt, if
// any.
std::string DescribeForeignVolumes(const Observed& seen, const View& view);

}  // namespace etalon::controller
