#include "router/service/client_stream.h"

#include <string>
#include <utility>

#include "etalon/v1/peer.pb.h"
#include "etalon/v1/router.pb.h"
#include "proto/elements.h"
#include "proto/replies.h"
#include "proto/wire.h"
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
                           CollectionId collection)
    : ServerStream(std::move(endpoint), std::move(call), NodeName(), Lane::kControl),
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
    } else if (EnqueueLocked(EncodeReply(decision->id, decision->status, {})) ==
                   SendResult::kFull &&
               !closed_) {
      // The client must not wait for a reply that is lost.
      ++counters_.streams_cut;
      EndLocked(ResourceExhausted("the stream has too many unread replies: send less at once"));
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
  SendResult result = SendResult::kQueued;
  ForEachElement(replies.frame(), v1::ClientReplyFrame::kRepliesFieldNumber,
                 [&](std::string_view reply) {
                   --unanswered_;
                   const bool fits = reply.size() + rpc::kFrameOverhead <= limits_.message;
                   result = fits ? EnqueueLocked(reply) : EnqueueLocked(TooLarge(reply));
                 });
  return result;
}

bool ClientStream::BusyLocked() const {
  return unanswered_ >= limits_.client_calls || unanswered_bytes_ >= limits_.client_bytes ||
         outbox_.bytes() >= limits_.reply_queue / 2;
}

}  // namespace etalon::router
