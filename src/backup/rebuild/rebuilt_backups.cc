#include "backup/rebuild/rebuilt_backups.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <utility>

#include "backup/create/backup_writer.h"
#include "backup/create/create.h"
#include "backup/create/packing.h"
#include "backup/export/backup_reader.h"
#include "backup/format/index.h"
#include "backup/format/layout.h"
#include "backup/format/replay_plan.h"
#include "backup/repository/catalog.h"
#include "backup/repository/damage.h"
#include "backup/repository/holds.h"
#include "backup/repository/stored_files.h"
#include "backup/repository/tags.h"
#include "engine/bucket/chunk_records.h"

namespace etalon::backup {
namespace {

constexpr char kRebuiltDirectory[] = "rebuilt";
// No deletion of real backups waits for this claim, so it need not expire soon.
constexpr std::chrono::milliseconds kRebuildDeadline = std::chrono::hours(30 * 24);

// Divides all records, which arrive in key order, into runs of `width` buckets and their files.
class RunPacker {
 public:
  RunPacker(BackupWriter& writer, Index& index, std::uint32_t width)
      : index_(index),
        width_(width),
        cutter_(
            /*packed=*/true, CreateOptions().file_bytes,
            [this, &writer](std::string_view content, std::uint64_t records, PlaceRange places) {
              Result<DataFile> file = writer.Add(content, records, places);
              if (file.ok()) files_.push_back(*file);
              return file.status();
            }) {}
  RunPacker(const RunPacker&) = delete;
  RunPacker& operator=(const RunPacker&) = delete;

  Status Add(std::string_view payload) {
    const auto records = bucket::ParseChunkRecords(payload);
    if (!records) return DataLoss("a backup file has invalid records");
    for (const bucket::ChunkRecord& record : *records) {
      while (PlacesOfKey(record.key).first_bucket() >= first_ + width_) {
        ETALON_RETURN_IF_ERROR(EndRun());
      }
      ETALON_RETURN_IF_ERROR(cutter_.AddRecord(record));
    }
    return OkStatus();
  }

  Status Finish() {
    while (first_ < index_.bucket_count()) ETALON_RETURN_IF_ERROR(EndRun());
    return OkStatus();
  }

 private:
  Status EndRun() {
    ETALON_RETURN_IF_ERROR(cutter_.EndFile());
    const std::uint32_t first = std::exchange(first_, first_ + width_);
    return index_.Add({.bucket = {0, first},
                       .files = std::exchange(files_, {}),
                       .count = std::min(width_, index_.bucket_count() - first)});
  }

  Index& index_;
  const std::uint32_t width_;
  FileCutter cutter_;
  std::uint32_t first_ = 0;  // These describe the current run.
  std::vector<DataFile> files_;
};

// It has no cuts, so it can never be taken for a base.
Manifest DescribeRebuilt(const Manifest& state, Runtime& runtime) {
  const std::int64_t now = runtime.UnixMillis();
  return {.id = NewBackupId(now, runtime.RandomId()),
          .label = kRebuiltDirectory,
          .collection = state.collection,
          .deployment = state.deployment,
          .collection_name = state.collection_name,
          .started_millis = now,
          .latest_expiry_micros = state.latest_expiry_micros,
          .fence = state.fence,
          .data_format = state.data_format,
          .bucket_count = state.bucket_count,
          .shards = state.shards,
          .shard_by = state.shard_by,
          .spaces = state.spaces,
          .functions = state.functions,
          .packed = true,
          .request = state.replay->description};
}

// BackupReader::SizeOf has a closer bound, but reads all changes once more.
std::uint64_t MostBytesOf(const Manifest& state) {
  std::uint64_t bytes = state.bytes;
  for (const SegmentFile& file : state.replay->segments) bytes += file.info.bytes();
  return bytes;
}

Result<Manifest> CopyState(BackupReader& reader, std::uint64_t bytes, bool skip_damaged,
                           BackupUse& lease, BackupWriter& writer, Manifest manifest) {
  // Repeated attempts share their files, so that they take the space of only one.
  ETALON_RETURN_IF_ERROR(writer.Begin(/*reuse=*/true));
  Index index(manifest.bucket_count);
  RunPacker packer(writer, index, RunWidth(manifest.bucket_count, bytes, CreateOptions().min_runs));
  const auto add = [&](const std::string& payload) {
    lease.Renew();
    return packer.Add(payload);
  };
  ETALON_ASSIGN_OR_RETURN(const Gaps gaps, reader.Read(PlaceSet::All(), skip_damaged, add));
  ETALON_RETURN_IF_ERROR(packer.Finish());
  manifest.gaps.incomplete.assign(gaps.damaged.begin(), gaps.damaged.end());
  return writer.Commit(std::move(manifest), index);
}

}  // namespace

RebuiltBackups::RebuiltBackups(ObjectStore& work, Runtime& runtime, CollectionId destination)
    : root_(work, kRebuiltDirectory),
      location_(root_, ToHex(destination.value())),
      runtime_(runtime),
      destination_(destination) {}

Result<std::vector<CollectionId>> RebuiltBackups::List(ObjectStore& work) {
  SubdirectoryStore root(work, kRebuiltDirectory);
  return ListCollectionIds(root);
}

Result<Manifest> RebuiltBackups::Write(ObjectStore& source, const Manifest& state,
                                       bool skip_damaged) {
  Manifest manifest = DescribeRebuilt(state, runtime_);
  // This tag lies beside the location's collections, whose own tags need a manifest to be kept.
  const Tag tag{manifest.id, Tag::Kind::kUse, manifest.started_millis + BackupUse::kLease.count()};
  ETALON_RETURN_IF_ERROR(
      WriteTag(root_, Layout(destination_), tag)
          .Annotate("a restore to a time or a point must write to " + root_.Describe() +
                    ". If that is read-only, use --work-location (workLocation in "
                    "spec.restoreFrom)"));
  BackupUse lease(root_, runtime_, {.id = manifest.id, .collection = destination_}, tag.user);
  BackupReader reader(source, runtime_, state);
  if (!skip_damaged) {
    ETALON_ASSIGN_OR_RETURN(const KnownDamage damage,
                            reader.FindDamage(PlaceSet::All(), DamageSearch::kMarksAndSizes));
    ETALON_RETURN_IF_ERROR(WithDamageAdvice(damage.first));
  }
  BackupWriter writer(location_, runtime_, manifest.collection, manifest.id,
                      manifest.started_millis + kRebuildDeadline.count());
  Result<Manifest> written =
      CopyState(reader, MostBytesOf(state), skip_damaged, lease, writer, std::move(manifest));
  if (!written.ok()) writer.Abandon(written.status());
  return written;
}

Result<bool> RebuiltBackups::InUse() {
  ETALON_ASSIGN_OR_RETURN(std::vector<Tag> tags, ListTags(root_, Layout(destination_)));
  ETALON_ASSIGN_OR_RETURN(const auto collections, ListCollectionIds(location_));
  for (const CollectionId collection : collections) {
    ETALON_ASSIGN_OR_RETURN(const auto of_restores, ListTags(location_, Layout(collection)));
    tags.insert(tags.end(), of_restores.begin(), of_restores.end());
  }
  return std::ranges::any_of(
      tags, [this](const Tag& tag) { return tag.Protects(runtime_.UnixMillis()); });
}

// Claims and manifests go first, so that no other run takes the missing files for damage.
Status RebuiltBackups::Delete() {
  ETALON_ASSIGN_OR_RETURN(const auto collections, ListCollectionIds(location_));
  for (const CollectionId collection : collections) {
    const Layout layout(collection);
    for (const std::string& directory : {layout.Claims(), layout.Manifests(), layout.Tags()}) {
      ETALON_RETURN_IF_ERROR(DeleteObjects(directory));
    }
  }
  ETALON_RETURN_IF_ERROR(DeleteData());
  return DeleteTags(root_, Layout(destination_), [](const Tag&) { return true; });
}

Status RebuiltBackups::DeleteData() {
  const auto remove = [this](const std::vector<std::string>& paths, std::uint64_t /*bytes*/) {
    ETALON_RETURN_IF_ERROR(runtime_.Interrupted());
    return location_.Delete(paths);
  };
  ETALON_ASSIGN_OR_RETURN(const auto collections, ListCollectionIds(location_));
  for (const CollectionId collection : collections) {
    for (const Layout& layout : {Layout(collection), Layout(collection).DamageMarks()}) {
      ETALON_ASSIGN_OR_RETURN(const StoredFiles files, StoredFiles::ListAll(location_, layout));
      ETALON_RETURN_IF_ERROR(files.ForEachBatch(remove));
    }
  }
  return OkStatus();
}

Status RebuiltBackups::DeleteObjects(const std::string& directory) {
  ETALON_ASSIGN_OR_RETURN(const auto objects, location_.List(directory));
  std::vector<std::string> paths;
  for (const ObjectInfo& object : objects) {
    if (!object.is_directory) paths.push_back(directory + "/" + object.name);
  }
  return paths.empty() ? OkStatus() : location_.Delete(paths);
}

}  // namespace etalon::backup
