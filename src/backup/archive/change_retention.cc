#include "backup/archive/change_retention.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backup/archive/seal_chain.h"
#include "backup/archive/timeline.h"
#include "backup/journal/cut.h"
#include "backup/repository/catalog.h"
#include "backup/repository/states.h"
#include "backup/repository/storage_clock.h"

namespace etalon::backup {
namespace {

// A longer pause between two seals counts only this much, because all clocks may have jumped.
constexpr std::chrono::milliseconds kLongestSealPause = std::chrono::hours(2);
// Without any base, changes stay this long for a backup that is still running.
constexpr std::chrono::milliseconds kChangesWithoutBase = std::chrono::hours(24);

// Returns the position of the first seal to keep. `backups` have their current states.
std::size_t FirstKeptSeal(const Timeline& timeline, const std::vector<ListedBackup>& backups,
                          const Manifest& newest, std::int64_t max_age_seconds) {
  const std::vector<Timeline::Step>& seals = timeline.seals;
  if (timeline.bases.empty()) {
    const auto young = std::ranges::find_if(seals, [&newest](const Timeline::Step& seal) {
      return seal.sealed_millis > newest.started_millis - kChangesWithoutBase.count();
    });
    return static_cast<std::size_t>(young - seals.begin());
  }
  std::vector<std::int64_t> ages(seals.size());
  for (std::size_t i = seals.size() - 1; i > 0; --i) {
    ages[i - 1] =
        ages[i] + std::clamp<std::int64_t>(seals[i].sealed_millis - seals[i - 1].sealed_millis, 0,
                                           kLongestSealPause.count());
  }
  std::size_t first = seals.size();
  bool has_intact = false;
  for (auto base = timeline.bases.rbegin(); base != timeline.bases.rend(); ++base) {
    const auto now = std::ranges::find(backups, base->backup.id, &ListedBackup::id);
    const bool young = max_age_seconds == 0 || ages[base->span.last] / 1000 < max_age_seconds;
    if (young || !has_intact || now->state.in_use) first = std::min(first, base->span.first);
    has_intact = has_intact || !now->state.damaged;
  }
  return first;
}

class ArchiveDeleter {
 public:
  ArchiveDeleter(ObjectStore& store, Runtime& runtime) : store_(store), runtime_(runtime) {}

  Status Add(std::string path) {
    constexpr std::size_t kBatch = 1000;
    paths_.push_back(std::move(path));
    return paths_.size() < kBatch ? OkStatus() : Flush();
  }

  Status Flush() {
    ETALON_RETURN_IF_ERROR(runtime_.Interrupted());
    deleted_ += paths_.size();
    return paths_.empty() ? OkStatus() : store_.Delete(std::exchange(paths_, {}));
  }

  std::uint64_t deleted() const { return deleted_; }

 private:
  ObjectStore& store_;
  Runtime& runtime_;
  std::vector<std::string> paths_;
  std::uint64_t deleted_ = 0;
};

// Returns the last position up to `first` before which no branch can need a seal. That seal is
// settled, and no earlier rival of the chain has changes that it lacks at its start. A restore may
// have chosen such a rival, and a slow listing could take it for settled once the chain is gone.
Result<std::size_t> StepBackFromBranches(ObjectStore& store, const Timeline& timeline,
                                         const std::vector<ListedSeal>& listed, std::size_t first) {
  const std::vector<Timeline::Step>& seals = timeline.seals;
  const std::vector<ListedSeal> chain = ChainOf(listed);
  std::vector<std::pair<std::uint64_t, Cut>> rivals;
  for (const ListedSeal& seal : listed) {
    if (seal.name.number >= seals[first].listed.name.number) break;
    if (std::ranges::binary_search(chain, seal.name, {}, &ListedSeal::name)) continue;
    const Result<v1::Seal> rival = ReadSeal(store, timeline.layout, seal);
    if (rival.status().code() == Code::kDataLoss) continue;
    ETALON_RETURN_IF_ERROR(rival.status());
    rivals.emplace_back(seal.name.number, Cut::Of(rival->to()));
  }
  for (; first > 0; --first) {
    const SealName& name = seals[first].listed.name;
    if (first + 1 == seals.size() || seals[first + 1].listed.name.previous != name.id ||
        !SettlesPredecessor(seals[first + 1].listed.name, listed)) {
      continue;
    }
    ETALON_ASSIGN_OR_RETURN(const v1::Seal seal,
                            ReadSeal(store, timeline.layout, seals[first].listed));
    const Cut start = Cut::Of(seal.from());
    const auto is_harmless = [&](const auto& rival) {
      return rival.first >= name.number || start.Includes(rival.second);
    };
    if (std::ranges::all_of(rivals, is_harmless)) break;
  }
  return first;
}

// Segments go last, so that no seal is left without them.
Status DeleteBelow(ObjectStore& store, const ArchiveLayout& layout,
                   const std::vector<ListedSeal>& seals, std::uint64_t number,
                   ArchiveDeleter& deleter) {
  for (const ListedSeal& seal : seals) {
    if (seal.name.number < number) ETALON_RETURN_IF_ERROR(deleter.Add(layout.PathOf(seal.name)));
  }
  ETALON_RETURN_IF_ERROR(deleter.Flush());
  const auto delete_if_old = [&](const ObjectInfo& object) {
    const std::optional<std::uint64_t> own =
        ParseSegmentName(object.name.substr(object.name.rfind('/') + 1));
    return own && *own < number ? deleter.Add(object.name) : OkStatus();
  };
  ETALON_RETURN_IF_ERROR(ForEachArchiveFile(store, layout.Segments(), delete_if_old));
  ETALON_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> marks, store.List(layout.DamageMarks()));
  for (const ObjectInfo& mark : marks)
    ETALON_RETURN_IF_ERROR(delete_if_old({layout.DamageMarks() + "/" + mark.name}));
  return deleter.Flush();
}

}  // namespace

Result<std::uint64_t> DeleteOldChanges(ObjectStore& store, Runtime& runtime, const Manifest& newest,
                                       std::int64_t max_age_seconds) {
  const ArchiveLayout layout(newest.collection, newest.deployment);
  ETALON_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> parts, store.List(layout.Seals()));
  if (parts.empty()) return 0;
  if (const std::int64_t skew = newest.clock_skew_millis.value_or(0); skew != 0) {
    return FailedPrecondition(Reason::kClockSkew,
                              DescribeSkew(skew) + ", so no archived change was deleted");
  }
  ETALON_ASSIGN_OR_RETURN(std::vector<ListedBackup> backups,
                          ListCollection(store, newest.collection));
  for (const ListedBackup& backup : backups) {
    ETALON_RETURN_IF_ERROR(backup.manifest.status().Annotate(
        "no archived change was deleted, because the backup " + backup.id + " may need them"));
  }
  if (std::ranges::find(backups, newest.id, &ListedBackup::id) == backups.end()) return 0;
  ETALON_ASSIGN_OR_RETURN(
      const Timeline timeline,
      ReadTimeline(store, runtime, newest.collection, newest.deployment, backups, std::nullopt));
  // The uses are read last, so that few can begin unnoticed.
  ETALON_RETURN_IF_ERROR(ReadStates(store, runtime.UnixMillis(), &backups));
  const std::vector<Timeline::Step>& seals = timeline.seals;
  std::size_t first = FirstKeptSeal(timeline, backups, newest, max_age_seconds);
  if (seals.empty()) return 0;
  ETALON_ASSIGN_OR_RETURN(const std::vector<ListedSeal> listed, ListSeals(store, layout));
  // If even the head is old, no archiver is running.
  if (first < seals.size()) {
    ETALON_ASSIGN_OR_RETURN(first, StepBackFromBranches(store, timeline, listed, first));
  }
  ArchiveDeleter deleter(store, runtime);
  for (const Timeline::Point& point : timeline.points) {
    const bool expired =
        point.span ? point.span->first < first
                   : first == seals.size() ||
                         std::cmp_less(point.content.created_millis(), seals[first].sealed_millis);
    if (expired) ETALON_RETURN_IF_ERROR(deleter.Add(layout.PointOf(point.name)));
  }
  const std::uint64_t number =
      first < seals.size() ? seals[first].listed.name.number : seals.back().listed.name.number + 1;
  ETALON_RETURN_IF_ERROR(DeleteBelow(store, layout, listed, number, deleter));
  return deleter.deleted();
}

}  // namespace etalon::backup
