#include "backup/verify.h"

#include <algorithm>
#include <set>
#include <string_view>

#include "backup/catalog.h"
#include "backup/file_lists.h"
#include "backup/layout.h"
#include "engine/bucket/chunk_records.h"
#include "engine/store/keys.h"

namespace etalon::backup {
namespace {

// Whether a shard would accept the records. `last_key` carries over between a bucket's files.
bool RecordsAreValid(std::string_view content, const DataFile& file, BucketId bucket,
                     std::uint32_t bucket_count, const std::set<std::uint32_t>& spaces,
                     std::string* last_key) {
  const auto records = bucket::ParseChunkRecords(content);
  if (!records || records->size() != file.records) return false;
  const store::KeyRange range = store::BucketRange(bucket, bucket_count);
  for (const bucket::ChunkRecord& record : *records) {
    const auto parts = store::ParseDataKey(record.key, bucket_count);
    if (!parts.ok() || !spaces.contains(parts->space.value()) || record.tombstone ||
        !range.Contains(record.key) || record.key <= *last_key) {
      return false;
    }
    *last_key = record.key;
  }
  return true;
}

}  // namespace

Result<Verification> VerifyBackup(ObjectStore& store, Runtime& runtime, const Manifest& manifest) {
  const Layout layout(manifest.collection);
  ETALON_ASSIGN_OR_RETURN(const Index index, ReadIndex(store, manifest));
  FileLists files(1);
  ETALON_RETURN_IF_ERROR(
      index.ForEachFile([&files](const DataFile& file) { return files.Append(0, file); }));
  std::set<std::uint32_t> spaces;
  for (const v1::Space& space : manifest.spaces) spaces.insert(space.number());

  FileReader reader(store, layout, files, /*list=*/0, /*first=*/0);
  Verification result;
  Progress progress;
  const Status read = index.ForEachBucket([&](const BucketCopy& copy) {
    std::string last_key;
    for (const DataFile& file : copy.files) {
      ETALON_RETURN_IF_ERROR(runtime.Interrupted());
      const Result<std::string> content = reader.Next();
      Status fault = content.status();
      if (!fault.ok() && fault.code() != Code::kDataLoss) return fault;
      if (fault.ok() &&
          !RecordsAreValid(*content, file, copy.bucket, manifest.bucket_count, spaces, &last_key)) {
        fault = DataLoss("the backup file " + layout.PathOf(file) + " has invalid records");
      }
      ++result.files;
      if (!fault.ok() && ++result.damaged_files <= Verification::kMaxProblems) {
        result.problems.push_back("bucket " + ToString(copy.bucket) + ": " + fault.message());
      }
      progress.records += file.records;
      progress.bytes += file.bytes;
      progress.fraction = static_cast<double>(progress.bytes) /
                          static_cast<double>(std::max(manifest.bytes, progress.bytes));
      runtime.OnProgress(progress);
    }
    return OkStatus();
  });
  ETALON_RETURN_IF_ERROR(read);
  return result;
}

}  // namespace etalon::backup
