#include "operator/plan/adoption.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace etalon::controller {
namespace {

// Returns no ID if the storage has not named one.
CollectionId CollectionOnVolume(const StorageSeen& storage) {
  if (const v1::InfoResponse* info = storage.info.get()) return CollectionId(info->collection());
  // A storage that rejects its volume exits, so only its termination message has the ID.
  constexpr std::string_view kBeforeId = " of collection ";
  constexpr std::size_t kIdDigits = 16;
  const std::string& words = storage.process.last_words;
  const std::size_t at = words.find(kBeforeId, words.rfind("belongs to "));
  if (!storage.process.disk_foreign || at == std::string::npos) return {};
  const std::string id = words.substr(at + kBeforeId.size(), kIdDigits);
  return CollectionId(id.size() == kIdDigits ? FromHex(id) : 0);
}

}  // namespace

bool AwaitsAdoptedData(const CollectionSpec& spec, const Observed& seen, const View& view) {
  const bool adopted_id = seen.recorded_adoption || (spec.adopt && spec.adopt == seen.collection);
  return adopted_id && view.topology() == nullptr && view.adopted() == nullptr;
}

std::optional<Problem> FindMissingVolumes(const CollectionSpec& spec, const Observed& seen,
                                          const View& view) {
  if (!AwaitsAdoptedData(spec, seen, view) ||
      !std::ranges::all_of(view.shards(), &ShardView::AllUnformed)) {
    return std::nullopt;
  }
  return Problem{
      Problem::kStalled, "VolumesMissing",
      fmt::format("no volume has data of the adopted collection {}: restore its volumes, or "
                  "delete this collection and its empty volumes and create it without "
                  "etalon.dev/adopt, with spec.restoreFrom if there is a backup",
                  ToHex(seen.collection.value()))};
}

std::string DescribeForeignVolumes(const Observed& seen, const View& view) {
  for (const auto& [name, storage] : seen.storages.value()) {
    const CollectionId id = CollectionOnVolume(storage);
    if (!id || id == seen.collection) continue;
    return fmt::format(
        "{} has a volume that belongs to another collection, shard or replica and will not be "
        "modified; to continue with that data, set the annotation etalon.dev/adopt: {}",
        name, ToHex(id.value()));
  }
  return view.foreign().front() +
         "; restore the correct volume, or set the annotation etalon.dev/adopt to the ID of its "
         "collection";
}

}  // namespace etalon::controller
