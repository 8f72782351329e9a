// Copies runs of buckets from replicas into a backup, within its rate limit and deadline.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>

#include "backup/create/backup_writer.h"
#include "backup/create/create.h"
#include "backup/create/pacer.h"
#include "backup/create/packing.h"
#include "backup/format/manifest.h"
#include "backup/runtime.h"
#include "backup/storages.h"
#include "common/ids.h"
#include "common/status.h"
#include "common/time.h"

namespace etalon::backup {

// The failure of a backup whose files would have only a part of a space. It must start again.
inline Status SpaceWasDropped() {
  return Aborted(Reason::kUnknownSpace, "a space was dropped during the backup");
}

// Threads: any.
class BucketCopier {
 public:
  struct Source {
    v1::ReplicaInfo replica;
    ShardUid shard;
    LogIndex read_index;
  };

  struct Totals {
    std::uint64_t records = 0;  // These two include attempts that failed later.
    std::uint64_t bytes = 0;
    std::uint64_t topology_version = 0;  // These three are the highest that any page had.
    std::uint32_t data_format = 0;
    std::uint64_t latest_expiry_micros = 0;
    v1::RequestFence fence;                       // Of all pages.
    std::optional<std::uint32_t> dropped_spaces;  // All accepted pages agree on it.
  };

  // All references must outlive it.
  BucketCopier(Storages& storages, BackupWriter& writer, Pacer& pacer, Runtime& runtime,
               const CreateOptions& options, Deadline deadline)
      : storages_(storages),
        writer_(writer),
        pacer_(pacer),
        runtime_(runtime),
        options_(options),
        deadline_(deadline) {}

  // After a failure, fatal() tells whether another replica or a later attempt can help. The result
  // has only the first buckets of the run if the replica cannot serve the others.
  Result<BucketCopy> Copy(const Source& source, BucketRun run, bool packed);
  // Copies all of a stripe, or fails. `sources` has one entry for each of its shards.
  Result<BucketCopy> CopyStripe(const std::map<std::size_t, Source>& sources, const Stripe& stripe,
                                std::uint32_t bucket_count);
  // Fails once the object store has failed, a space has been dropped, the deadline has passed or
  // the run is interrupted.
  Status fatal() const;

  // Sets the fraction in the progress that it reports.
  void SetFraction(double fraction) { fraction_ = fraction; }
  Totals totals() const;

 private:
  FileCutter NewCutter(bool packed, BucketCopy* copy);
  // Adds the source's fields to the request.
  Result<v1::ReadBucketResponse> ReadPage(const Source& source, v1::ReadBucketRequest request);
  // Fails unless the page omits the same spaces as the earlier ones.
  Status CheckDroppedSpaces(const v1::ReadBucketResponse& page);
  // Counts the page, and waits as long as the pacer requires.
  void Account(const v1::ReadBucketResponse& page);

  Storages& storages_;
  BackupWriter& writer_;
  Pacer& pacer_;
  Runtime& runtime_;
  const CreateOptions& options_;
  const Deadline deadline_;

  mutable std::mutex mutex_;
  Status failure_;
  Totals totals_;
  std::atomic<double> fraction_ = 0;
};

}  // namespace etalon::backup
