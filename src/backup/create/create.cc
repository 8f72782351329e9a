#include "backup/create/create.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "backup/create/backup_writer.h"
#include "backup/create/bucket_copier.h"
#include "backup/create/collector.h"
#include "backup/create/pacer.h"
#include "backup/journal/journal_reader.h"
#include "backup/repository/catalog.h"
#include "backup/repository/states.h"
#include "backup/repository/storage_clock.h"
#include "backup/retrier.h"
#include "backup/shard_finder.h"
#include "proto/format.h"

namespace etalon::backup {
namespace {

Status CheckFormatHolds(const v1::Topology& topology, const CreateOptions& options) {
  for (const v1::Space& space : topology.spaces()) {
    if (options.format != kFirstBackupFormat || !space.has_default_ttl_millis()) continue;
    return InvalidArgument("backup format 1 cannot hold the space " + space.name() +
                           ", which has a TTL");
  }
  return OkStatus();
}

// A partial backup may wait twice, and must then have time to finish. Elections take less than the
// lower bound.
Duration PatienceOf(const CreateOptions& options) {
  const Duration share = std::max<Duration>(options.deadline / 4, std::chrono::seconds(15));
  return std::min(options.patience, options.allow_partial ? share : options.deadline);
}

// Returns the newest functions of any leader, because a shard that went back in time has old ones.
// The finder then has the topology `version`, and so every space that a copied record can be in.
Result<v1::FunctionSet> ReadFunctions(Storages& storages, ShardFinder& finder,
                                      std::uint64_t version) {
  Result<Leader> newest = Unavailable(Reason::kMissingMaster, "no shard has a leader");
  const ShardFinder::TopologyPtr topology = finder.topology();
  for (const v1::ShardInfo& shard : topology->shards()) {
    Result<Leader> leader = finder.FindLeader(shard.uid());
    if (!newest.ok() ||
        (leader.ok() && leader->info.functions_version() > newest->info.functions_version())) {
      newest = std::move(leader);
    }
  }
  ETALON_RETURN_IF_ERROR(newest.status());
  if (finder.topology()->version() < version) {
    return Unavailable(Reason::kStaleTopology, "no leader has the newest topology");
  }
  return storages.Functions(newest->replica, kControlTimeout);
}

Result<std::optional<Manifest>> FindRequested(ObjectStore& store, const Runtime& runtime,
                                              CollectionId collection, const std::string& request) {
  ETALON_ASSIGN_OR_RETURN(auto backups, ListCollection(store, collection));
  std::erase_if(backups, [&request](const ListedBackup& other) {
    return !other.manifest.ok() || other.manifest->request != request;
  });
  if (backups.empty()) return std::optional<Manifest>();
  ETALON_RETURN_IF_ERROR(ReadStates(store, runtime.UnixMillis(), &backups));
  if (!backups[0].state.damaged) return std::optional(*backups[0].manifest);
  return DataLoss("this request has already made the backup " + backups[0].id +
                  ", which is damaged");
}

// Returns nothing if the backup goes on without being a base.
Result<std::optional<v1::WatchPosition>> CutForBase(Storages& storages, ShardFinder& finder,
                                                    Runtime& runtime,
                                                    const CreateOptions& options) {
  // Elections take less.
  constexpr Duration kOptionalCutPatience = std::chrono::seconds(15);
  if (!options.require_base && !finder.topology()->has_changes())
    return std::optional<v1::WatchPosition>();
  Result<v1::WatchPosition> cut = TakeCut(
      storages, finder, runtime,
      options.require_base ? options.patience : std::min(options.patience, kOptionalCutPatience));
  if (cut.ok()) return std::optional(*std::move(cut));
  ETALON_RETURN_IF_ERROR(runtime.Interrupted());
  const Status why =
      cut.status().Annotate("the backup cannot be a base for the archive of changes");
  if (options.require_base) return why;
  runtime.OnWarning(why);
  return std::optional<v1::WatchPosition>();
}

Result<Manifest> FillBackup(Storages& storages, ShardFinder& finder, BackupWriter& writer,
                            Runtime& runtime, const CreateOptions& options, Deadline deadline,
                            Manifest manifest) {
  ETALON_RETURN_IF_ERROR(writer.Begin(/*reuse=*/!options.full, options.checks));
  ETALON_ASSIGN_OR_RETURN(const auto changes_from, CutForBase(storages, finder, runtime, options));
  Pacer pacer(runtime, options);
  BucketCopier copier(storages, writer, pacer, runtime, options, deadline);
  Collector collector(storages, finder, copier, runtime, options);
  ETALON_ASSIGN_OR_RETURN(const Index index, collector.Run(deadline));
  manifest.gaps = collector.gaps();
  manifest.packed = collector.packed();
  if (changes_from && !manifest.gaps.partial()) {
    ETALON_ASSIGN_OR_RETURN(const auto consistent_from,
                            CutForBase(storages, finder, runtime, options));
    if (consistent_from) manifest.cuts = {*changes_from, *consistent_from};
  }
  const BucketCopier::Totals totals = copier.totals();
  ETALON_ASSIGN_OR_RETURN(manifest.functions, Retrier(runtime, options.patience).Run([&] {
    return ReadFunctions(storages, finder, totals.topology_version);
  }));
  manifest.functions.clear_version();
  const ShardFinder::TopologyPtr topology = finder.topology();
  if (totals.dropped_spaces &&
      std::cmp_not_equal(*totals.dropped_spaces, topology->dropped_spaces_size())) {
    return SpaceWasDropped();
  }
  // A space may have been added meanwhile.
  ETALON_RETURN_IF_ERROR(CheckFormatHolds(*topology, options));
  // Format 7 adds only the fence to what a backup holds, so version 0.3.0 can restore one without.
  const bool as_format_6 = totals.data_format == kJournalFormat && totals.fence.era() == 0;
  manifest.data_format = as_format_6 ? kMutateFormat : totals.data_format;
  manifest.latest_expiry_micros = totals.latest_expiry_micros;
  manifest.fence = totals.fence;
  manifest.bucket_count = topology->bucket_count();
  manifest.shards = static_cast<std::uint32_t>(topology->shards_size());
  manifest.shard_by = topology->shard_by();
  manifest.spaces.assign(topology->spaces().begin(), topology->spaces().end());
  runtime.OnProgress({1, totals.records, totals.bytes});
  return writer.Commit(std::move(manifest), index);
}

Result<Manifest> AttemptBackup(Storages& storages, ObjectStore& store, Runtime& host,
                               const CreateOptions& options) {
  StorageClock runtime(host);
  const std::int64_t host_started = host.UnixMillis();
  const Deadline deadline = Deadline::After(runtime.Now(), options.deadline);
  CreateOptions bounded = options;
  bounded.patience = PatienceOf(options);
  ShardFinder finder(storages);
  ETALON_ASSIGN_OR_RETURN(
      const ShardFinder::TopologyPtr topology,
      Retrier(runtime, bounded.patience).Run([&] { return finder.AskSeeds(); }));
  finder.AskUnknownSeeds();
  ETALON_RETURN_IF_ERROR(CheckFormatHolds(*topology, options));
  runtime.Compare(finder);
  const std::int64_t started = host_started - runtime.skew_millis().value_or(0);
  if (!options.request.empty()) {
    ETALON_ASSIGN_OR_RETURN(
        std::optional<Manifest> made,
        FindRequested(store, runtime, CollectionId(topology->collection()), options.request));
    if (made) {
      made->clock_skew_millis = runtime.skew_millis();
      return *std::move(made);
    }
  }
  const Manifest manifest{.id = NewBackupId(started, runtime.RandomId()),
                          .label = options.label,
                          .collection = CollectionId(topology->collection()),
                          .deployment = finder.deployment(),
                          .collection_name = topology->collection_name(),
                          .started_millis = started,
                          .request = options.request,
                          .clock_skew_millis = runtime.skew_millis()};
  BackupWriter writer(
      store, runtime, manifest.collection, manifest.id,
      started + std::chrono::duration_cast<std::chrono::milliseconds>(options.deadline).count());
  auto result = FillBackup(storages, finder, writer, runtime, bounded, deadline, manifest);
  if (!result.ok()) writer.Abandon(result.status());
  return result;
}

}  // namespace

Status CheckCreateOptions(const CreateOptions& options) {
  if (!IsLabel(options.label)) {
    return InvalidArgument("a label has 1 to 63 characters from a-z, 0-9, '.' and '-'");
  }
  if (!options.request.empty() && !IsLabel(options.request)) {
    return InvalidArgument("a request token has 1 to 63 characters from a-z, 0-9, '.' and '-'");
  }
  if (options.format == kFirstBackupFormat && options.allow_partial) {
    return InvalidArgument("backup format 1 cannot hold a partial backup");
  }
  if (options.require_base && options.allow_partial) {
    return InvalidArgument("a partial backup cannot be a base for the archive of changes");
  }
  if (options.bytes_per_second != 0 && options.bytes_per_second < kMinBytesPerSecond) {
    return InvalidArgument("the rate limit of a backup must be 0 or at least 1 MiB per second");
  }
  if (options.workers < 1 || options.workers > kMaxWorkers) {
    return InvalidArgument("a backup has 1 to " + std::to_string(kMaxWorkers) + " workers");
  }
  return OkStatus();
}

Result<Manifest> CreateBackup(Storages& storages, ObjectStore& store, Runtime& host,
                              const CreateOptions& options) {
  ETALON_RETURN_IF_ERROR(CheckCreateOptions(options));
  const SteadyTime end = host.Now() + options.deadline;
  CreateOptions rest = options;
  // The pause lets a drop reach all shards.
  for (Duration pause = std::chrono::seconds(1);; pause *= 2) {
    Result<Manifest> result = AttemptBackup(storages, store, host, rest);
    const Status& status = result.status();
    rest.deadline = end - host.Now() - pause;
    if (status.code() != Code::kAborted || status.reason() != Reason::kUnknownSpace ||
        rest.deadline <= Duration::zero()) {
      return result;
    }
    host.OnWarning(status.Annotate("starting again"));
    host.Sleep(pause);
    ETALON_RETURN_IF_ERROR(host.Interrupted());
  }
}

}  // namespace etalon::backup
