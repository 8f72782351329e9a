#include "backup/restore/restore_plan.h"

#include <cstddef>
#include <string>

#include "backup/format/data_files.h"
#include "backup/format/layout.h"
#include "backup/repository/catalog.h"
#include "backup/repository/damage.h"
#include "backup/repository/damage_check.h"

namespace etalon::backup {
namespace {

// No bucket moves before the collection is complete.
Result<std::vector<PlaceSet>> InitialPlaces(const v1::Topology& topology) {
  const std::uint32_t count = topology.bucket_count();
  std::vector<PlaceSet> shards;
  PlaceSet all;
  for (const v1::ShardInfo& shard : topology.shards()) {
    shards.emplace_back();
    for (const v1::BucketRange& range : shard.initial()) {
      const PlaceRange places =
          PlacesOf({0, range.first()}, count, range.last() - range.first() + 1);
      shards.back().Add(places);
      all.Add(places);
    }
  }
  if (all.Covers(PlacesOf({0, 0}, count, count))) return shards;
  return FailedPrecondition(Reason::kUnknownBuckets,
                            "the shards were not created with all buckets");
}

// Only the content tells how many records each shard gets. It is a failure for a damaged file.
Status DivideFile(const DataFile& file, const Result<std::string>& content, RestorePlan* plan) {
  plan->estimated = plan->estimated || !content.ok();
  for (std::size_t shard = 0; shard < plan->places.size(); ++shard) {
    if (!plan->places[shard].Overlaps(file.places)) continue;
    if (!content.ok()) {
      ETALON_RETURN_IF_ERROR(plan->files.Append(shard, file));
      continue;
    }
    ETALON_ASSIGN_OR_RETURN(const SelectedRecords part,
                            SelectRecords(*content, plan->places[shard]));
    ETALON_RETURN_IF_ERROR(plan->files.Append(shard, file, &part));
  }
  return OkStatus();
}

}  // namespace

Result<RestorePlan> PlanRestore(ObjectStore& store, Runtime& runtime, const Manifest& manifest,
                                const v1::Topology& topology, bool skip_damaged) {
  const Layout layout(manifest.collection);
  DamageLog damage(store, runtime, layout, manifest.id);
  ETALON_ASSIGN_OR_RETURN(const Index index, damage.ReadIndex(manifest));
  if (!skip_damaged) {
    ETALON_ASSIGN_OR_RETURN(const KnownDamage known,
                            FindKnownDamage(store, manifest, index, PlaceSet::All()));
    ETALON_RETURN_IF_ERROR(WithDamageAdvice(known.first));
  }
  RestorePlan plan{FileLists(static_cast<std::size_t>(topology.shards_size())), {}};
  ETALON_ASSIGN_OR_RETURN(plan.places, InitialPlaces(topology));
  const auto assign = [&](const DataFile& file) {
    for (std::size_t shard = 0; shard < plan.places.size(); ++shard) {
      if (plan.places[shard].Covers(file.places)) return plan.files.Append(shard, file);
    }
    const Result<std::string> content = ReadDataFile(store, layout, file);
    const Status read = damage.Note(file, content.status());
    if (read.code() != Code::kDataLoss || !skip_damaged)
      ETALON_RETURN_IF_ERROR(WithDamageAdvice(read));
    return DivideFile(file, content, &plan);
  };
  ETALON_RETURN_IF_ERROR(index.ForEachFile(assign));
  return plan;
}

}  // namespace etalon::backup
