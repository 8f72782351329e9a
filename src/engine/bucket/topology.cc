// Topology and settings as they come through the log: newer versions only, and nothing is taken
// back that records or epochs rest on.
#include <algorithm>
#include <set>
#include <string>

#include "engine/bucket/commands.h"
#include "engine/bucket/restore.h"
#include "engine/bucket/space_rules.h"
#include "engine/bucket/topology_rules.h"
#include "proto/spaces.h"

namespace etalon::bucket {
namespace {

Status Invalid(const std::string& what) {
  return InvalidArgument("topology: " + what, Reason::kInvalidCfg);
}

// OK for a newer version and for the same content again; `again` tells them apart.
template <class Message>
Status CheckVersion(std::string_view what, const Message& old, const Message& next, bool* again) {
  *again = false;
  if (next.version() > old.version()) return OkStatus();
  if (next.version() < old.version()) {
    return FailedPrecondition(Reason::kStaleTopology,
                              std::string(what) + " " + std::to_string(next.version()) +
                                  " is older than " + std::to_string(old.version()) +
                                  ", which this shard has",
                              {.number = old.version()});
  }
  if (next.SerializeAsString() != old.SerializeAsString()) {
    return FailedPrecondition(Reason::kTopologyConflict,
                              std::string(what) + " " + std::to_string(next.version()) +
                                  " already exists with different content. Use a new version",
                              {.number = old.version()});
  }
  *again = true;
  return OkStatus();
}

}  // namespace

Status CheckTopology(const v1::Topology& topology) {
  if (topology.collection() == 0) return Invalid("the collection ID is missing");
  if (topology.bucket_count() == 0 || topology.bucket_count() > kModulusCap) {
    return Invalid("bucketCount must be 1 to " + std::to_string(kModulusCap));
  }
  ETALON_RETURN_IF_ERROR(CheckSpaces(topology));
  std::set<std::string> names;
  std::set<std::uint64_t> numbers;
  for (const v1::ShardInfo& shard : topology.shards()) {
    if (shard.uid() == 0 || shard.name().empty() || !names.insert(shard.name()).second ||
        !numbers.insert(shard.uid()).second) {
      return Invalid("shard names and UIDs must be unique, but \"" + shard.name() +
                     "\" has a duplicate");
    }
  }
  for (const std::uint64_t removed : topology.removed_shards()) {
    if (numbers.contains(removed)) return Invalid("a shard is listed as both present and removed");
  }
  return OkStatus();
}

Status CheckTopologyFormat(const v1::Topology& topology, std::uint32_t format) {
  if (format < kSpaceStateFormat && HasClosedOrDroppedSpace(topology)) {
    return FailedPrecondition(Reason::kFormatTooOld,
                              "closing or dropping a space needs data format 7, and format " +
                                  std::to_string(format) + " is in force. Finish the upgrade",
                              {.number = format});
  }
  if (format < kJournalFormat && topology.has_changes()) {
    return FailedPrecondition(Reason::kFormatTooOld,
                              "the change feed needs data format 7. Finish the upgrade",
                              {.number = format});
  }
  for (const v1::Space& space : topology.spaces()) {
    if (!space.has_default_ttl_millis() || format >= kMutateFormat) continue;
    return FailedPrecondition(Reason::kFormatTooOld,
                              "the TTL of space " + space.name() +
                                  " needs data format 6, and format " + std::to_string(format) +
                                  " is in force. Finish the upgrade",
                              {.number = format});
  }
  return OkStatus();
}

Status CheckTopologyChange(const v1::Topology& old, const v1::Topology& topology) {
  bool again = false;
  ETALON_RETURN_IF_ERROR(CheckVersion("topology", old, topology, &again));
  if (again) return OkStatus();
  ETALON_RETURN_IF_ERROR(CheckTopology(topology));
  if (topology.collection() != old.collection() || topology.bucket_count() != old.bucket_count() ||
      topology.shard_by().SerializeAsString() != old.shard_by().SerializeAsString()) {
    return Invalid("collection, bucketCount and shardBy are immutable");
  }
  ETALON_RETURN_IF_ERROR(CheckSpacesChange(old, topology));
  const std::set<std::uint64_t> removed(topology.removed_shards().begin(),
                                        topology.removed_shards().end());
  for (const std::uint64_t gone : old.removed_shards()) {
    if (!removed.contains(gone)) return Invalid("a removed shard must stay in the list");
  }
  std::set<std::uint64_t> named = removed;
  for (const v1::ShardInfo& shard : topology.shards()) named.insert(shard.uid());
  for (const v1::ShardInfo& shard : old.shards()) {
    if (!named.contains(shard.uid()))
      return Invalid(shard.name() + " must be listed as either present or removed");
  }
  if (old.complete() && !topology.complete())
    return Invalid("a complete collection cannot be marked incomplete");
  return OkStatus();
}

Status Commands::SetTopology(const v1::Topology& topology) {
  ETALON_RETURN_IF_ERROR(CheckTopologyChange(state_.topology(), topology));
  // Buckets could otherwise move away before they are loaded.
  if (topology.complete() && state_.restoring()) return StillRestoring();
  if (topology.version() == state_.topology().version()) return OkStatus();
  // A scan may have skipped the records of a closed space.
  if (OpensClosedSpace(state_.topology(), topology)) state_.journal().MarkResetOfAll();
  state_.SetTopology(topology);
  return OkStatus();
}

Status Commands::SetSettings(const v1::Settings& settings) {
  bool again = false;
  ETALON_RETURN_IF_ERROR(CheckVersion("settings", state_.settings(), settings, &again));
  if (again) return OkStatus();
  state_.SetSettings(settings);
  CloseSplits(settings);
  return OkStatus();
}

}  // namespace etalon::bucket
