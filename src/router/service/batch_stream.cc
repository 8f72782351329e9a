#include "router/service/batch_stream.h"

#include <google/protobuf/arena.h>

#include <algorithm>
#include <chrono>
#include <mutex>
#include <protozero/pbf_reader.hpp>
#include <utility>

#include "etalon/v1/peer.pb.h"
#include "proto/api_mapping.h"
#include "proto/elements.h"
#include "proto/wire.h"
#include "router/service/api_status.h"
#include "rpc/unary.h"
#include "security/access.h"

namespace etalon::router {
namespace {

// Results up to this size take no more space than the error that would replace them.
constexpr std::size_t kSmallResultBytes = 256;
// An idle stream keeps no more scratch memory than this.
constexpr std::size_t kKeptScratchBytes = std::size_t{64} << 10;

// The ID of a request that cannot be parsed as a whole, or 0.
std::uint64_t IdOfMalformed(std::string_view request) {
  try {
    protozero::pbf_reader fields(request.data(), request.size());
    return fields.next(api::v1::Request::kIdFieldNumber, protozero::pbf_wire_type::varint)
               ? fields.get_uint64()
               : 0;
  } catch (const protozero::exception&) {
    return 0;
  }
}

}  // namespace

void BatchStream::Start(std::shared_ptr<rpc::Endpoint> endpoint, std::unique_ptr<Incoming> call,
                        std::shared_ptr<ReplyReserve> reserve, Duration max_age) {
  const auto stream =
      std::make_shared<BatchStream>(std::move(endpoint), std::move(call), std::move(reserve));
  if (max_age > Duration::zero()) {
    stream->Hold();
    stream->age_alarm_.Set(stream->queue(), std::chrono::system_clock::now() + max_age,
                           stream->aged_.tag());
  }
  stream->BeginForWrites();
}

BatchStream::BatchStream(std::shared_ptr<rpc::Endpoint> endpoint, std::unique_ptr<Incoming> call,
                         std::shared_ptr<ReplyReserve> reserve)
    : CallStream(std::move(endpoint), std::move(call), std::move(reserve)) {}

void BatchStream::OnMaxAge(bool reached) {
  if (reached) BeginClose();
  Release();
}

grpc::Status BatchStream::FinalStatusLocked(const Status& why) {
  age_alarm_.Cancel();
  return ToApiStatus(why, context());
}

rpc::Frame BatchStream::ForNode(rpc::Frame requests) {
  const std::optional<std::uint32_t> millis_left = MillisForNode(context());
  google::protobuf::Arena arena;
  rpc::Frame calls;
  std::lock_guard lock(mutex_);
  requests.ForEach([&](std::string_view bytes) {
    if (closed_) return;
    auto* request = google::protobuf::Arena::CreateMessage<api::v1::Request>(&arena);
    if (!request->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
      ++counters_.malformed;
      RespondLocked({.id = IdOfMalformed(bytes)},
                    InvalidArgument("the request cannot be parsed, or has a string that is not "
                                    "valid UTF-8"),
                    {});
      return;
    }
    const std::uint64_t id = request->id();
    const Status status = AdmitLocked(request, millis_left, &calls);
    if (!status.ok()) RespondLocked({.id = id}, status, {});
  });
  if (calls.messages() == 0) return {};
  v1::NodeMessage message;
  message.set_client_calls(std::move(calls).Take());
  return rpc::Frame(message.SerializeAsString());
}

Status BatchStream::AdmitLocked(api::v1::Request* request, std::optional<std::uint32_t> millis_left,
                                rpc::Frame* calls) {
  if (millis_left) {
    if (*millis_left == 0) return DeadlineExceeded("the deadline of the stream has passed");
    const std::uint32_t wanted = request->timeout_millis() != 0
                                     ? request->timeout_millis()
                                     : static_cast<std::uint32_t>(rpc::kDefaultCallTimeout.count());
    request->set_timeout_millis(std::min(wanted, *millis_left));
  }
  const Slot slot{request->id(), request->call_case(), MayWrite(*request)};
  request->set_id(free_slots_.empty() ? slots_.size() : free_slots_.back());
  ETALON_RETURN_IF_ERROR(EncodeClientCall(*request, &scratch_));
  if (!security::HasAllGrants(caller())) {
    ETALON_ASSIGN_OR_RETURN(security::CallDecision decision,
                            security::AuthorizeSerializedCall(caller(), scratch_));
    ETALON_RETURN_IF_ERROR(decision.status);
    if (!decision.replacement.empty()) scratch_ = std::move(decision.replacement);
  }
  if (free_slots_.empty()) {
    slots_.push_back(slot);
  } else {
    slots_[free_slots_.back()] = slot;
    free_slots_.pop_back();
  }
  ++unanswered_;
  unanswered_bytes_ += scratch_.size();
  calls->Add(scratch_);
  return OkStatus();
}

SendResult BatchStream::AnswerLocked(std::string_view bytes) {
  v1::NodeMessage message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) ||
      !message.has_client_replies()) {
    return SendResult::kUnknown;
  }
  const v1::ClientReplies& replies = message.client_replies();
  if (replies.has_malformed()) {
    EndLocked(Internal("the router could not parse the calls that it translated"));
    return SendResult::kQueued;
  }
  unanswered_bytes_ -= replies.call_bytes();
  ForEachElement(replies.frame(), v1::ClientReplyFrame::kRepliesFieldNumber,
                 [this](std::string_view reply) { OnReplyLocked(reply); });
  if (scratch_.capacity() > kKeptScratchBytes) std::string().swap(scratch_);
  return SendResult::kQueued;
}

// The reply is read in place, so that its result is not copied. It comes from this process.
void BatchStream::OnReplyLocked(std::string_view reply) {
  std::uint64_t index = 0;
  Status status;
  std::string_view result;
  for (protozero::pbf_reader fields(reply.data(), reply.size()); fields.next();) {
    if (fields.tag() == v1::ClientReply::kIdFieldNumber) {
      index = fields.get_uint64();
    } else if (fields.tag() == v1::ClientReply::kResultFieldNumber) {
      const protozero::data_view view = fields.get_view();
      result = {view.data(), view.size()};
    } else if (fields.tag() == v1::ClientReply::kStatusFieldNumber) {
      v1::Status failure;
      status = failure.ParseFromString(fields.get_bytes())
                   ? FromProto(failure)
                   : Internal("the call's status cannot be parsed");
    } else {
      fields.skip();
    }
  }
  const Slot slot = slots_.at(index);
  free_slots_.push_back(index);
  --unanswered_;
  // The node paces reads, so this is the last resort. An overflow would end the stream for all
  // calls.
  if (result.size() > kSmallResultBytes && !MakeSpaceLocked(result.size())) {
    NoteUnreadLimit();
    const std::string why = "the result was dropped because too many responses are unread";
    status = slot.may_write
                 ? Unavailable(Reason::kOutcomeUnknown, why + ": retry with the same request ID")
                 : ResourceExhausted(why + ": back off");
  }
  RespondLocked(slot, status, result);
}

void BatchStream::RespondLocked(const Slot& slot, const Status& status, std::string_view result) {
  EncodeApiResponse(slot.id, slot.kind, status, result, &scratch_);
  RespondOrEndLocked(scratch_);
}

}  // namespace etalon::router
