#include "backup/rebuild/restore_state.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backup/archive/find_state.h"
#include "backup/rebuild/rebuilt_backups.h"
#include "backup/repository/catalog.h"
#include "backup/repository/storage_clock.h"
#include "backup/restore/destination.h"
#include "backup/retrier.h"
#include "backup/shard_finder.h"

namespace etalon::backup {
namespace {

// Runs coordinate only through the first shard, which accepts one rebuilt backup.
class TargetRestore {
 public:
  TargetRestore(Storages& storages, ObjectStore& store, Runtime& host,
                const RestoreOptions& options)
      : storages_(storages), store_(store), runtime_(host), options_(options), finder_(storages) {}

  Result<Manifest> Run(ObjectStore& work) {
    ETALON_ASSIGN_OR_RETURN(destination_, FindDestination(finder_, runtime_, options_.patience));
    if (!destination_.topology->complete()) runtime_.Compare(finder_);
    rebuilt_.emplace(work, runtime_, CollectionId(destination_.topology->collection()));
    ETALON_ASSIGN_OR_RETURN(Manifest restored, Restore());
    Gaps& gaps = restored.gaps;
    const std::vector<std::uint32_t> skipped = std::exchange(gaps.incomplete, {});
    gaps.damaged.insert(skipped.begin(), skipped.end());
    // Only the manifest can tell a repeated call which files the rebuild has skipped.
    const Status deleted = skipped.empty() ? rebuilt_->Delete() : rebuilt_->DeleteData();
    if (!deleted.ok()) {
      runtime_.OnWarning(deleted.Annotate(rebuilt_->location().Describe() + " was not deleted"));
    }
    return restored;
  }

 private:
  const std::string& begun() const { return destination_.first.restore().backup(); }

  // A failure may be due to another run, which has begun with its own backup, or has finished and
  // deleted the directory.
  Result<Manifest> Restore() {
    ETALON_ASSIGN_OR_RETURN(auto finished, FindFinished(options_.patience));
    while (finished.empty()) {
      Result<Manifest> loaded = begun().empty() ? RebuildAndLoad() : Resume();
      if (loaded.ok() || !runtime_.Interrupted().ok()) return loaded;
      // An outage has taken the whole patience already.
      const Duration patience =
          loaded.status().code() == Code::kUnavailable ? Duration() : options_.patience;
      Result<Destination> now = FindDestination(finder_, runtime_, patience);
      if (!now.ok()) return loaded;
      destination_ = *std::move(now);
      auto states = FindFinished(patience);
      if (!states.ok() || (states->empty() && (begun().empty() || begun() == tried_))) {
        return loaded;
      }
      finished = *std::move(states);
    }
    return DescribeFinished(finished);
  }

  // Returns the states of the shards if all are done, and otherwise none.
  Result<std::vector<v1::RestoreState>> FindFinished(Duration patience) {
    if (destination_.topology->complete()) return ReadEarlierRestore(finder_, runtime_);
    std::vector<v1::RestoreState> states;
    for (const v1::ShardInfo& shard : destination_.topology->shards()) {
      const auto find = [&] { return finder_.FindLeader(shard.uid()); };
      ETALON_ASSIGN_OR_RETURN(const Leader leader, Retrier(runtime_, patience).Run(find));
      if (leader.info.restore().phase() != v1::RestoreState::DONE) {
        return std::vector<v1::RestoreState>();
      }
      states.push_back(leader.info.restore());
    }
    return states;
  }

  // Nothing if it has been deleted, or was never in this work store.
  Result<std::optional<Manifest>> FindRebuilt(const std::string& id) {
    const Result<ListedBackup> found = FindBackup(rebuilt_->location(), runtime_, {.backup = id});
    if (found.status().code() == Code::kNotFound) return std::optional<Manifest>();
    ETALON_RETURN_IF_ERROR(found.ok() ? found->manifest.status() : found.status());
    return std::optional(*found->manifest);
  }

  Result<Manifest> DescribeFinished(const std::vector<v1::RestoreState>& states) {
    const std::string& id = states.front().backup();
    // A success would suggest that a collection from an ordinary backup has returned to the target.
    if (FindBackup(store_, runtime_, {.backup = id}).ok()) return NotNewCollection();
    ETALON_ASSIGN_OR_RETURN(const std::optional<Manifest> kept, FindRebuilt(id));
    Manifest manifest = kept.value_or(Manifest{.id = id});
    DescribeRestored(states, &manifest);
    manifest.already_restored = true;
    return manifest;
  }

  Result<Manifest> RebuildAndLoad() {
    ETALON_ASSIGN_OR_RETURN(const ListedBackup found,
                            FindState(store_, runtime_, options_.selector));
    ETALON_ASSIGN_OR_RETURN(const Manifest state, found.manifest);
    ETALON_RETURN_IF_ERROR(CheckCompatible(state, destination_, options_.skip_damaged));
    ETALON_ASSIGN_OR_RETURN(const Manifest rebuilt,
                            rebuilt_->Write(store_, state, options_.skip_damaged));
    ETALON_ASSIGN_OR_RETURN(Manifest restored, Load(rebuilt.id));
    restored.id = state.id;
    restored.label = state.label;
    restored.started_millis = state.started_millis;
    restored.finished_millis = state.finished_millis;
    restored.replay = state.replay;
    return restored;
  }

  Result<Manifest> Resume() {
    tried_ = begun();
    ETALON_ASSIGN_OR_RETURN(const std::optional<Manifest> rebuilt, FindRebuilt(begun()));
    if (!rebuilt) {
      return FailedPrecondition(Reason::kNonEmpty,
                                "this collection already has data of the backup " + begun() +
                                    ", which is not in " + rebuilt_->location().Describe() +
                                    ". Repeat the restore with its first options, or create a new "
                                    "collection");
    }
    runtime_.OnWarning(FailedPrecondition(
        Reason::kNone, "an earlier run has begun to restore the state of " + rebuilt->request +
                           ", so this one continues with that state"));
    return Load(begun());
  }

  Result<Manifest> Load(const std::string& id) {
    tried_ = id;
    RestoreOptions options = options_;
    options.selector = {.backup = id};
    // A base is never partial, so a rebuilt backup lacks only the files that the user has skipped.
    options.allow_partial = true;
    return RestoreBackup(storages_, rebuilt_->location(), runtime_, options);
  }

  Storages& storages_;
  ObjectStore& store_;
  StorageClock runtime_;
  const RestoreOptions& options_;
  ShardFinder finder_;
  Destination destination_;
  std::optional<RebuiltBackups> rebuilt_;
  std::string tried_;  // The last rebuilt backup that this run has tried to load.
};

}  // namespace

Result<Manifest> RestoreToTarget(Storages& storages, ObjectStore& store, ObjectStore& work,
                                 Runtime& host, const RestoreOptions& options) {
  if (!options.selector.target) return RestoreBackup(storages, store, host, options);
  if (options.workers < 1) return InvalidArgument("a restore needs at least one worker");
  return TargetRestore(storages, store, host, options).Run(work);
}

Status DeleteUnusedRebuilds(ObjectStore& store, Runtime& runtime) {
  ETALON_ASSIGN_OR_RETURN(const auto destinations, RebuiltBackups::List(store));
  for (const CollectionId destination : destinations) {
    RebuiltBackups rebuilt(store, runtime, destination);
    ETALON_ASSIGN_OR_RETURN(const bool used, rebuilt.InUse());
    if (!used) ETALON_RETURN_IF_ERROR(rebuilt.Delete());
  }
  return OkStatus();
}

}  // namespace etalon::backup
