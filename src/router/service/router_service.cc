#include "router/service/router_service.h"

#include <algorithm>
#include <utility>

#include "proto/functions.h"
#include "proto/wire.h"
#include "router/service/client_stream.h"
#include "rpc/unary.h"
#include "security/access.h"

namespace etalon::router {
namespace {

using std::chrono::milliseconds;

// Requests that name their own time-out never outlive the gRPC call they came by.
template <class Request>
milliseconds Limit(const grpc::ServerContextBase& context, Request* request) {
  const milliseconds left = rpc::TimeLeft(context, request->timeout_millis());
  // The node's answer at its end says what was waited for: it has to come before the caller's own
  // deadline, which gRPC rounds up by 1 % on its way.
  const bool named = left == milliseconds(request->timeout_millis());
  const milliseconds of_node = named ? left : left - left / 20;
  request->set_timeout_millis(
      static_cast<std::uint32_t>(std::max<std::int64_t>(of_node.count(), 0)));
  return left;
}

milliseconds LimitOf(const grpc::ServerContextBase& context, v1::ClientRequest* request) {
  if (request->has_call()) return Limit(context, request->mutable_call());
  if (request->has_map_call()) return Limit(context, request->mutable_map_call());
  if (request->has_sync()) return Limit(context, request->mutable_sync());
  return rpc::TimeLeft(context);
}

rpc::QuestionKind KindOfRequest(const v1::ClientRequest& request) {
  if (request.has_info()) return rpc::QuestionKind::kStatus;
  const v1::ClientCall& call = request.call();
  const bool may_write = request.has_call() ? call.mode() == v1::MODE_RW && !IsRead(call.function())
                                            : request.map_call().write();
  return may_write ? rpc::QuestionKind::kWrite : rpc::QuestionKind::kOther;
}

// What the RPC itself ends with: a failure goes into the response where that has a place for it.
template <class Response>
Status StatusOfRpc(const Status& status, Response* response) {
  if constexpr (requires { response->mutable_status(); }) {
    if (!status.ok()) *response->mutable_status() = ToProto(status);
    return OkStatus();
  } else {
    return status;
  }
}

constexpr char kService[] = "/etalon.v1.Router/";

}  // namespace

template <class Request, class Response>
void RouterService::Add(rpc::Methods* methods, const char* name,
                        Request* (v1::ClientRequest::*field)(),
                        v1::ClientResponse::ResponseCase part,
                        Response* (v1::ClientResponse::*get)()) {
  const auto read = [part, get](const Result<v1::NodeMessage>& reply, Response* response) {
    ETALON_RETURN_IF_ERROR(reply.status());
    v1::ClientResponse answer;
    if (!answer.ParseFromString(reply->client_reply()))
      return Internal("the router's response cannot be parsed");
    ETALON_RETURN_IF_ERROR(FromProto(answer.status()));
    if (answer.response_case() != part)
      return Internal("the router's response does not match the request type");
    *response = std::move(*(answer.*get)());
    return OkStatus();
  };
  rpc::AddUnary<Request, Response>(
      methods, std::string(kService) + name, endpoint_,
      [this, field, read](const grpc::ServerContextBase& context, Request request,
                          const security::Caller& caller) -> Result<rpc::Question<Response>> {
        v1::ClientRequest call;
        *(call.*field)() = std::move(request);
        ETALON_RETURN_IF_ERROR(security::AuthorizeRequest(caller, &call));
        const milliseconds timeout = LimitOf(context, &call);
        call.set_id(1);
        v1::NodeMessage message;
        message.set_collection(collection_.value());
        message.set_client_request(call.SerializeAsString());
        return rpc::Question<Response>{
            std::move(message), timeout,
            [read](const Result<v1::NodeMessage>& reply, Response* response) {
              return StatusOfRpc(read(reply, response), response);
            },
            KindOfRequest(call)};
      });
}

void RouterService::AddTo(rpc::Methods* methods) {
  using Ask = v1::ClientRequest;
  using Answer = v1::ClientResponse;
  methods->Add(std::string(kService) + "Pipe",
               [this](std::unique_ptr<rpc::ServerCall::Incoming> call) {
                 std::make_shared<ClientStream>(endpoint_, std::move(call), collection_, reserve_)
                     ->BeginForWrites();
               });
  Add(methods, "Call", &Ask::mutable_call, Answer::kCall, &Answer::mutable_call);
  Add(methods, "MapCall", &Ask::mutable_map_call, Answer::kMapCall, &Answer::mutable_map_call);
  Add(methods, "Route", &Ask::mutable_route, Answer::kRoute, &Answer::mutable_route);
  Add(methods, "RouteAll", &Ask::mutable_route_all, Answer::kRouteAll, &Answer::mutable_route_all);
  Add(methods, "BucketId", &Ask::mutable_bucket_id, Answer::kBucketId, &Answer::mutable_bucket_id);
  Add(methods, "BucketsInfo", &Ask::mutable_buckets, Answer::kBuckets, &Answer::mutable_buckets);
  Add(methods, "Info", &Ask::mutable_info, Answer::kInfo, &Answer::mutable_info);
  Add(methods, "Sync", &Ask::mutable_sync, Answer::kSync, &Answer::mutable_sync);
  Add(methods, "DescribeCollection", &Ask::mutable_describe, Answer::kDescribe,
      &Answer::mutable_describe);
  Add(methods, "ApplyTopology", &Ask::mutable_apply_topology, Answer::kDone, &Answer::mutable_done);
}

}  // namespace etalon::router
