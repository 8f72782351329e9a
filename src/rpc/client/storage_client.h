#pragma once

#include <memory>
#include <string>

#include "common/deployment.h"
#include "common/status.h"
#include "common/time.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/log.pb.h"
#include "security/credentials.h"

namespace etalon::rpc {

// One storage, as programs ask it: blocking, each call with a time-out after which it fails with
// DEADLINE_EXCEEDED (a change may still happen then: all are idempotent). Nothing is retried.
// UNAVAILABLE/UNREACHABLE_REPLICASET when nobody answers at the address. Threads: any.
class StorageClient {
 public:
  // Calls fail with FAILED_PRECONDITION if the process at `address` is not `addressee`.
  // Without `credentials`, the connection is plaintext.
  explicit StorageClient(const std::string& address, const Addressee& addressee = {},
                         const security::SharedCredentials& credentials = nullptr);
  ~StorageClient();

  Result<v1::InfoResponse> Info(Duration timeout, const v1::InfoRequest& request = {});
  Result<v1::BucketsInfoResponse> BucketsInfo(const v1::BucketsInfoRequest& request,
                                              Duration timeout);
  Status Form(const v1::FormRequest& request, Duration timeout);
  Status ChangeMembers(const v1::ChangeMembersRequest& request, Duration timeout);
  Status TransferLeader(const v1::TransferLeaderRequest& request, Duration timeout);
  Status ApplyTopology(const v1::ApplyTopologyRequest& request, Duration timeout);
  Status ApplySettings(const v1::ApplySettingsRequest& request, Duration timeout);
  Status Recover(const v1::RecoverRequest& request, Duration timeout);
  Status ReleaseQuarantine(const v1::ReleaseQuarantineRequest& request, Duration timeout);
  Result<v1::SplitTask> Split(const v1::SplitRequest& request, Duration timeout);
  Result<v1::SplitStatusResponse> SplitStatus(const v1::SplitStatusRequest& request,
                                              Duration timeout);
  Result<v1::SplitTask> AbortSplit(const v1::AbortSplitRequest& request, Duration timeout);
  Status Retire(Duration timeout);
  Status Pin(const v1::PinRequest& request, Duration timeout);
  Status Unpin(const v1::PinRequest& request, Duration timeout);
  Result<v1::SendResponse> Send(const v1::SendRequest& request, Duration timeout);
  Result<v1::RebalancerStateResponse> RebalancerState(Duration timeout);
  Status Checkpoint(Duration timeout);
  Result<v1::ChecksumResponse> Checksum(const v1::ChecksumRequest& request, Duration timeout);
  Result<v1::SetTimeBackResponse> SetTimeBack(const v1::SetTimeBackRequest& request,
                                              Duration timeout);
  Status ResetJournal(const v1::ResetJournalRequest& request, Duration timeout);
  Status RaiseFormat(const v1::RaiseFormatRequest& request, Duration timeout);
  Status ApplyAddresses(const v1::ApplyAddressesRequest& request, Duration timeout);
  Result<v1::FunctionSet> Functions(const v1::FunctionsRequest& request, Duration timeout);
  Result<v1::ReadIndexResponse> ReadIndex(const v1::ReadIndexRequest& request, Duration timeout);
  Result<v1::ReadBucketResponse> ReadBucket(const v1::ReadBucketRequest& request, Duration timeout);
  Result<v1::JournalResponse> ReadJournal(const v1::JournalRequest& request, Duration timeout);
  Result<v1::RestoreState> Restore(const v1::RestoreRequest& request, Duration timeout);
  Result<v1::PurgeResponse> Purge(const v1::PurgeRequest& request, Duration timeout);
  Status Verify(Duration timeout);
  Status Rebuild(const v1::RebuildRequest& request, Duration timeout);
  Status Isolate(const v1::IsolateRequest& request, Duration timeout);
  Result<v1::SalvageResponse> Salvage(const v1::SalvageRequest& request, Duration timeout);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace etalon::rpc
