// Finds the damage that is cheap to find before a backup is used, and another backup without it.
#pragma once

#include <cstdint>
#include <set>

#include "backup/format/index.h"
#include "backup/format/manifest.h"
#include "backup/format/places.h"
#include "backup/object_store.h"
#include "backup/repository/catalog.h"
#include "common/status.h"

namespace etalon::backup {

struct KnownDamage {
  Status first;                     // DATA_LOSS, with the fault of the first damaged file.
  std::set<std::uint32_t> buckets;  // Those of the places that have a damaged file, at level 0.
  bool marked_elsewhere = false;    // A file outside the places is marked.
};

enum class DamageSearch : std::uint8_t {
  kMarks,          // A marked file is damaged, unless a read shows that it has been repaired.
  kMarksAndSizes,  // So is one that is missing or has the wrong size. This lists all files.
};

// Checks the files that overlap `places`. It marks nothing, because the location may still be being
// copied.
Result<KnownDamage> FindKnownDamage(ObjectStore& store, const Manifest& manifest,
                                    const Index& index, const PlaceSet& places,
                                    DamageSearch search = DamageSearch::kMarksAndSizes);

// If `failure` is DATA_LOSS, adds which other complete backups of the collection have no known
// damage in `places`: the newest one, and the newest good one.
Status WithOtherBackups(const Status& failure, ObjectStore& store, std::int64_t unix_millis,
                        const ListedBackup& damaged, const PlaceSet& places = PlaceSet::All());

}  // namespace etalon::backup
