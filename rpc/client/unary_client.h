// How the blocking clients call a generated stub.
#pragma once

#include <grpcpp/client_context.h>

#include <chrono>
#include <memory>
#include <string>

#include "common/status.h"
#include "common/time.h"
#include "rpc/channel.h"
#include "rpc/status_mapping.h"

namespace etalon::rpc {

// Threads: any.
template <class Stub>
class Connection {
 public:
  explicit Connection(const std::string& address)
      : channel_(MakeChannel(address)), stub_(channel_) {}

  // For one call; may wait for a moment (see Reconnect).
  Stub& stub() {
    Reconnect(*channel_);
    return stub_;
  }

 private:
  const std::shared_ptr<grpc::Channel> channel_;
  Stub stub_;
};

template <class Stub, class Request, class Response>
Result<Response> CallUnary(Stub& stub,
                           grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                        Response*),
                           const Request& request, Duration timeout) {
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + timeout);
  Response response;
  const grpc::Status status = (stub.*method)(&context, request, &response);
  if (status.ok()) return response;
  Status failure = FromGrpc(status, context);
  // Nobody here cancels: a gRPC server that stops says so to calls that it takes no more.
  if (failure.code() == Code::kCancelled && failure.reason() == Reason::kNone) {
    failure = Unavailable(Reason::kUnreachableReplicaset,
                          "the process that was asked stops, and takes no calls any more");
  }
  return failure;
}

// For what may be asked twice. Servers end connections that do not answer their pings, and a
// blocking client answers only while it asks: the first call after a pause may find that out.
template <class Stub, class Request, class Response>
Result<Response> AskUnary(Stub& stub,
                          grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                       Response*),
                          const Request& request, Duration timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  Result<Response> answer = CallUnary(stub, method, request, timeout);
  if (answer.status().code() != Code::kUnavailable) return answer;
  return CallUnary(stub, method, request, deadline - std::chrono::steady_clock::now());
}

}  // namespace etalon::rpc
