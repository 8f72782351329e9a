#include "backup/restore/restore.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "backup/repository/damage_check.h"
#include "backup/repository/holds.h"
#include "backup/repository/storage_clock.h"
#include "backup/restore/destination.h"
#include "backup/restore/restore_plan.h"
#include "backup/restore/restore_space.h"
#include "backup/restore/shard_loader.h"
#include "backup/shard_finder.h"
#include "proto/format.h"

namespace etalon::backup {
namespace {

Status CheckPartial(const Manifest& backup, const v1::RestoreState& first, bool allow_partial) {
  if (!backup.gaps.partial() || allow_partial || !first.backup().empty()) return OkStatus();
  return FailedPrecondition(
      Reason::kNone, "the backup " + backup.id + " is partial: " + DescribeGaps(backup.gaps) +
                         ". To restore it with missing buckets empty, use --allow-partial or "
                         "spec.restoreFrom.allowPartial");
}

// Shards begin in order, so the first one decides which backup the collection gets.
Result<Selector> ResumedSelector(const v1::RestoreState& first, const Selector& wanted) {
  const std::string& begun = first.backup();
  if (begun.empty()) return wanted;
  if (!wanted.backup.empty() && wanted.backup != begun) {
    return FailedPrecondition(Reason::kNonEmpty, "this collection already has data of the backup " +
                                                     begun +
                                                     ". Create a new collection for another one");
  }
  return Selector{.backup = begun, .source = wanted.source};
}

// Shards below data format 6 keep no expiry floor, so the backup's request IDs must expire first.
Status AwaitExpiry(const Manifest& backup, Runtime& runtime) {
  const std::int64_t now = runtime.UnixMillis();
  const auto expiry = static_cast<std::int64_t>(backup.latest_expiry_micros / 1000);
  const std::int64_t end =
      std::min(expiry, std::min(now, backup.finished_millis) + kLongestExpiryMillis);
  if (end <= now) return OkStatus();
  runtime.OnRetry(
      Unavailable(Reason::kNone, "this collection is below data format 6, so the restore waits " +
                                     std::to_string((end - now + 999) / 1000) +
                                     " s until the request IDs of the backup have expired"),
      /*limit=*/"");
  runtime.Sleep(std::chrono::milliseconds(end - now));
  return runtime.Interrupted();
}

Status LoadShards(const ShardLoader::Context& context, BackupUse& use,
                  std::vector<ShardLoader>& loaders) {
  std::mutex mutex;
  Status failure;
  Progress progress;
  std::vector<v1::RestoreAmount> loaded(loaders.size());
  const auto on_loaded = [&](std::size_t shard, const v1::RestoreAmount& amount) {
    use.Renew();
    const std::scoped_lock lock(mutex);
    progress.records += amount.records() - loaded[shard].records();
    progress.bytes += amount.bytes() - loaded[shard].bytes();
    progress.fraction = static_cast<double>(progress.bytes) /
                        static_cast<double>(std::max<std::uint64_t>(context.manifest.bytes, 1));
    loaded[shard] = amount;
    context.runtime.OnProgress(progress);
    return failure;
  };
  for (std::size_t i = 0; i < loaders.size(); ++i) {
    ETALON_ASSIGN_OR_RETURN(const v1::RestoreAmount amount, loaders[i].Begin());
    ETALON_RETURN_IF_ERROR(on_loaded(i, amount));
  }
  std::atomic<std::size_t> next = 0;
  context.runtime.RunWorkers(context.options.workers, [&] {
    for (std::size_t i = next++; i < loaders.size(); i = next++) {
      const Status status =
          loaders[i].Load([&](const v1::RestoreAmount& amount) { return on_loaded(i, amount); });
      const std::scoped_lock lock(mutex);
      if (failure.ok()) failure = status;
      if (!failure.ok()) return;
    }
  });
  return failure;
}

Result<Manifest> DescribeEarlierRestore(ShardFinder& finder, ObjectStore& store, Runtime& runtime,
                                        const Selector& wanted) {
  const ShardFinder::TopologyPtr topology = finder.topology();
  ETALON_ASSIGN_OR_RETURN(const auto states, ReadEarlierRestore(finder, runtime));
  ETALON_ASSIGN_OR_RETURN(const Selector selector, ResumedSelector(states.front(), wanted));
  const Result<ListedBackup> found = FindBackup(store, runtime, selector);
  Result<Manifest> manifest = found.ok() ? found->manifest : found.status();
  if (!manifest.ok()) {
    return manifest.status().Annotate(
        "nothing was loaded, because this collection has already been restored from the backup " +
        selector.backup);
  }
  BackupUse(store, runtime, *manifest, topology->collection()).End();
  DescribeRestored(states, &*manifest);
  manifest->already_restored = true;
  return manifest;
}

}  // namespace

Result<Manifest> RestoreBackup(Storages& storages, ObjectStore& store, Runtime& host,
                               const RestoreOptions& options) {
  if (options.workers < 1) return InvalidArgument("a restore needs at least one worker");
  StorageClock runtime(host);
  ShardFinder finder(storages);
  ETALON_ASSIGN_OR_RETURN(const Destination destination,
                          FindDestination(finder, runtime, options.patience));
  const ShardFinder::TopologyPtr& topology = destination.topology;
  const v1::InfoResponse& first = destination.first;
  if (topology->complete()) return DescribeEarlierRestore(finder, store, runtime, options.selector);

  ETALON_ASSIGN_OR_RETURN(const Selector selector,
                          ResumedSelector(first.restore(), options.selector));
  runtime.Compare(finder);
  ETALON_ASSIGN_OR_RETURN(const ListedBackup found, FindBackup(store, runtime, selector));
  // Once a shard has begun, the collection can take no other backup.
  const auto advise = [&](const Status& failure) {
    if (!first.restore().backup().empty()) return failure;
    return WithOtherBackups(failure, store, runtime.UnixMillis(), found);
  };
  ETALON_RETURN_IF_ERROR(advise(found.manifest.status()));
  Manifest manifest = *found.manifest;
  ETALON_RETURN_IF_ERROR(CheckPartial(manifest, first.restore(), options.allow_partial));
  ETALON_RETURN_IF_ERROR(CheckCompatible(manifest, destination, options.skip_damaged));
  BackupUse use(store, runtime, manifest, topology->collection());
  ETALON_RETURN_IF_ERROR(use.Begin());
  const Result<RestorePlan> plan =
      PlanRestore(store, runtime, manifest, *topology, options.skip_damaged);
  ETALON_RETURN_IF_ERROR(advise(plan.status()));
  ETALON_RETURN_IF_ERROR(CheckRestoreFits(finder, runtime, *topology, *plan));
  if (first.state_version() < kCollectionTimeFormat) {
    ETALON_RETURN_IF_ERROR(AwaitExpiry(manifest, runtime));
  }
  const ShardLoader::Context context{storages, finder, store, runtime, manifest, *plan, options};
  std::vector<ShardLoader> loaders;
  loaders.reserve(static_cast<std::size_t>(topology->shards_size()));
  for (const v1::ShardInfo& shard : topology->shards()) {
    loaders.emplace_back(context, ShardUid(shard.uid()), loaders.size());
  }
  ETALON_RETURN_IF_ERROR(LoadShards(context, use, loaders));
  use.End();
  std::vector<v1::RestoreState> states(loaders.size());
  std::ranges::transform(loaders, states.begin(), &ShardLoader::state);
  DescribeRestored(states, &manifest);
  manifest.already_restored = std::ranges::all_of(loaders, &ShardLoader::was_done);
  return manifest;
}

}  // namespace etalon::backup
