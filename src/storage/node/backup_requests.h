// Decides whether this replica may serve a request of a backup or restore, and runs it.
// proto/etalon/v1/services.proto lists the errors.
#pragma once

#include <cstdint>

#include "common/status.h"
#include "common/time.h"
#include "common/unique_function.h"
#include "env/env.h"
#include "etalon/v1/admin.pb.h"
#include "storage/node/reads/bucket_reads.h"
#include "storage/node/restore_steps.h"
#include "storage/node/shard.h"

namespace etalon::storage {

// Core executor only. The methods require a formed shard, and call `done` once.
class BackupRequests {
 public:
  template <class Response>
  using Done = UniqueFunction<void(Result<Response>)>;

  // Both must outlive the instance.
  BackupRequests(Env& env, Shard& shard)
      : shard_(shard),
        reads_(env.clock, env.core, env.disk.readers(), shard.background_budget()),
        steps_(env, shard) {}

  void ReadIndex(const v1::ReadIndexRequest& request, Deadline deadline,
                 Done<v1::ReadIndexResponse> done);
  void ReadBucket(const v1::ReadBucketRequest& request, Done<v1::ReadBucketResponse> done);
  void Restore(const v1::RestoreRequest& request, Done<v1::RestoreState> done);

 private:
  Status CheckShard(std::uint64_t uid) const;
  Status CheckReadable(const v1::ReadBucketRequest& request) const;
  Status CheckRestorable(const v1::RestoreRequest& request) const;
  Status CheckRefillable(const v1::RestoreRequest& request) const;
  Status CheckTakesLoad() const;
  void Refill(const v1::RestoreRequest& request, Done<v1::RestoreState> done);

  Shard& shard_;
  BucketReads reads_;
  RestoreSteps steps_;
};

}  // namespace etalon::storage
