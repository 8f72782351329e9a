// What the operator, etalonctl and the sidecar ask: observation from applied state, changes through
// the shard's log.
#pragma once

#include <cstdint>

#include "common/unique_function.h"
#include "etalon/v1/admin.pb.h"
#include "storage/node/backup_requests.h"
#include "storage/node/functions/function_checks.h"
#include "storage/node/reads/checksums.h"
#include "storage/node/shard.h"

namespace etalon::storage {

// Requests that need a formed shard. Each is answered once; changes when they are applied, or with
// OUTCOME_UNKNOWN.
class Admin {
 public:
  using Done = UniqueFunction<void(v1::AdminResponse)>;

  Admin(Env& env, Shard& shard, const Identity& identity, Stats& stats, log::SegmentedLog& log,
        SteadyTime started)
      : env_(env),
        shard_(shard),
        identity_(identity),
        stats_(stats),
        log_(log),
        started_(started) {}

  void Handle(const v1::AdminRequest& request, Done done);
  v1::InfoResponse Info() const;
  // As in bucket::Observer.
  void OnChecksumMarker(std::uint64_t id) {
    checksums_.StartMarked(shard_.state().StartChecksum(), id);
  }

 private:
  void Change(v1::Control control, Done done);
  void Release(const v1::ReleaseQuarantineRequest& request, Done done);
  void Retire(Done done);
  void ResetJournal(ShardUid shard, Done done);
  void BucketsInfo(const v1::BucketsInfoRequest& request, Deadline deadline, Done done);
  v1::AdminResponse SplitStatus(const v1::SplitStatusRequest& request) const;
  void Split(v1::Control control, const std::string& task, Done done);
  void ApplyTopology(const v1::ApplyTopologyRequest& request, Done done);
  void ApplySettings(const v1::ApplySettingsRequest& request, Done done);
  void RaiseFormat(std::uint32_t format, Done done);
  void TransferLeader(const v1::TransferLeaderRequest& request, Deadline deadline, Done done);
  void Checksum(const v1::ChecksumRequest& request, Deadline deadline, Checksums::Done done);
  void DescribeFunctions(const v1::FunctionsRequest& request, Done done);
  void LogMarker(std::uint64_t marker, Checksums::Done done);

  Env& env_;
  Shard& shard_;
  const Identity& identity_;
  Stats& stats_;
  log::SegmentedLog& log_;
  const SteadyTime started_;
  BackupRequests backup_requests_{env_, shard_};
  Checksums checksums_{env_.clock, env_.disk.readers()};
  FunctionChecks function_checks_{env_.clock, env_.disk.readers()};
};

v1::AdminResponse AdminFailure(const Status& status);
v1::AdminResponse AdminDone();

}  // namespace etalon::storage
