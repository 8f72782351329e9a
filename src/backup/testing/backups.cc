#include "backup/testing/backups.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "backup/create/packing.h"
#include "backup/format/data_files.h"
#include "backup/format/layout.h"
#include "backup/repository/catalog.h"
#include "common/check.h"
#include "engine/bucket/chunk_records.h"
#include "engine/store/keys.h"

namespace etalon::backup {
namespace {

// Each run is as long as the levels of the buckets allow.
Result<Index> AddPacked(BackupWriter& writer, const Records& records, std::vector<BucketId> buckets,
                        std::uint32_t count, std::uint32_t max_file_bytes) {
  std::ranges::sort(buckets, {}, [count](BucketId id) { return FirstPlaceOf(id, count); });
  std::map<std::uint8_t, std::vector<BucketId>> levels;
  for (const BucketId id : buckets) levels[id.level].push_back(id);
  std::string all;
  for (const auto& [key, value] : records) bucket::AppendChunkRecord({key, value}, &all);
  Index index(count);
  for (const auto& [level, ids] : levels) {
    for (const BucketRun run : JoinBuckets(ids, count, count)) {
      BucketCopy copy{.bucket = run.first, .count = run.count};
      const auto add = [&](std::string_view content, std::uint64_t number, PlaceRange places) {
        ETALON_ASSIGN_OR_RETURN(copy.files.emplace_back(), writer.Add(content, number, places));
        return OkStatus();
      };
      PlaceSet places;
      places.Add(PlacesOf(run.first, count, run.count));
      const SelectedRecords page = SelectRecords(all, places).value();
      FileCutter cutter(/*packed=*/true, max_file_bytes, add);
      ETALON_RETURN_IF_ERROR(cutter.AddPage(page.payload, page.records));
      ETALON_RETURN_IF_ERROR(cutter.EndFile());
      ETALON_RETURN_IF_ERROR(index.Add(copy));
    }
  }
  return index;
}

}  // namespace

Result<Index> AddBuckets(BackupWriter& writer, const Records& records,
                         const std::vector<BucketId>& buckets, std::uint32_t bucket_count,
                         std::uint64_t per_file) {
  Index index(bucket_count);
  for (const BucketId id : buckets) {
    BucketCopy copy{.bucket = id};
    const store::KeyRange range = store::BucketRange(id, bucket_count);
    const auto end = records.lower_bound(range.end);
    for (auto it = records.lower_bound(range.begin); it != end;) {
      std::string content;
      std::uint64_t count = 0;
      for (; it != end && count < per_file; ++it, ++count) {
        bucket::AppendChunkRecord({it->first, it->second}, &content);
      }
      ETALON_ASSIGN_OR_RETURN(copy.files.emplace_back(), writer.Add(content, count));
    }
    ETALON_RETURN_IF_ERROR(index.Add(copy));
  }
  return index;
}

Result<Manifest> WriteBackup(ObjectStore& store, Runtime& runtime, Manifest manifest,
                             const Records& records, const std::vector<BucketId>& buckets,
                             std::uint64_t per_file, const Checks& checks) {
  manifest.started_millis = runtime.UnixMillis();
  manifest.id = NewBackupId(manifest.started_millis, runtime.RandomId());
  BackupWriter writer(store, runtime, manifest.collection, manifest.id,
                      manifest.started_millis + 3'600'000);
  Result<Manifest> written = [&]() -> Result<Manifest> {
    ETALON_RETURN_IF_ERROR(writer.Begin(/*reuse=*/true, checks));
    const std::uint32_t count = manifest.bucket_count;
    const auto max_file_bytes = static_cast<std::uint32_t>(100 * per_file);
    ETALON_ASSIGN_OR_RETURN(const Index index,
                            manifest.packed
                                ? AddPacked(writer, records, buckets, count, max_file_bytes)
                                : AddBuckets(writer, records, buckets, count, per_file));
    return writer.Commit(manifest, index);
  }();
  if (!written.ok()) writer.Abandon(written.status());
  return written;
}

std::vector<BucketCopy> BucketsOf(const Index& index) {
  std::vector<BucketCopy> buckets;
  const Status read = index.ForEachBucket([&buckets](const BucketCopy& copy) {
    buckets.push_back(copy);
    return OkStatus();
  });
  ETALON_CHECK(read.ok(), "the index cannot be read");
  return buckets;
}

Result<Records> ReadRecords(ObjectStore& store, const Manifest& manifest) {
  const Layout layout(manifest.collection);
  ETALON_ASSIGN_OR_RETURN(const Index index, ReadIndex(store, manifest));
  Records records;
  for (const BucketCopy& copy : BucketsOf(index)) {
    for (const DataFile& file : copy.files) {
      ETALON_ASSIGN_OR_RETURN(
          const std::string content,
          Unpack(layout, file, store.Get(layout.PathOf(file), file.stored_bytes)));
      const auto parsed = bucket::ParseChunkRecords(content);
      if (!parsed) return DataLoss("a file cannot be parsed");
      for (const bucket::ChunkRecord& record : *parsed) {
        if (!records.emplace(record.key, record.value).second) {
          return DataLoss("a record of bucket " + ToString(copy.bucket) + " occurs twice");
        }
      }
    }
  }
  return records;
}

}  // namespace etalon::backup
