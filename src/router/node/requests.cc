#include "router/node/requests.h"

#include <google/protobuf/arena.h>

#include <string_view>
#include <utility>
#include <vector>

#include "proto/elements.h"
#include "proto/wire.h"
#include "router/call/target.h"
#include "router/node/map_plan.h"
#include "router/table/describe.h"

namespace etalon::router {

namespace {

Status Disabled(const char* why) { return Unavailable(Reason::kRouterIsDisabled, why); }

}  // namespace

void Requests::OnClient(const NodeName& client, const std::string& bytes) {
  v1::ClientRequest request;
  if (!request.ParseFromString(bytes)) {
    env_.log.Warning("router_malformed_request", {{"from", client}});
    return;
  }
  OnRequest(client, std::move(request));
}

void Requests::OnClientCalls(const NodeName& client, const std::string& frame) {
  google::protobuf::Arena arena;
  std::vector<std::pair<const v1::ClientCall*, std::uint64_t>> calls;  // with their sizes
  bool good = true;
  const bool whole =
      ForEachElement(frame, v1::ClientFrame::kCallsFieldNumber, [&](std::string_view bytes) {
        auto* call = google::protobuf::Arena::CreateMessage<v1::ClientCall>(&arena);
        good = good && call->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
        calls.emplace_back(call, bytes.size());
      });
  if (!good || !whole) {
    v1::ClientReplies replies;
    *replies.mutable_malformed() =
        ToProto(InvalidArgument("a message on this stream is not a valid ClientCall"));
    return responder_.SendReplies(client, std::move(replies));
  }
  const SteadyTime arrived = now();
  for (const auto& [call, bytes] : calls) {
    StartCall(arrived, {.client = client, .id = call->id(), .bytes = bytes}, *call);
  }
}

Status Requests::Serves() const {
  if (!discovery_.topology().directory())
    return Disabled("this router has no topology yet: try another one");
  if (stopping_) return Disabled("this router is shutting down: use another one");
  return OkStatus();
}

void Requests::StartCall(SteadyTime arrived, Caller caller, const v1::ClientCall& call) {
  if (const Status disabled = Serves(); !disabled.ok()) {
    return responder_.Answer(caller, disabled, {});
  }
  const auto value = RoutingValueOf(call.target(), directory(), table().modulus());
  if (!value.ok()) return responder_.Answer(caller, value.status(), {});
  calls_.Admit(arrived, std::move(caller), call, *value, directory().bucket_count());
}

void Requests::OnRequest(const NodeName& client, v1::ClientRequest request) {
  if (request.has_call()) {
    return StartCall(now(),
                     {.client = client,
                      .request = request.id(),
                      .id = request.call().id(),
                      .bytes = request.call().ByteSizeLong()},
                     request.call());
  }
  v1::ClientResponse response;
  response.set_id(request.id());
  const bool serves_without_topology = request.has_info() || request.has_apply_topology();
  Status status = serves_without_topology ? OkStatus() : Serves();
  if (!status.ok()) {
    // Nothing is begun.
  } else if (request.has_map_call()) {
    status = StartMap(client, request.id(), std::move(*request.mutable_map_call()));
    if (status.ok()) return;
  } else if (request.has_watch()) {
    status = watch_steps_.Admit(now(), client, request.id(), std::move(*request.mutable_watch()));
    if (status.ok()) return;
    host_.NoteRejection("waiting watchers");
  } else if (request.has_sync()) {
    const Duration timeout = request.sync().timeout_millis() == 0
                                 ? default_timeout_
                                 : std::chrono::milliseconds(request.sync().timeout_millis());
    status = syncs_.Admit(now(), client, request.id(), timeout, discovery_.health());
    if (status.ok()) {
      for (const auto& [uid, shard] : directory().shards()) host_.AskReplicas(uid);
      return;
    }
    host_.NoteRejection("waiting Sync calls");
  } else {
    status = Serve(request, &response);
  }
  if (!status.ok()) *response.mutable_status() = ToProto(status);
  responder_.Reply(client, response);
}

Status Requests::Serve(const v1::ClientRequest& request, v1::ClientResponse* response) {
  switch (request.request_case()) {
    case v1::ClientRequest::kRoute:
      return RouteOf(view(), request.route().target(), response->mutable_route());
    case v1::ClientRequest::kRouteAll:
      FillShards(view(), response->mutable_route_all()->mutable_shards());
      return OkStatus();
    case v1::ClientRequest::kBucketId:
      return BucketIdOf(view(), request.bucket_id().target(), response->mutable_bucket_id());
    case v1::ClientRequest::kBuckets:
      ListBuckets(view(), request.buckets(), response->mutable_buckets());
      return OkStatus();
    case v1::ClientRequest::kInfo:
      discovery_.PlaceIn(request.info().zone());
      *response->mutable_info() = reporter_.Info(now());
      return OkStatus();
    case v1::ClientRequest::kDescribe:
      *response->mutable_describe() = Describe(table(), directory());
      return OkStatus();
    case v1::ClientRequest::kApplyTopology: {
      const Status s = discovery_.ApplyTopology(request.apply_topology());
      if (s.ok()) response->mutable_done();
      return s;
    }
    case v1::ClientRequest::kCall:
    case v1::ClientRequest::kMapCall:
    case v1::ClientRequest::kSync:
    case v1::ClientRequest::kWatch:
    case v1::ClientRequest::REQUEST_NOT_SET:
      break;
  }
  return Status(Code::kUnimplemented, Reason::kMalformed,
                "this router does not support the request type");
}

Status Requests::StartMap(const NodeName& client, std::uint64_t id, v1::MapCallRequest call) {
  ETALON_ASSIGN_OR_RETURN(MapPlan plan, PlanMap(call, table()));
  return maps_.Admit(now(), client, id, std::move(call), std::move(plan.buckets), plan.level,
                     table().level(), directory().bucket_count());
}

void Requests::CheckSyncs(SteadyTime time) {
  if (syncs_.empty()) return;
  for (const Syncs::Done& done : syncs_.Check(time, directory(), discovery_.health())) {
    v1::ClientResponse response;
    response.set_id(done.request);
    *response.mutable_sync()->mutable_status() = ToProto(done.status);
    responder_.Reply(done.client, response);
  }
}

}  // namespace etalon::router
