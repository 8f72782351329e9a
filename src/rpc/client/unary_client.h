// How the blocking clients call a generated stub.
#pragma once

#include <grpcpp/client_context.h>

#include <chrono>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "common/status.h"
#include "common/time.h"
#include "rpc/addressee.h"
#include "rpc/channel.h"
#include "rpc/redialer.h"
#include "rpc/status_mapping.h"

namespace etalon::rpc {

// A stub, and the metadata that each of its calls carries. The rest only explains failures.
template <class Stub>
struct Callee {
  Stub& stub;
  const Metadata& metadata;
  grpc::Channel* channel = nullptr;
  std::string_view address = {};
  std::shared_ptr<void> owner = nullptr;  // It keeps the stub and the channel.
};

// Threads: any.
template <class Stub>
class Connection {
 public:
  Connection(std::string address, const Addressee& addressee, Tls tls)
      : address_(std::move(address)), tls_(std::move(tls)), metadata_(MetadataFor(addressee)) {}

  // For one call; may wait for a moment (see Reconnect).
  Callee<Stub> stub() {
    const std::shared_ptr<Bound> bound = Current();
    Reconnect(*bound->channel);
    return {bound->stub, metadata_, bound->channel.get(), address_, bound};
  }

 private:
  struct Bound {
    explicit Bound(std::shared_ptr<grpc::Channel> to) : channel(std::move(to)), stub(channel) {}

    std::shared_ptr<grpc::Channel> channel;
    Stub stub;
  };

  std::shared_ptr<Bound> Current() {
    const SteadyTime now(std::chrono::steady_clock::now().time_since_epoch());
    const std::lock_guard lock(mutex_);
    const auto& channel = redialer_.Get(now, [this] { return MakeChannel(address_, tls_); });
    if (bound_ == nullptr || bound_->channel != channel) bound_ = std::make_shared<Bound>(channel);
    return bound_;
  }

  const std::string address_;
  const Tls tls_;
  const Metadata metadata_;
  std::mutex mutex_;  // Guards everything below.
  Redialer redialer_;
  std::shared_ptr<Bound> bound_;
};

inline std::string DescribePendingConnection(std::string_view address) {
  const bool is_ip =
      address.starts_with('[') || address.find_first_not_of("0123456789.:") == std::string::npos;
  return "no connection to " + std::string(address) + " before the deadline: " +
         (is_ip ? "it does not respond"
                : "the DNS lookup or the connection attempt got no response; check DNS, and use "
                  "the full name, such as NAME.NAMESPACE.svc.cluster.local");
}

template <class Stub, class Request, class Response>
Result<Response> CallUnary(Callee<Stub> callee,
                           grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                        Response*),
                           const Request& request, Duration timeout) {
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + timeout);
  for (const auto& [key, value] : callee.metadata) context.AddMetadata(key, value);
  Response response;
  const grpc::Status status = (callee.stub.*method)(&context, request, &response);
  if (status.ok()) return response;
  Status failure = FromGrpc(status, context);
  // Nobody here cancels: a gRPC server that stops says so to calls that it takes no more.
  if (failure.code() == Code::kCancelled && failure.reason() == Reason::kNone) {
    failure = Unavailable(Reason::kUnreachableReplicaset,
                          "the server is shutting down and no longer accepts calls");
  }
  // gRPC names the cause of a failed lookup or connection, but not of one that is still pending.
  if (failure.code() == Code::kDeadlineExceeded && callee.channel != nullptr &&
      callee.channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_CONNECTING) {
    failure = Status(failure.code(), failure.reason(), DescribePendingConnection(callee.address));
  }
  return failure;
}

// For what may be asked twice. Servers end connections that do not answer their pings, and a
// blocking client answers only while it asks: the first call after a pause may find that out.
template <class Stub, class Request, class Response>
Result<Response> AskUnary(Callee<Stub> callee,
                          grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                       Response*),
                          const Request& request, Duration timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  Result<Response> answer = CallUnary(callee, method, request, timeout);
  if (answer.status().code() != Code::kUnavailable) return answer;
  return CallUnary(callee, method, request, deadline - std::chrono::steady_clock::now());
}

}  // namespace etalon::rpc
