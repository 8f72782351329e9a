#include "storage/service/pipes.h"

#include <algorithm>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "proto/functions.h"
#include "proto/wire.h"
#include "rpc/server_stream.h"
#include "security/access.h"

namespace etalon::storage {
namespace {

// A router whose answers pile up is slow; one that has taken none of them for so long does not
// read. What it asked for is not produced meanwhile (storage/node/calls/replies.h).
constexpr std::chrono::seconds kRouterReads{10};

std::optional<Lane> LaneOf(const grpc::ServerContextBase& context) {
  const std::string name = rpc::MetadataOf(context, "etalon-lane");
  if (name == "bulk") return Lane::kBulk;
  if (name == "control" || name.empty()) return Lane::kControl;
  return std::nullopt;
}

// A sender by such a name would be answered on somebody else's stream.
bool IsReplyAddress(const std::string& name) {
  return name.rfind("pipe-", 0) == 0 || name.rfind("call-", 0) == 0;
}

Status ReadReply(const Result<v1::NodeMessage>& message, v1::CallReply* reply) {
  if (!message.ok()) return message.status();
  v1::ReplyFrame frame;
  if (!frame.ParseFromString(message->reply_frame()) || frame.replies_size() != 1 ||
      !reply->ParseFromString(frame.replies(0))) {
    return Internal("the node did not return exactly one reply to the call");
  }
  return OkStatus();
}

void LogDenial(rpc::Endpoint& endpoint, const grpc::GenericServerContext& context,
               const security::Caller& caller, const Status& why) {
  endpoint.Log(LogLevel::kWarning, "stream_denied",
               {{"method", context.method()},
                {"caller", security::Describe(caller)},
                {"peer", context.peer()},
                {"why", why.message()}});
}

// Delivers a frame only if the caller may send every message in it.
class AuthorizedStream final : public rpc::ServerStream {
 public:
  using ServerStream::ServerStream;

 private:
  rpc::Frame ForNode(rpc::Frame frame) override {
    if (caller().kind == security::Caller::Kind::kUnrestricted) return frame;
    Status status;
    frame.ForEach([&](std::string_view message) {
      if (status.ok()) status = security::AuthorizeMessage(caller(), message);
    });
    if (status.ok()) return frame;
    LogDenial(*endpoint_, context(), caller(), status);
    const std::lock_guard lock(mutex_);
    ++counters_.streams_cut;
    EndLocked(std::move(status));
    return {};
  }
};

}  // namespace

void PeerService::AddTo(rpc::Methods* methods) {
  methods->Add("/etalon.v1.Peer/Pipe",
               [this](std::unique_ptr<rpc::ServerCall::Incoming> call) { Pipe(std::move(call)); });
}

void PeerService::Pipe(std::unique_ptr<rpc::ServerCall::Incoming> call) const {
  const Result<std::string> name =
      security::PeerName(call->caller, rpc::MetadataOf(call->context, "etalon-node"));
  if (!name.ok()) LogDenial(*endpoint_, call->context, call->caller, name.status());
  const NodeName node = name.ok() ? *name : NodeName();
  const std::optional<Lane> lane = LaneOf(call->context);
  const auto stream = std::make_shared<AuthorizedStream>(endpoint_, std::move(call), node,
                                                         lane.value_or(Lane::kControl));
  if (!name.ok()) return stream->Refuse(name.status());
  if (node.empty() || IsReplyAddress(node) || !lane) {
    return stream->Refuse(InvalidArgument(
        "Peer.Pipe needs the metadata etalon-node (the sender's name) and etalon-lane"
        " (control or bulk)"));
  }
  stream->Begin();
}

void StorageService::AddTo(rpc::Methods* methods) {
  methods->Add("/etalon.v1.Storage/Pipe",
               [this](std::unique_ptr<rpc::ServerCall::Incoming> call) { Pipe(std::move(call)); });
  rpc::AddUnary<v1::Call, v1::CallReply>(
      methods, "/etalon.v1.Storage/Call", endpoint_,
      [this](const grpc::ServerContextBase& context, v1::Call call) {
        return Call(context, std::move(call));
      });
}

void StorageService::Pipe(std::unique_ptr<rpc::ServerCall::Incoming> call) const {
  const std::string router = rpc::MetadataOf(call->context, "etalon-node");
  const std::string peer = call->context.peer();
  const std::optional<Lane> lane = LaneOf(call->context);
  const auto stream = std::make_shared<AuthorizedStream>(
      endpoint_, std::move(call), NodeName(), lane.value_or(Lane::kControl), kRouterReads);
  if (!lane)
    return stream->Refuse(InvalidArgument("the metadata etalon-lane must be control or bulk"));
  endpoint_->Log(LogLevel::kInfo, "router_connected", {{"router", router}, {"peer", peer}});
  stream->BeginForWrites();
}

rpc::Question<v1::CallReply> StorageService::Call(const grpc::ServerContextBase& context,
                                                  v1::Call call) const {
  const std::chrono::milliseconds timeout = rpc::TimeLeft(context, call.timeout_millis());
  const std::uint64_t id = call.id();
  call.set_timeout_millis(static_cast<std::uint32_t>(std::max<std::int64_t>(timeout.count(), 0)));
  v1::CallFrame frame;
  frame.add_calls(call.SerializeAsString());
  v1::NodeMessage message;
  message.set_collection(collection_.value());
  message.set_call_frame(frame.SerializeAsString());
  return {std::move(message), timeout,
          [id](Result<v1::NodeMessage> answer, v1::CallReply* reply) {
            const Status status = ReadReply(answer, reply);
            reply->set_id(id);
            if (!status.ok()) *reply->mutable_status() = ToProto(status);
            return OkStatus();
          },
          IsRead(call.function()) ? rpc::QuestionKind::kOther : rpc::QuestionKind::kWrite};
}

}  // namespace etalon::storage
