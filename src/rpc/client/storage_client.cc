#include "rpc/client/storage_client.h"

#include "etalon/v1/services.grpc.pb.h"
#include "rpc/client/unary_client.h"

namespace etalon::rpc {

using AdminStub = v1::Admin::Stub;

struct StorageClient::Impl {
  Connection<AdminStub> connection;
};

StorageClient::StorageClient(const std::string& address, const Addressee& addressee,
                             const security::SharedCredentials& credentials)
    : impl_(new Impl{
          Connection<AdminStub>(address, addressee, {credentials, security::Role::kStorage})}) {}
StorageClient::~StorageClient() = default;

Result<v1::InfoResponse> StorageClient::Info(Duration timeout, const v1::InfoRequest& request) {
  return AskUnary(impl_->connection.stub(), &AdminStub::Info, request, timeout);
}
Result<v1::BucketsInfoResponse> StorageClient::BucketsInfo(const v1::BucketsInfoRequest& request,
                                                           Duration timeout) {
  return AskUnary(impl_->connection.stub(), &AdminStub::BucketsInfo, request, timeout);
}
Status StorageClient::Form(const v1::FormRequest& request, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::Form, request, timeout).status();
}
Status StorageClient::ChangeMembers(const v1::ChangeMembersRequest& request, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::ChangeMembers, request, timeout).status();
}
Status StorageClient::TransferLeader(const v1::TransferLeaderRequest& request, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::TransferLeader, request, timeout).status();
}
Status StorageClient::ApplyTopology(const v1::ApplyTopologyRequest& request, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::ApplyTopology, request, timeout).status();
}
Status StorageClient::ApplySettings(const v1::ApplySettingsRequest& request, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::ApplySettings, request, timeout).status();
}
Status StorageClient::Recover(const v1::RecoverRequest& request, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::Recover, request, timeout).status();
}
Status StorageClient::ReleaseQuarantine(const v1::ReleaseQuarantineRequest& request,
                                        Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::ReleaseQuarantine, request, timeout)
      .status();
}
Result<v1::SplitTask> StorageClient::Split(const v1::SplitRequest& request, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::Split, request, timeout);
}
Result<v1::SplitStatusResponse> StorageClient::SplitStatus(const v1::SplitStatusRequest& request,
                                                           Duration timeout) {
  return AskUnary(impl_->connection.stub(), &AdminStub::SplitStatus, request, timeout);
}
Result<v1::SplitTask> StorageClient::AbortSplit(const v1::AbortSplitRequest& request,
                                                Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::AbortSplit, request, timeout);
}
Status StorageClient::Retire(Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::Retire, v1::RetireRequest(), timeout)
      .status();
}
Status StorageClient::Pin(const v1::PinRequest& request, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::Pin, request, timeout).status();
}
Status StorageClient::Unpin(const v1::PinRequest& request, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::Unpin, request, timeout).status();
}
Result<v1::SendResponse> StorageClient::Send(const v1::SendRequest& request, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::Send, request, timeout);
}
Result<v1::RebalancerStateResponse> StorageClient::RebalancerState(Duration timeout) {
  return AskUnary(impl_->connection.stub(), &AdminStub::RebalancerState,
                  v1::RebalancerStateRequest(), timeout);
}
Status StorageClient::Checkpoint(Duration timeout) {
  return AskUnary(impl_->connection.stub(), &AdminStub::Checkpoint, v1::CheckpointRequest(),
                  timeout)
      .status();
}
Result<v1::ChecksumResponse> StorageClient::Checksum(const v1::ChecksumRequest& request,
                                                     Duration timeout) {
  return AskUnary(impl_->connection.stub(), &AdminStub::Checksum, request, timeout);
}
Result<v1::SetTimeBackResponse> StorageClient::SetTimeBack(const v1::SetTimeBackRequest& request,
                                                           Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::SetTimeBack, request, timeout);
}
Status StorageClient::ResetJournal(const v1::ResetJournalRequest& request, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::ResetJournal, request, timeout).status();
}
Status StorageClient::RaiseFormat(const v1::RaiseFormatRequest& request, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::RaiseFormat, request, timeout).status();
}
Status StorageClient::ApplyAddresses(const v1::ApplyAddressesRequest& request, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::ApplyAddresses, request, timeout).status();
}
Result<v1::FunctionSet> StorageClient::Functions(const v1::FunctionsRequest& request,
                                                 Duration timeout) {
  return AskUnary(impl_->connection.stub(), &AdminStub::Functions, request, timeout);
}
Result<v1::ReadIndexResponse> StorageClient::ReadIndex(const v1::ReadIndexRequest& request,
                                                       Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::ReadIndex, request, timeout);
}
Result<v1::ReadBucketResponse> StorageClient::ReadBucket(const v1::ReadBucketRequest& request,
                                                         Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::ReadBucket, request, timeout);
}
Result<v1::JournalResponse> StorageClient::ReadJournal(const v1::JournalRequest& request,
                                                       Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::ReadJournal, request, timeout);
}
Result<v1::RestoreState> StorageClient::Restore(const v1::RestoreRequest& request,
                                                Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::Restore, request, timeout);
}
Result<v1::PurgeResponse> StorageClient::Purge(const v1::PurgeRequest& request, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::Purge, request, timeout);
}
Status StorageClient::Verify(Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::Verify, v1::VerifyRequest(), timeout)
      .status();
}
Status StorageClient::Rebuild(const v1::RebuildRequest& request, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::Rebuild, request, timeout).status();
}
Status StorageClient::Isolate(const v1::IsolateRequest& request, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::Isolate, request, timeout).status();
}
Result<v1::SalvageResponse> StorageClient::Salvage(const v1::SalvageRequest& request,
                                                   Duration timeout) {
  return CallUnary(impl_->connection.stub(), &AdminStub::Salvage, request, timeout);
}

}  // namespace etalon::rpc
