#pragma once

#include <grpcpp/alarm.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/status.h"
#include "common/unique_function.h"
#include "etalon/v1/peer.pb.h"
#include "rpc/endpoint.h"
#include "rpc/frames.h"
#include "rpc/methods.h"
#include "rpc/status_mapping.h"

namespace etalon::rpc {

inline constexpr std::chrono::milliseconds kDefaultCallTimeout{10000};

// Time that a call has: until the deadline of its caller, but no longer than `named` in the request
// (0: not named); kDefaultCallTimeout when there is neither. Zero or less: passed.
std::chrono::milliseconds TimeLeft(const grpc::ServerContextBase& context,
                                   std::uint32_t named_millis = 0);

enum class QuestionKind : std::uint8_t {
  kOther,
  kWrite,   // It may write records, so it is dropped after a stall.
  kStatus,  // See Endpoint::AdmitUnary.
};

// What a unary call asks the node, and how the node's reply becomes the response. Not OK: what the
// call finishes with (a method whose response has a status of its own puts failures there).
template <class Response>
struct Question {
  v1::NodeMessage message;
  std::chrono::milliseconds timeout{0};
  UniqueFunction<Status(Result<v1::NodeMessage> reply, Response* response)> fill;  // once
  QuestionKind kind = QuestionKind::kOther;
};

// A unary call on its way through the node: posted as one NodeMessage from a reply address of its
// own ("call-99"), answered by the first message to that address, or by DEADLINE_EXCEEDED when its
// time has passed.
class UnaryCall final : public ServerCall,
                        public Sink,
                        public std::enable_shared_from_this<UnaryCall> {
 public:
  // The response is in its serialized form.
  using Ask = std::function<Result<Question<std::string>>(const grpc::ServerContextBase& context,
                                                          const security::Caller& caller,
                                                          grpc::ByteBuffer* request)>;

  // Turns every failure of the call into its gRPC status.
  using EncodeStatus = grpc::Status (*)(const Status& status, grpc::ServerContextBase& context);

  static void Start(std::shared_ptr<Endpoint> endpoint, std::unique_ptr<Incoming> call, Ask ask,
                    EncodeStatus encode = ToGrpc);
  UnaryCall(std::shared_ptr<Endpoint> endpoint, std::unique_ptr<Incoming> call, Ask ask,
            EncodeStatus encode);  // for Start

  SendResult Push(std::string_view message) override;
  void BeginClose() override {}  // it is answered soon anyway
  void OnStall() override;
  std::string User() const override { return caller().name; }
  void SetParked(std::size_t calls, std::size_t bytes, std::string_view shard) override;

 private:
  void OnReadDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;
  void Post(const v1::NodeMessage& message, std::chrono::milliseconds timeout);
  // False when it was answered before.
  bool Answer(Result<v1::NodeMessage> reply);
  void Expired(bool in_time);
  void AwaitRequest();
  void Overdue(bool in_time);

  const std::shared_ptr<Endpoint> endpoint_;
  const Ask ask_;
  const EncodeStatus encode_;
  NodeName address_;
  bool admitted_ = false;
  bool answered_ = false;
  std::shared_ptr<UnaryCall> self_;  // until OnDone
  grpc::ByteBuffer request_;
  bool read_ = false;
  Question<std::string> question_;
  grpc::Alarm alarm_;
  Tag<UnaryCall, &UnaryCall::Expired> expired_{this};
  std::optional<grpc::Alarm> request_alarm_;  // for a request that does not come with its call
  Tag<UnaryCall, &UnaryCall::Overdue> overdue_{this};
};

// Adds a method whose calls are put to the node behind `endpoint` as `ask` says:
// Question<Response>(const grpc::ServerContextBase&, Request), or a Result of it. `ask` may take
// the security::Caller as a third argument.
template <class Request, class Response, class AskNode>
void AddUnary(Methods* methods, const std::string& method, std::shared_ptr<Endpoint> endpoint,
              AskNode ask, UnaryCall::EncodeStatus encode = ToGrpc) {
  const UnaryCall::Ask raw = [ask](const grpc::ServerContextBase& context,
                                   const security::Caller& caller,
                                   grpc::ByteBuffer* bytes) -> Result<Question<std::string>> {
    Request request;
    if (!Decode(bytes, &request)) return InvalidArgument("the request cannot be parsed");
    Result<Question<Response>> question = [&] {
      if constexpr (requires { ask(context, std::move(request), caller); }) {
        return ask(context, std::move(request), caller);
      } else {
        return ask(context, std::move(request));
      }
    }();
    ETALON_RETURN_IF_ERROR(question.status());
    return Question<std::string>{std::move(question->message), question->timeout,
                                 [fill = std::move(question->fill)](Result<v1::NodeMessage> reply,
                                                                    std::string* out) mutable {
                                   Response response;
                                   const Status status = fill(std::move(reply), &response);
                                   response.SerializeToString(out);
                                   return status;
                                 },
                                 question->kind};
  };
  methods->Add(method, [endpoint, raw, encode](std::unique_ptr<ServerCall::Incoming> call) {
    UnaryCall::Start(endpoint, std::move(call), raw, encode);
  });
}

}  // namespace etalon::rpc
