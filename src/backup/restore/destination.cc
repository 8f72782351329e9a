#include "backup/restore/destination.h"

#include <cstdint>
#include <string>
#include <utility>

#include "backup/format/compatibility.h"
#include "backup/restore/restore.h"
#include "backup/retrier.h"
#include "proto/format.h"

namespace etalon::backup {
namespace {

// Prefers the leader, but does not wait for one.
Result<v1::InfoResponse> AskAnyReplica(ShardFinder& finder, const v1::ShardInfo& shard) {
  const Result<Leader> leader = finder.FindLeader(shard.uid());
  if (leader.ok()) return leader->info;
  for (const v1::ReplicaInfo& replica : shard.replicas()) {
    if (Result<v1::InfoResponse> info = finder.Ask(replica); info.ok()) return info;
  }
  return leader.status();
}

}  // namespace

Status NotNewCollection() {
  return FailedPrecondition(
      Reason::kNonEmpty,
      std::string("a backup is restored only into a new collection that is created with "
                  "spec.restoreFrom. Nothing was changed. ") +
          kHowToRecoverRecords + ". For the buckets of a lost shard, run `etalonctl refill`");
}

Result<Destination> FindDestination(ShardFinder& finder, Runtime& runtime, Duration patience) {
  // A shard accepts a complete topology only after its restore, and gets it only after all others.
  const auto find_first = [&finder]() -> Result<Leader> {
    ETALON_ASSIGN_OR_RETURN(const ShardFinder::TopologyPtr seen, finder.AskSeeds());
    if (seen->complete()) return Leader();
    return finder.FindLeader(seen->shards(0).uid());
  };
  ETALON_ASSIGN_OR_RETURN(Leader first, Retrier(runtime, patience).Run(find_first));
  ShardFinder::TopologyPtr topology = finder.topology();
  if (topology->complete()) return Destination{std::move(topology), {}};
  if (!first.info.has_restore()) return NotNewCollection();
  return Destination{std::move(topology), std::move(first.info)};
}

Status CheckCompatible(const Manifest& backup, const Destination& destination, bool skip_damaged) {
  if (skip_damaged && destination.first.state_version() < kPackedBackupFormat) {
    return FailedPrecondition(Reason::kFormatTooOld,
                              "skipping damaged files needs a collection in data format 6");
  }
  ETALON_RETURN_IF_ERROR(CheckDataFormat(backup));
  if (HasTtlSpaces(backup) && destination.first.state_version() < kMutateFormat) {
    return FailedPrecondition(
        Reason::kFormatTooOld,
        "the backup " + backup.id +
            " has spaces with a TTL, so it needs a collection that is created in data format 6");
  }
  Status same = CheckSameRouting(backup, *destination.topology);
  if (same.ok()) same = CheckSameTtl(backup, *destination.topology);
  if (same.ok()) return OkStatus();
  return FailedPrecondition(
      same.reason(), same.message() + ". Create the collection again with the backup's value");
}

Result<std::vector<v1::RestoreState>> ReadEarlierRestore(ShardFinder& finder, Runtime& runtime) {
  const ShardFinder::TopologyPtr topology = finder.topology();
  std::vector<v1::RestoreState> states;
  Status unknown;
  for (const v1::ShardInfo& shard : topology->shards()) {
    const Result<v1::InfoResponse> info = AskAnyReplica(finder, shard);
    if (!info.ok()) unknown = info.status();
    if (info.ok() && !info->restore().backup().empty()) states.push_back(info->restore());
  }
  if (states.empty()) return NotNewCollection();
  if (!unknown.ok()) runtime.OnWarning(unknown.Annotate("the counts may be incomplete"));
  return states;
}

void DescribeRestored(const std::vector<v1::RestoreState>& states, Manifest* manifest) {
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
  for (const v1::RestoreState& state : states) {
    records += state.loaded().records();
    bytes += state.loaded().bytes();
    manifest->expired_records += state.loaded().expired();
    for (const v1::BucketRange& range : state.damaged()) {
      manifest->gaps.AddDamaged(range.first(), range.last());
    }
  }
  if (manifest->gaps.damaged.empty() && manifest->records != 0) return;
  manifest->records = records;
  manifest->bytes = bytes;
}

}  // namespace etalon::backup
