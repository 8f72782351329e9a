#include "backup/repository/damage_check.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "backup/format/data_files.h"
#include "backup/format/layout.h"
#include "backup/repository/damage.h"
#include "backup/repository/dates.h"
#include "backup/repository/states.h"
#include "backup/repository/stored_files.h"
#include "backup/repository/tags.h"

namespace etalon::backup {
namespace {

// Each check reads an index and lists the files, and the user is waiting for an error message.
constexpr int kMaxCheckedBackups = 10;

Result<KnownDamage> FindDamageOf(ObjectStore& store, const Manifest& manifest,
                                 const PlaceSet& places) {
  const Result<Index> index = ReadIndex(store, manifest);
  if (index.status().code() == Code::kDataLoss) return KnownDamage{index.status(), {}};
  ETALON_RETURN_IF_ERROR(index.status());
  return FindKnownDamage(store, manifest, *index, places);
}

Result<std::string> DescribeOtherBackups(ObjectStore& store, std::int64_t unix_millis,
                                         const ListedBackup& damaged, const PlaceSet& places) {
  ETALON_ASSIGN_OR_RETURN(auto backups, ListCollection(store, damaged.collection));
  ETALON_ASSIGN_OR_RETURN(const auto tags, ListTags(store, Layout(damaged.collection)));
  CorrectOrder(unix_millis, &backups);
  std::ranges::reverse(backups);
  std::string text;
  int checked = 0;
  for (const ListedBackup& other : backups) {
    if (other.id == damaged.id || !other.manifest.ok() || other.manifest->gaps.partial() ||
        (damaged.manifest.ok() && other.manifest->deployment != damaged.manifest->deployment)) {
      continue;
    }
    const bool verified = TaggedState(other, tags, unix_millis).good();
    if (!verified && !text.empty()) continue;
    if (++checked > kMaxCheckedBackups) {
      return text + ". `etalonctl backup list` shows the health of older backups";
    }
    ETALON_ASSIGN_OR_RETURN(const KnownDamage damage, FindDamageOf(store, *other.manifest, places));
    if (!damage.first.ok()) continue;
    if (verified && !damage.marked_elsewhere) {
      return text + ". The newest good backup is " + NameWithDate(other);
    }
    if (text.empty()) {
      text = ". The newest backup with no known damage in these buckets is " + NameWithDate(other);
    }
  }
  return text.empty() ? ". The collection has no other complete backup without such damage" : text;
}

}  // namespace

Result<KnownDamage> FindKnownDamage(ObjectStore& store, const Manifest& manifest,
                                    const Index& index, const PlaceSet& places,
                                    DamageSearch search) {
  const Layout layout(manifest.collection);
  std::optional<StoredFiles> stored;
  if (search == DamageSearch::kMarksAndSizes) {
    ETALON_ASSIGN_OR_RETURN(stored, StoredFiles::List(store, layout, index.directories()));
  }
  ETALON_ASSIGN_OR_RETURN(const StoredFiles marks, ListDamageMarks(store, layout));
  KnownDamage damage;
  if (!stored && !marks.found_any()) return damage;
  ETALON_RETURN_IF_ERROR(index.ForEachFile([&](const DataFile& file) -> Status {
    ETALON_ASSIGN_OR_RETURN(const bool marked, marks.Contains(file));
    if (!places.Overlaps(file.places)) {
      damage.marked_elsewhere = damage.marked_elsewhere || marked;
      return OkStatus();
    }
    Status fault = stored ? stored->Check(file) : OkStatus();
    if (fault.ok() && marked) {
      // Once one file is damaged, reading the others would only refine the list of buckets.
      fault = damage.first.ok() ? ReadDataFile(store, layout, file).status() : damage.first;
    }
    if (fault.code() != Code::kDataLoss) return fault;
    if (damage.first.ok()) damage.first = fault;
    damage.buckets.merge(BucketsWithin(file, places, manifest.bucket_count));
    return OkStatus();
  }));
  return damage;
}

Status WithOtherBackups(const Status& failure, ObjectStore& store, std::int64_t unix_millis,
                        const ListedBackup& damaged, const PlaceSet& places) {
  if (failure.code() != Code::kDataLoss) return failure;
  const Result<std::string> others = DescribeOtherBackups(store, unix_millis, damaged, places);
  return others.ok() ? DataLoss(failure.message() + *others) : failure;
}

}  // namespace etalon::backup
