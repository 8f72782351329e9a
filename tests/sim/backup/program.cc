#include "sim/backup/program.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>

#include "proto/wire.h"

namespace etalon::sim {
namespace {

// The simulated client does not learn that a storage has died, as a gRPC client does.
constexpr Duration kLongestBackupCall = std::chrono::seconds(1);

}  // namespace

template <class Request, class Response>
Result<Response> BackupProgram::Call(const v1::ReplicaInfo& replica,
                                     Request* (v1::AdminRequest::*in)(), const Request& request,
                                     const Response& (v1::AdminResponse::*out)() const,
                                     Duration timeout) {
  v1::AdminRequest call;
  *(call.*in)() = request;
  const auto response = std::make_shared<std::optional<v1::AdminResponse>>();
  if (fiber_ != nullptr && fiber_->killed()) return Interrupted();
  const std::function<void()> wake = fiber_ != nullptr ? fiber_->Waker() : [] {};
  cluster_.Admin(replica.address(), call, [response, wake](const v1::AdminResponse& received) {
    *response = received;
    wake();
  });
  const Duration limit = std::min(timeout, kLongestBackupCall);
  if (fiber_ != nullptr) {
    fiber_->Wait(limit);
  } else {
    cluster_.world().RunUntil([&] { return response->has_value(); }, limit);
  }
  std::optional<v1::AdminResponse> in_time = *response;
  if (hook_) ETALON_RETURN_IF_ERROR(hook_(replica.address(), call));
  if (!in_time) return DeadlineExceeded("no response");
  ETALON_RETURN_IF_ERROR(FromProto(in_time->status()));
  if (filter_) filter_(*in_time);
  return (*in_time.*out)();
}

Status BackupProgram::Interrupted() const {
  const bool interrupted = interrupted_ || (fiber_ != nullptr && fiber_->killed());
  return interrupted ? Status(Code::kCancelled, Reason::kNone, "interrupted") : OkStatus();
}

std::vector<v1::ReplicaInfo> BackupProgram::Seeds() {
  if (!seeds_.empty()) return seeds_;
  const auto& replicas = cluster_.topology().shards(0).replicas();
  return {replicas.begin(), replicas.end()};
}

Result<v1::InfoResponse> BackupProgram::Info(const v1::ReplicaInfo& replica,
                                             const v1::InfoRequest& request, Duration timeout) {
  return Call(replica, &v1::AdminRequest::mutable_info, request, &v1::AdminResponse::info, timeout);
}

Result<v1::BucketsInfoResponse> BackupProgram::BucketsInfo(const v1::ReplicaInfo& replica,
                                                           const v1::BucketsInfoRequest& request,
                                                           Duration timeout) {
  return Call(replica, &v1::AdminRequest::mutable_buckets_info, request,
              &v1::AdminResponse::buckets_info, timeout);
}

Result<v1::FunctionSet> BackupProgram::Functions(const v1::ReplicaInfo& replica, Duration timeout) {
  return Call(replica, &v1::AdminRequest::mutable_functions, v1::FunctionsRequest(),
              &v1::AdminResponse::functions, timeout);
}

Result<v1::ReadIndexResponse> BackupProgram::ReadIndex(const v1::ReplicaInfo& replica,
                                                       const v1::ReadIndexRequest& request,
                                                       Duration timeout) {
  return Call(replica, &v1::AdminRequest::mutable_read_index, request,
              &v1::AdminResponse::read_index, timeout);
}

Result<v1::ReadBucketResponse> BackupProgram::ReadBucket(const v1::ReplicaInfo& replica,
                                                         const v1::ReadBucketRequest& request,
                                                         Duration timeout) {
  return Call(replica, &v1::AdminRequest::mutable_read_bucket, request,
              &v1::AdminResponse::read_bucket, timeout);
}

Result<v1::JournalResponse> BackupProgram::ReadJournal(const v1::ReplicaInfo& replica,
                                                       const v1::JournalRequest& request,
                                                       Duration timeout) {
  return Call(replica, &v1::AdminRequest::mutable_read_journal, request,
              &v1::AdminResponse::journal, timeout);
}

Result<v1::RestoreState> BackupProgram::Restore(const v1::ReplicaInfo& replica,
                                                const v1::RestoreRequest& request,
                                                Duration timeout) {
  return Call(replica, &v1::AdminRequest::mutable_restore, request, &v1::AdminResponse::restore,
              timeout);
}

Result<v1::SalvageResponse> BackupProgram::Salvage(const v1::ReplicaInfo& replica,
                                                   const v1::SalvageRequest& request,
                                                   Duration timeout) {
  return Call(replica, &v1::AdminRequest::mutable_salvage, request, &v1::AdminResponse::salvage,
              timeout);
}

}  // namespace etalon::sim
