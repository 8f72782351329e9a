// Compares the peak memory of backups with few and with many data files. The files are tiny; real
// ones have about 4 MiB, so the default counts stand for 10 GB and 1 TB.
//
//   backup_memory DIRECTORY [FILES_PER_BUCKET]

#include <fmt/format.h>
#include <sys/resource.h>

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "backup/create/backup_writer.h"
#include "backup/repository/retention.h"
#include "backup/repository/verify.h"
#include "backup/stores/directory_store.h"
#include "backup/testing/fake_runtime.h"
#include "engine/bucket/chunk_records.h"
#include "engine/store/keys.h"

namespace etalon::backup {
namespace {

constexpr std::uint32_t kBuckets = 2500;

Result<Manifest> WriteTinyFiles(ObjectStore& store, Runtime& runtime, std::uint64_t per_bucket) {
  runtime.Sleep(std::chrono::minutes(1));
  const std::int64_t now = runtime.UnixMillis();
  Manifest manifest{.id = NewBackupId(now, runtime.RandomId()),
                    .collection = CollectionId(1),
                    .started_millis = now,
                    .bucket_count = kBuckets};
  manifest.spaces.emplace_back().set_number(1);
  BackupWriter writer(store, runtime, manifest.collection, manifest.id, now + 1);
  ETALON_RETURN_IF_ERROR(writer.Begin(/*reuse=*/true));
  Index index(kBuckets);
  for (std::uint32_t number = 0; number < kBuckets; ++number) {
    BucketCopy copy{.bucket = {0, number}};
    for (std::uint64_t i = 0; i < per_bucket; ++i) {
      std::string content;
      bucket::AppendChunkRecord(
          {store::DataKey(RoutingValue(number), kBuckets, SpaceId(1), ToHex(i)), "v"}, &content);
      ETALON_ASSIGN_OR_RETURN(copy.files.emplace_back(), writer.Add(content, 1));
    }
    ETALON_RETURN_IF_ERROR(index.Add(copy));
  }
  return writer.Commit(manifest, index);
}

// Returns the peak resident memory of the process so far, in MiB.
Result<double> BackUpVerifyAndDelete(ObjectStore& store, std::uint64_t per_bucket) {
  FakeRuntime runtime;
  ETALON_RETURN_IF_ERROR(WriteTinyFiles(store, runtime, per_bucket).status());
  ETALON_ASSIGN_OR_RETURN(const Manifest second, WriteTinyFiles(store, runtime, per_bucket));
  ETALON_RETURN_IF_ERROR(ApplyRetention(store, runtime, second, {.keep_last = 1}).status());
  ETALON_ASSIGN_OR_RETURN(const Verification verified, VerifyBackup(store, runtime, second));
  if (verified.damaged_files > 0) return DataLoss(verified.problems.front());
  ETALON_RETURN_IF_ERROR(DeleteBackups(store, runtime, second.collection, {second.id}).status());
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  const double peak = static_cast<double>(usage.ru_maxrss) / 1024;
  fmt::print("{} files: {:.1f} MiB\n", verified.files, peak);
  return peak;
}

Status CompareSizes(const std::string& directory, std::uint64_t per_bucket) {
  ETALON_ASSIGN_OR_RETURN(const auto store, OpenDirectoryStore(directory, /*create=*/true));
  ETALON_ASSIGN_OR_RETURN(const auto existing, store->List(""));
  if (!existing.empty()) return InvalidArgument(directory + " is not empty");
  ETALON_ASSIGN_OR_RETURN(const double few, BackUpVerifyAndDelete(*store, 1));
  ETALON_ASSIGN_OR_RETURN(const double many, BackUpVerifyAndDelete(*store, per_bucket));
  fmt::print("ratio: {:.2f}\n", many / few);
  return OkStatus();
}

}  // namespace
}  // namespace etalon::backup

int main(int argc, char** argv) {
  const std::uint64_t per_bucket = argc > 2 ? std::strtoull(argv[2], nullptr, 10) : 100;
  const etalon::Status status =
      argc < 2 || per_bucket == 0
          ? etalon::InvalidArgument("usage: backup_memory DIRECTORY [FILES_PER_BUCKET]")
          : etalon::backup::CompareSizes(argv[1], per_bucket);
  if (!status.ok()) fmt::print(stderr, "backup_memory: {}\n", status.message());
  return status.ok() ? 0 : 1;
}
