#include "storage/service/admin_service.h"

#include <string>
#include <utility>

#include "proto/wire.h"
#include "rpc/unary.h"

namespace etalon::storage {
namespace {

// The part of `message` that has the type of `part`; null when another part, or none, is set.
template <class Part>
Part* PartOf(google::protobuf::Message& message) {
  const google::protobuf::OneofDescriptor* oneof =
      message.GetDescriptor()->FindOneofByName("response");
  const google::protobuf::FieldDescriptor* field =
      message.GetReflection()->GetOneofFieldDescriptor(message, oneof);
  if (field == nullptr) return nullptr;
  return dynamic_cast<Part*>(message.GetReflection()->MutableMessage(&message, field));
}

constexpr char kService[] = "/etalon.v1.Admin/";

}  // namespace

template <class Request, class Response>
void AdminService::Add(rpc::Methods* methods, const char* name,
                       Request* (v1::AdminRequest::*field)()) {
  const bool unpin = name == std::string("Unpin");
  rpc::AddUnary<Request, Response>(
      methods, std::string(kService) + name, endpoint_,
      [this, field, unpin](const grpc::ServerContextBase& context, Request request) {
        const std::chrono::milliseconds timeout = rpc::TimeLeft(context);
        v1::NodeMessage message;
        message.set_collection(collection_.value());
        message.mutable_admin_call()->set_id(1);
        v1::AdminRequest& call = *message.mutable_admin_call()->mutable_request();
        call.set_timeout_millis(timeout.count() > 0 ? static_cast<std::uint32_t>(timeout.count())
                                                    : 0);
        *(call.*field)() = std::move(request);
        // Pin and Unpin are one request in the node's eyes; the method decides, whatever the field
        // says.
        if (call.has_pin()) call.mutable_pin()->set_unpin(unpin);
        return rpc::Question<Response>{
            std::move(message), timeout, [](Result<v1::NodeMessage> reply, Response* response) {
              ETALON_RETURN_IF_ERROR(reply.status());
              v1::AdminResponse& answer = *reply->mutable_admin_reply()->mutable_response();
              ETALON_RETURN_IF_ERROR(FromProto(answer.status()));
              auto* part = PartOf<Response>(answer);
              if (part == nullptr)
                return Internal("the node's response does not match the request");
              *response = std::move(*part);
              return OkStatus();
            }};
      });
}

void AdminService::AddTo(rpc::Methods* methods) {
  using Ask = v1::AdminRequest;
  Add<v1::InfoRequest, v1::InfoResponse>(methods, "Info", &Ask::mutable_info);
  Add<v1::BucketsInfoRequest, v1::BucketsInfoResponse>(methods, "BucketsInfo",
                                                       &Ask::mutable_buckets_info);
  Add<v1::FormRequest, v1::Empty>(methods, "Form", &Ask::mutable_form);
  Add<v1::ChangeMembersRequest, v1::Empty>(methods, "ChangeMembers", &Ask::mutable_change_members);
  Add<v1::TransferLeaderRequest, v1::Empty>(methods, "TransferLeader",
                                            &Ask::mutable_transfer_leader);
  Add<v1::ApplyTopologyRequest, v1::Empty>(methods, "ApplyTopology", &Ask::mutable_apply_topology);
  Add<v1::ApplySettingsRequest, v1::Empty>(methods, "ApplySettings", &Ask::mutable_apply_settings);
  Add<v1::RecoverRequest, v1::Empty>(methods, "Recover", &Ask::mutable_recover);
  Add<v1::ReleaseQuarantineRequest, v1::Empty>(methods, "ReleaseQuarantine",
                                               &Ask::mutable_release_quarantine);
  Add<v1::SplitRequest, v1::SplitTask>(methods, "Split", &Ask::mutable_split);
  Add<v1::SplitStatusRequest, v1::SplitStatusResponse>(methods, "SplitStatus",
                                                       &Ask::mutable_split_status);
  Add<v1::AbortSplitRequest, v1::SplitTask>(methods, "AbortSplit", &Ask::mutable_abort_split);
  Add<v1::RetireRequest, v1::Empty>(methods, "Retire", &Ask::mutable_retire);
  Add<v1::PinRequest, v1::Empty>(methods, "Pin", &Ask::mutable_pin);
  Add<v1::PinRequest, v1::Empty>(methods, "Unpin", &Ask::mutable_pin);
  Add<v1::SendRequest, v1::SendResponse>(methods, "Send", &Ask::mutable_send);
  Add<v1::RebalancerStateRequest, v1::RebalancerStateResponse>(methods, "RebalancerState",
                                                               &Ask::mutable_rebalancer_state);
  Add<v1::CheckpointRequest, v1::Empty>(methods, "Checkpoint", &Ask::mutable_checkpoint);
  Add<v1::ChecksumRequest, v1::ChecksumResponse>(methods, "Checksum", &Ask::mutable_checksum);
  Add<v1::SetTimeBackRequest, v1::SetTimeBackResponse>(methods, "SetTimeBack",
                                                       &Ask::mutable_set_time_back);
  Add<v1::ResetJournalRequest, v1::Empty>(methods, "ResetJournal", &Ask::mutable_reset_journal);
  Add<v1::RaiseFormatRequest, v1::Empty>(methods, "RaiseFormat", &Ask::mutable_raise_format);
  Add<v1::ApplyAddressesRequest, v1::Empty>(methods, "ApplyAddresses",
                                            &Ask::mutable_apply_addresses);
  Add<v1::FunctionsRequest, v1::FunctionSet>(methods, "Functions", &Ask::mutable_functions);
  Add<v1::ReadIndexRequest, v1::ReadIndexResponse>(methods, "ReadIndex", &Ask::mutable_read_index);
  Add<v1::ReadBucketRequest, v1::ReadBucketResponse>(methods, "ReadBucket",
                                                     &Ask::mutable_read_bucket);
  Add<v1::JournalRequest, v1::JournalResponse>(methods, "ReadJournal", &Ask::mutable_read_journal);
  Add<v1::RestoreRequest, v1::RestoreState>(methods, "Restore", &Ask::mutable_restore);
  Add<v1::PurgeRequest, v1::PurgeResponse>(methods, "Purge", &Ask::mutable_purge);
  Add<v1::VerifyRequest, v1::Empty>(methods, "Verify", &Ask::mutable_verify);
  Add<v1::RebuildRequest, v1::Empty>(methods, "Rebuild", &Ask::mutable_rebuild);
  Add<v1::SalvageRequest, v1::SalvageResponse>(methods, "Salvage", &Ask::mutable_salvage);
  Add<v1::IsolateRequest, v1::Empty>(methods, "Isolate", &Ask::mutable_isolate);
}

}  // namespace etalon::storage
