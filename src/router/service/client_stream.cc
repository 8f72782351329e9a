#include "router/service/client_stream.h"

#include <mutex>
#include <string>
#include <utility>

#include "etalon/v1/peer.pb.h"
#include "etalon/v1/router.pb.h"
#include "proto/elements.h"
#include "proto/replies.h"
#include "proto/wire.h"
#include "rpc/status_mapping.h"
#include "security/access.h"

namespace etalon::router {
namespace {

std::string TooLarge(std::string_view bytes) {
  v1::ClientReply reply;
  reply.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  reply.clear_result();
  *reply.mutable_status() = ToProto(ResourceExhausted(
      "the result exceeds the maximum message size: request less data", Reason::kTooLarge));
  return reply.SerializeAsString();
}

}  // namespace

ClientStream::ClientStream(std::shared_ptr<rpc::Endpoint> endpoint, std::unique_ptr<Incoming> call,
                           CollectionId collection, std::shared_ptr<ReplyReserve> reserve)
    : CallStream(std::move(endpoint), std::move(call), std::move(reserve)),
      collection_(collection) {}

rpc::Frame ClientStream::ForNode(rpc::Frame calls) {
  {
    std::lock_guard lock(mutex_);
    if (!security::HasAllGrants(caller())) {
      calls = AuthorizeLocked(calls);
      if (calls.messages() == 0) return {};
    }
    unanswered_ += calls.messages();
    calls.ForEach([this](std::string_view call) { unanswered_bytes_ += call.size(); });
  }
  v1::NodeMessage message;
  message.set_collection(collection_.value());
  message.set_client_calls(std::move(calls).Take());
  return rpc::Frame(message.SerializeAsString());
}

rpc::Frame ClientStream::AuthorizeLocked(const rpc::Frame& calls) {
  rpc::Frame allowed;
  calls.ForEach([&](std::string_view call) {
    if (closed_) return;
    const Result<security::CallDecision> decision =
        security::AuthorizeSerializedCall(caller(), call);
    if (!decision.ok()) {
      ++counters_.malformed;
      ++counters_.streams_cut;
      EndLocked(decision.status());
    } else if (decision->status.ok()) {
      allowed.Add(decision->replacement.empty() ? call : decision->replacement);
    } else {
      RespondOrEndLocked(EncodeReply(decision->id, decision->status, {}));
    }
  });
  if (closed_) return {};
  return allowed;
}

SendResult ClientStream::AnswerLocked(std::string_view bytes) {
  v1::NodeMessage message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) ||
      !message.has_client_replies()) {
    return SendResult::kUnknown;
  }
  const v1::ClientReplies& replies = message.client_replies();
  if (replies.has_malformed()) {
    ++counters_.malformed;
    ++counters_.streams_cut;
    EndLocked(FromProto(replies.malformed()));
    return SendResult::kQueued;
  }
  unanswered_bytes_ -= replies.call_bytes();
  ForEachElement(replies.frame(), v1::ClientReplyFrame::kRepliesFieldNumber,
                 [&](std::string_view reply) {
                   --unanswered_;
                   if (reply.size() + rpc::kFrameOverhead > limits_.message) {
                     return RespondOrEndLocked(TooLarge(reply));
                   }
                   MakeSpaceLocked(reply.size());
                   RespondOrEndLocked(reply);
                 });
  return closed_ ? SendResult::kUnknown : SendResult::kQueued;
}

void ClientStream::OnReadsHeld(std::chrono::steady_clock::time_point now,
                               std::size_t expected_bytes) {
  std::lock_guard lock(mutex_);
  if (IsStuckLocked(now) && outbox_.bytes() + expected_bytes > limits_.reply_queue)
    EndUnreadLocked();
}

grpc::Status ClientStream::FinalStatusLocked(const Status& why) {
  return rpc::ToGrpc(why, context());
}

}  // namespace etalon::router
