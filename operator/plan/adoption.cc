#include "operator/plan/adoption.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "common/deployment.h"
#include "operator/plan/history.h"
#include "operator/plan/lost_shards.h"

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

bool HasReportedItsVolumes(const ShardView& shard) {
  return shard.blank || std::ranges::any_of(shard.replicas, &ReplicaView::formed) ||
         std::ranges::all_of(shard.replicas, [](const ReplicaView& r) {
           return r.unformed() || r.corrupt() || r.stateless() ||
                  (r.seen != nullptr && r.seen->process.disk_foreign);
         });
}

std::string HowToAdopt(const CollectionSpec& spec, const StorageSeen& storage, CollectionId id) {
  const std::string ns = NamespaceOfDnsName(storage.process.address);
  if (ns.empty()) return "set the annotation etalon.dev/adopt: " + ToHex(id.value());
  return fmt::format("run `kubectl annotate -n {} shcol {} {}etalon.dev/adopt={}`", ns, spec.name,
                     spec.adopt ? "--overwrite " : "", ToHex(id.value()));
}

}  // namespace

bool AwaitsAdoptedData(const CollectionSpec& spec, const Observed& seen, const View& view) {
  return ExpectsData(spec, seen) && view.topology() == nullptr && view.adopted() == nullptr;
}

Steps AwaitAdoptedShards(const CollectionSpec& spec, const View& view) {
  Steps steps;
  std::uint64_t owned = 0;
  std::string blank;
  for (const ShardView& shard : view.shards()) {
    if (shard.probed && !HasReportedItsVolumes(shard)) {
      steps.WaitFor(
          "volumes of " + shard.name,
          fmt::format("waiting for {} to start, since its volumes may have newer data", shard.name),
          "", "if it never held data, delete its volumes");
    }
    if (shard.adopted == nullptr || IsAbandoned(spec, view, shard)) continue;
    if (shard.leader != nullptr) {
      owned += view.AtHighestLevel(*shard.leader, OwnedBy(*shard.leader));
    } else if (shard.AllUnformed()) {
      blank += (blank.empty() ? "" : ", ") + shard.name;
    } else {
      const std::string lost = WhyNoMajority(shard);
      steps.WaitFor("leader of " + shard.name,
                    lost.empty() ? "waiting for a leader of " + shard.name : lost, "",
                    "an adoption needs a majority of each shard");
    }
  }
  const std::uint64_t all = std::uint64_t{spec.bucket_count} << view.level();
  if (steps.waits.empty() && !blank.empty() && owned != all) {
    steps.WaitFor("adopted buckets",
                  fmt::format("the adopted volumes hold {} of {} buckets, and an incomplete "
                              "collection cannot be served: the volumes of {} are empty",
                              owned, all, blank),
                  "", "restore their original volumes");
  }
  return steps;
}

Steps AwaitEarlierVolumes(const Observed& seen, const View& view) {
  Steps steps;
  const auto unread = [](const ShardView& shard) { return shard.probed && !shard.AllUnformed(); };
  // The platform also reports the volumes on which no storage of this spec would start.
  const auto conflicts = [](const Problem& problem) { return problem.reason == "Conflict"; };
  if (const auto shard = std::ranges::find_if(view.shards(), unread);
      shard != view.shards().end()) {
    steps.WaitFor("volumes of " + shard->name,
                  fmt::format("waiting for {} to start, since its volumes may have the data of an "
                              "earlier collection",
                              shard->name),
                  "", "if that data is not needed, delete its volumes");
  } else if (std::ranges::any_of(seen.problems, conflicts)) {
    steps.WaitFor("conflict", "waiting for the conflict to be resolved", "",
                  "next: create the first topology");
  }
  return steps;
}

bool HasVolumesToAdopt(const View& view) {
  return view.topology() == nullptr && view.adopted() == nullptr && !view.foreign().empty();
}

std::optional<Problem> FindMissingVolumes(const CollectionSpec& spec, const Observed& seen,
                                          const View& view) {
  if (!AwaitsAdoptedData(spec, seen, view) ||
      !std::ranges::all_of(view.shards(),
                           [](const ShardView& s) { return s.blank || s.AllUnformed(); })) {
    return std::nullopt;
  }
  return Problem{Problem::kStalled, "VolumesMissing",
                 fmt::format("no volume has data of {}collection {}: restore its volumes, or "
                             "delete this collection and its empty volumes and create it without "
                             "etalon.dev/adopt, with spec.restoreFrom if there is a backup",
                             seen.recorded_adoption || spec.adopt ? "the adopted " : "",
                             ToHex(seen.collection.value()))};
}

std::string DescribeForeignVolumes(const CollectionSpec& spec, const Observed& seen,
                                   const View& view) {
  for (const auto& [name, storage] : seen.storages.value()) {
    const CollectionId id = CollectionOnVolume(storage);
    if (!id || id == seen.collection) continue;
    return fmt::format(
        "{} has a volume that belongs to another collection, shard or replica and will not be "
        "modified: delete the old volumes if their data is not needed, or else {}",
        name, HowToAdopt(spec, storage, id));
  }
  return view.foreign().front() +
         "; restore the correct volume, or set the annotation etalon.dev/adopt to the ID of its "
         "collection";
}

}  // namespace etalon::controller
