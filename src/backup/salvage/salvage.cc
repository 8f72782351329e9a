#include "backup/salvage/salvage.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/create/backup_writer.h"
#include "backup/create/packing.h"
#include "backup/export/backup_export.h"
#include "backup/format/backup_expiry.h"
#include "backup/format/coverage.h"
#include "backup/format/index.h"
#include "backup/repository/storage_clock.h"
#include "backup/salvage/salvage_plan.h"
#include "backup/salvage/salvage_reader.h"
#include "engine/bucket/chunk_records.h"
#include "engine/bucket/record_expiry.h"
#include "engine/bucket/time_ranges.h"
#include "engine/store/keys.h"
#include "proto/spaces.h"

namespace etalon::backup {
namespace {

// The buckets of one shard, and which of them have turned out to lack records.
class ShardSalvage {
 public:
  ShardSalvage(Storages& storages, Runtime& runtime, Duration patience)
      : runtime_(runtime), reader_(storages, runtime, patience) {}

  Status Open(const ShardReplicas& replicas) {
    for (const Status& failure : replicas.unreachable) runtime_.OnWarning(failure);
    ETALON_RETURN_IF_ERROR(reader_.Open(replicas.found));
    if (bucket_count() == 0) {
      return DataLoss(
          "the topology cannot be read. Pass the collection's topology file to `etalon-storage "
          "--salvage` with --topology");
    }
    expiry_ = BackupExpiry(Describe()).FilterAt(0);
    dropped_spaces_ = DroppedSpaces(reader_.state().topology());
    expiry_.corrections = bucket::CorrectionsOf(reader_.state().time());
    for (const v1::BucketRange& range : reader_.state().owned()) {
      for (std::uint32_t number = range.first(); number <= range.last(); ++number)
        buckets_.push_back({level(), number});
    }
    if (reader_.stored_only()) ETALON_RETURN_IF_ERROR(FindBucketsByKeys());
    std::ranges::sort(buckets_, {},
                      [this](BucketId id) { return FirstPlaceOf(id, bucket_count()); });
    return OkStatus();
  }

  // The fields that say how to interpret the records.
  Manifest Describe() const {
    const v1::SalvagedState& state = reader_.state();
    const v1::Topology& topology = state.topology();
    Manifest manifest{
        .collection = CollectionId(topology.collection()),
        .collection_name = topology.collection_name(),
        .latest_expiry_micros = state.latest_expiry_micros(),
        .fence = bucket::FenceOfBackup(state.time(), FromUnixMicros(state.latest_expiry_micros())),
        .data_format = state.format(),
        .bucket_count = bucket_count(),
        .shards = static_cast<std::uint32_t>(topology.shards_size()),
        .shard_by = topology.shard_by(),
        .spaces = {topology.spaces().begin(), topology.spaces().end()},
        .functions = state.functions()};
    manifest.functions.clear_version();
    return manifest;
  }

  std::uint32_t bucket_count() const { return reader_.state().topology().bucket_count(); }
  std::uint8_t level() const { return static_cast<std::uint8_t>(reader_.state().level()); }
  std::uint64_t index() const { return reader_.index(); }
  const std::vector<BucketId>& buckets() const { return buckets_; }  // In key order.

  Status Read(PlaceRange places, const SalvageReader::Sink& sink) {
    const auto counted = [&](std::string_view payload) -> Status {
      const auto records = bucket::ParseChunkRecords(payload);
      if (!records || records->empty()) return DataLoss("a page has invalid records");
      const std::uint64_t place = PlacesOfKey(records->back().key).begin;
      const auto next = std::ranges::upper_bound(
          buckets_, place, {}, [this](BucketId id) { return FirstPlaceOf(id, bucket_count()); });
      progress_.fraction =
          static_cast<double>(next - buckets_.begin()) / static_cast<double>(buckets_.size());
      progress_.records += records->size();
      progress_.bytes += payload.size();
      runtime_.OnProgress(progress_);
      if (expiry_.spaces->empty() && dropped_spaces_.empty()) return sink(payload);
      std::string corrected;
      for (const bucket::ChunkRecord& record : *records) {
        if (store::IsInSpaces(record.key, bucket_count(), dropped_spaces_)) continue;
        const std::optional<std::string> plain =
            bucket::WithoutPeriod(expiry_, bucket_count(), record.key, record.value);
        bucket::AppendChunkRecord({record.key, plain ? *plain : record.value}, &corrected);
      }
      return sink(corrected);
    };
    if (reader_.stored_only()) lost_.Add(places);
    return reader_.Read(places, counted, &lost_);
  }

  // Of what has been read.
  Gaps gaps() const {
    Gaps gaps{.level = level(), .outdated = reader_.doubt()};
    for (const BucketId id : buckets_) {
      if (lost_.Overlaps(PlacesOf(id, bucket_count()))) gaps.incomplete.push_back(id.number);
    }
    std::ranges::sort(gaps.incomplete);
    return gaps;
  }

 private:
  Status FindBucketsByKeys() {
    const auto note = [this](std::string_view payload) -> Status {
      const auto records = bucket::ParseChunkRecords(payload);
      if (!records) return DataLoss("a page has invalid records");
      for (const bucket::ChunkRecord& record : *records) {
        ETALON_ASSIGN_OR_RETURN(const BucketId id,
                                store::BucketOfDataKey(record.key, bucket_count(), level()));
        if (buckets_.empty() || buckets_.back() != id) buckets_.push_back(id);
      }
      return OkStatus();
    };
    return reader_.Read(PlacesOf(BucketId(), bucket_count(), bucket_count()), note, &lost_);
  }

  Runtime& runtime_;
  SalvageReader reader_;
  std::vector<BucketId> buckets_;
  bucket::ExpiryFilter expiry_;  // Its times are not used.
  SpaceSet dropped_spaces_;
  PlaceSet lost_;
  Progress progress_;
};

Status CheckIsolated(const ShardReplicas& replicas, const std::string& shard) {
  for (const SalvageReplica& replica : replicas.found) {
    if (replica.info.integrity().isolated()) continue;
    return FailedPrecondition(Reason::kNone,
                              replica.name() +
                                  " can still acknowledge writes, which the backup would lack. Run "
                                  "`etalonctl isolate " +
                                  shard + "` first");
  }
  return OkStatus();
}

Result<BucketCopy> CopySalvagedRun(ShardSalvage& salvage, BackupWriter& writer, BucketCopy copy,
                                   const CreateOptions& options) {
  FileCutter cutter(/*packed=*/true, options.file_bytes,
                    [&](std::string_view content, std::uint64_t records, PlaceRange places) {
                      Result<DataFile> file = writer.Add(content, records, places);
                      if (file.ok()) copy.files.push_back(*file);
                      return file.status();
                    });
  const auto add = [&](std::string_view payload) -> Status {
    const auto records = bucket::ParseChunkRecords(payload);
    if (!records) return DataLoss("a page has invalid records");
    for (const bucket::ChunkRecord& record : *records) {
      // Old builds stored the results of request IDs among the records.
      ETALON_ASSIGN_OR_RETURN(const store::DataKeyParts parts,
                              store::ParseDataKey(record.key, salvage.bucket_count()));
      if (parts.space != store::kRequestSpace) ETALON_RETURN_IF_ERROR(cutter.AddRecord(record));
    }
    return OkStatus();
  };
  ETALON_RETURN_IF_ERROR(
      salvage.Read(PlacesOf(copy.bucket, salvage.bucket_count(), copy.count), add));
  ETALON_RETURN_IF_ERROR(cutter.EndFile());
  return copy;
}

Result<Manifest> WriteSalvage(ShardSalvage& salvage, const v1::InfoResponse& source,
                              BackupWriter& writer, Manifest manifest,
                              const CreateOptions& options) {
  // It shares no file with an older backup, whose damage would otherwise hit the last copy too.
  ETALON_RETURN_IF_ERROR(writer.Begin(/*reuse=*/false, options.checks));
  const std::uint32_t count = salvage.bucket_count();
  Index index(count);
  const std::uint32_t width = RunWidth(count, source.store_bytes(), options.min_runs);
  for (const BucketRun run : JoinBuckets(salvage.buckets(), count, width)) {
    ETALON_ASSIGN_OR_RETURN(const BucketCopy copy,
                            CopySalvagedRun(salvage, writer,
                                            {.bucket = run.first,
                                             .shard = ShardUid(source.shard()),
                                             .applied_index = LogIndex(salvage.index()),
                                             .count = run.count},
                                            options));
    ETALON_RETURN_IF_ERROR(index.Add(copy));
  }
  manifest.packed = true;
  manifest.gaps = salvage.gaps();
  manifest.gaps.missing = index.coverage().Missing();
  return writer.Commit(std::move(manifest), index);
}

}  // namespace

Result<Gaps> ExportSalvage(Storages& storages, Runtime& runtime, const std::string& shard,
                           const SelectionOptions& options, Duration patience,
                           const SalvageSink& sink) {
  ETALON_ASSIGN_OR_RETURN(const ShardReplicas replicas, FindReplicas(storages, runtime, shard));
  ShardSalvage salvage(storages, runtime, patience);
  ETALON_RETURN_IF_ERROR(salvage.Open(replicas));
  const Manifest manifest = salvage.Describe();
  std::set<std::string> ttl_spaces;
  bool known_space = options.space.empty();
  for (const v1::Space& space : manifest.spaces) {
    known_space = known_space || space.name() == options.space;
    if (space.has_default_ttl_millis()) ttl_spaces.insert(space.name());
  }
  if (!known_space) {
    return InvalidArgument("there is no space '" + options.space + "'", Reason::kUnknownSpace);
  }
  ETALON_ASSIGN_OR_RETURN(const Selection selection,
                          Selection::Parse(options, manifest.shard_by, manifest.bucket_count));
  PlaceSet owned;
  for (const BucketId id : salvage.buckets()) owned.Add(PlacesOf(id, manifest.bucket_count));
  const std::vector<PlaceRange> selected = selection.ranges();
  const auto read = [&](const PayloadSink& decode) -> Status {
    for (const PlaceRange ours : owned.ranges()) {
      auto wanted = std::ranges::upper_bound(selected, ours.begin, {}, &PlaceRange::end);
      for (; wanted != selected.end() && wanted->begin < ours.end; ++wanted) {
        ETALON_RETURN_IF_ERROR(salvage.Read(
            {std::max(ours.begin, wanted->begin), std::min(ours.end, wanted->end)}, decode));
      }
    }
    return OkStatus();
  };
  ETALON_RETURN_IF_ERROR(DecodeStoredRecords(manifest, selection, read, [&](v1::Record record) {
    const bool has_ttl = ttl_spaces.contains(record.space());
    return sink(std::move(record), has_ttl);
  }));
  return salvage.gaps();
}

Result<Manifest> BackUpSalvage(Storages& storages, ObjectStore& store, Runtime& host,
                               const std::string& shard, const CreateOptions& options) {
  ETALON_RETURN_IF_ERROR(CheckCreateOptions(options));
  StorageClock runtime(host);
  const std::int64_t requested = host.UnixMillis();
  ETALON_ASSIGN_OR_RETURN(const ShardReplicas replicas, FindReplicas(storages, runtime, shard));
  ETALON_RETURN_IF_ERROR(CheckIsolated(replicas, shard));
  const v1::InfoResponse& source = replicas.found[0].info;
  runtime.Compare({source}, requested);
  ShardSalvage salvage(storages, runtime, options.patience);
  ETALON_RETURN_IF_ERROR(salvage.Open(replicas));
  if (salvage.buckets().empty())
    return FailedPrecondition(Reason::kNone, shard + " has no bucket to back up");
  Manifest manifest = salvage.Describe();
  manifest.started_millis = runtime.UnixMillis();
  manifest.id = NewBackupId(manifest.started_millis, runtime.RandomId());
  manifest.label = options.label;
  manifest.deployment = source.deployment();
  manifest.clock_skew_millis = runtime.skew_millis();
  BackupWriter writer(store, runtime, manifest.collection, manifest.id,
                      manifest.started_millis + options.deadline / std::chrono::milliseconds(1));
  Result<Manifest> result = WriteSalvage(salvage, source, writer, manifest, options);
  if (!result.ok()) writer.Abandon(result.status());
  return result;
}

}  // namespace etalon::backup
