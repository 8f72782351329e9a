#include "router/node/responder.h"

#include <cstddef>
#include <utility>

#include "proto/elements.h"
#include "proto/replies.h"
#include "proto/wire.h"

namespace etalon::router {

namespace {

// To one client; as many wait for the turn's end.
constexpr std::size_t kReplyFrameBytes = 4u << 20;

}  // namespace

void Responder::Answer(const Caller& caller, const Status& status, std::string&& result) {
  if (caller.request) {
    v1::ClientResponse response;
    response.set_id(*caller.request);
    v1::ClientReply& reply = *response.mutable_call();
    reply.set_id(caller.id);
    if (!status.ok()) *reply.mutable_status() = ToProto(status);
    reply.set_result(std::move(result));
    return Reply(caller.client, response);
  }
  v1::ClientReplies& replies = replies_[caller.client];
  AddElement(replies.mutable_frame(), v1::ClientReplyFrame::kRepliesFieldNumber,
             EncodeReply(caller.id, status, result));
  replies.set_call_bytes(replies.call_bytes() + caller.bytes);
  if (replies.frame().size() < kReplyFrameBytes) return scheduler_.ScheduleFlush();
  SendReplies(caller.client, std::move(replies_.extract(caller.client).mapped()));
}

void Responder::Flush() {
  for (auto& [client, replies] : std::exchange(replies_, {})) {
    SendReplies(client, std::move(replies));
  }
}

void Responder::Reply(const NodeName& client, const v1::ClientResponse& response) {
  v1::NodeMessage message;
  message.set_client_reply(Serialize(response));
  if (sender_.Send(client, std::move(message)) != SendResult::kQueued) {
    log_.Debug("router_reply_dropped", {{"client", client}});
  }
}

void Responder::SendReplies(const NodeName& client, v1::ClientReplies replies) {
  v1::NodeMessage message;
  *message.mutable_client_replies() = std::move(replies);
  if (sender_.Send(client, std::move(message)) != SendResult::kQueued) {
    log_.Debug("router_reply_dropped", {{"client", client}});
  }
}

}  // namespace etalon::router
