// Assigns the files of a backup to the shards of a new collection.
#pragma once

#include <vector>

#include "backup/format/manifest.h"
#include "backup/format/places.h"
#include "backup/object_store.h"
#include "backup/repository/file_lists.h"
#include "backup/runtime.h"
#include "common/status.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::backup {

// The lists of `files` and the elements of `places` are parallel to the shards of the topology.
// Which files a list has does not depend on damage, so a resumed restore gets the same lists.
struct RestorePlan {
  FileLists files;
  std::vector<PlaceSet> places;
  bool estimated = false;  // A file of several shards is damaged, so their totals are too high.
};

// Unless `skip_damaged`, it fails with DATA_LOSS for the damage that is cheap to find: a file that
// is missing, has the wrong size, or is marked and has not been repaired.
Result<RestorePlan> PlanRestore(ObjectStore& store, Runtime& runtime, const Manifest& manifest,
                                const v1::Topology& topology, bool skip_damaged);

}  // namespace etalon::backup
