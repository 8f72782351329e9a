#include "rpc/client/router_client.h"

#include <grpcpp/channel.h>

#include <atomic>
#include <chrono>

#include "etalon/v1/services.grpc.pb.h"
#include "proto/functions.h"
#include "proto/wire.h"
#include "rpc/client/unary_client.h"

namespace etalon::rpc {
namespace {

using RouterStub = v1::Router::Stub;

// The failure that a response itself names.
template <class Response>
Result<Response> Unwrapped(Result<Response> response) {
  if (response.ok() && response->status().code() != 0) return FromProto(response->status());
  return response;
}

// A connection on which something was answered so lately stands. An older one may have been ended
// by the router, which nobody notices while nothing is asked (see AskUnary).
constexpr std::chrono::seconds kStands{1};

}  // namespace

struct RouterClient::Impl {
  Impl(const std::string& address, const Addressee& addressee,
       const security::SharedCredentials& credentials)
      : connection(address, addressee, {credentials}) {}

  // A call that may change records. One that must not be repeated is sent over a connection that
  // stands: without one it surely did not go out, and of all that fails later nobody knows.
  template <class Request, class Response>
  Result<Response> Run(grpc::Status (RouterStub::*method)(grpc::ClientContext*, const Request&,
                                                          Response*),
                       const Request& request, Duration timeout) {
    const Callee<RouterStub> stub = connection.stub();
    if (IsRepeatable(request)) return AskUnary(stub, method, request, timeout);
    const auto deadline = std::chrono::steady_clock::now() + timeout;
    if (std::chrono::steady_clock::now() - answered_at.load() > kStands) {
      const auto there = AskUnary(stub, &RouterStub::Info, v1::RouterInfoRequest(), timeout);
      if (there.status().reason() == Reason::kUnreachableReplicaset) {
        return Unavailable(Reason::kUnreachableReplicaset,
                           "no connection to the router: nothing was sent");
      }
    }
    auto answer = CallUnary(stub, method, request, deadline - std::chrono::steady_clock::now());
    if (answer.ok()) answered_at = std::chrono::steady_clock::now();
    // The router's own failures stand in the response: this is what became of the connection.
    if (answer.status().reason() != Reason::kUnreachableReplicaset) return answer;
    return Unavailable(
        Reason::kOutcomeUnknown,
        "the write may have been applied: set a request ID so that writes can be retried safely; " +
            answer.status().message());
  }

  Connection<RouterStub> connection;
  std::atomic<std::chrono::steady_clock::time_point> answered_at{};
};

RouterClient::RouterClient(const std::string& address, const Addressee& addressee,
                           const security::SharedCredentials& credentials)
    : impl_(new Impl(address, addressee, credentials)) {}
RouterClient::~RouterClient() = default;

Result<std::string> RouterClient::Call(const v1::ClientCall& call, Duration timeout) {
  ETALON_ASSIGN_OR_RETURN(v1::ClientReply reply,
                          Unwrapped(impl_->Run(&RouterStub::Call, call, timeout)));
  return std::move(*reply.mutable_result());
}
Result<v1::MapCallResponse> RouterClient::MapCall(const v1::MapCallRequest& request,
                                                  Duration timeout) {
  return impl_->Run(&RouterStub::MapCall, request, timeout);
}
Result<v1::RouteResponse> RouterClient::Route(const v1::Target& target, Duration timeout) {
  v1::RouteRequest request;
  *request.mutable_target() = target;
  return AskUnary(impl_->connection.stub(), &RouterStub::Route, request, timeout);
}
Result<v1::RouteAllResponse> RouterClient::RouteAll(Duration timeout) {
  return AskUnary(impl_->connection.stub(), &RouterStub::RouteAll, v1::RouteAllRequest(), timeout);
}
Result<v1::BucketIdResponse> RouterClient::BucketId(const v1::Target& target, Duration timeout) {
  v1::BucketIdRequest request;
  *request.mutable_target() = target;
  return AskUnary(impl_->connection.stub(), &RouterStub::BucketId, request, timeout);
}
Result<v1::RouterBucketsResponse> RouterClient::BucketsInfo(const v1::RouterBucketsRequest& request,
                                                            Duration timeout) {
  return AskUnary(impl_->connection.stub(), &RouterStub::BucketsInfo, request, timeout);
}
Result<v1::RouterInfoResponse> RouterClient::Info(Duration timeout, const std::string& zone) {
  v1::RouterInfoRequest request;
  request.set_zone(zone);
  return AskUnary(impl_->connection.stub(), &RouterStub::Info, request, timeout);
}
Status RouterClient::Sync(Duration timeout) {
  return Unwrapped(
             CallUnary(impl_->connection.stub(), &RouterStub::Sync, v1::SyncRequest(), timeout))
      .status();
}
Result<v1::DescribeCollectionResponse> RouterClient::DescribeCollection(Duration timeout) {
  return Unwrapped(AskUnary(impl_->connection.stub(), &RouterStub::DescribeCollection,
                            v1::DescribeCollectionRequest(), timeout));
}
Status RouterClient::ApplyTopology(const v1::Topology& topology, Duration timeout) {
  return CallUnary(impl_->connection.stub(), &RouterStub::ApplyTopology, topology, timeout)
      .status();
}

}  // namespace etalon::rpc
