#include "sim/operator/admin_port.h"

#include <memory>
#include <utility>

#include "etalon/v1/peer.pb.h"
#include "proto/wire.h"

namespace etalon::sim {

template <class Response>
void SimAdminPort::Ask(const std::string& address, Duration timeout, Open<Response>* open,
                       const std::function<void(v1::NodeMessage*, std::uint64_t id)>& fill,
                       UniqueFunction<void(Result<Response>)> done) {
  const std::uint64_t id = next_id_++;
  open->emplace(id, std::move(done));
  env_.core.PostAt(env_.clock.Now() + timeout, [open, id] {
    if (auto node = open->extract(id)) node.mapped()(DeadlineExceeded("no answer"));
  });
  const std::optional<Peer> peer = find_(address);
  if (!peer) return;  // nobody says no
  v1::NodeMessage message;
  message.set_collection(peer->collection.value());
  fill(&message, id);
  (void)env_.net.Send(peer->node, Lane::kControl, message.SerializeAsString());
}

void SimAdminPort::AskStorage(const std::string& address, const Addressee&,
                              v1::AdminRequest request, Duration timeout,
                              UniqueFunction<void(Result<v1::AdminResponse>)> done) {
  const bool asks =
      request.has_info() || request.has_rebalancer_state() || request.apply_topology().dry_run();
  *changes_ += !asks;
  Ask<v1::AdminResponse>(
      address, timeout, &storages_,
      [&](v1::NodeMessage* message, std::uint64_t id) {
        message->mutable_admin_call()->set_id(id);
        *message->mutable_admin_call()->mutable_request() = std::move(request);
      },
      std::move(done));
}

void SimAdminPort::AskRouter(const std::string& address, const Addressee&, const std::string& zone,
                             Duration timeout,
                             UniqueFunction<void(Result<v1::RouterInfoResponse>)> done) {
  auto shared =
      std::make_shared<UniqueFunction<void(Result<v1::RouterInfoResponse>)>>(std::move(done));
  Ask<v1::ClientResponse>(
      address, timeout, &routers_,
      [&](v1::NodeMessage* message, std::uint64_t id) {
        v1::ClientRequest request;
        request.set_id(id);
        request.mutable_info()->set_zone(zone);
        request.SerializeToString(message->mutable_client_request());
      },
      [shared](Result<v1::ClientResponse> response) {
        if (!response.ok()) return (*shared)(response.status());
        (*shared)(std::move(*response->mutable_info()));
      });
}

void SimAdminPort::PushTopology(const std::string& address, const Addressee&, v1::Topology topology,
                                Duration timeout, UniqueFunction<void(Status)> done) {
  ++*changes_;
  auto shared = std::make_shared<UniqueFunction<void(Status)>>(std::move(done));
  Ask<v1::ClientResponse>(
      address, timeout, &routers_,
      [&](v1::NodeMessage* message, std::uint64_t id) {
        v1::ClientRequest request;
        request.set_id(id);
        *request.mutable_apply_topology() = std::move(topology);
        request.SerializeToString(message->mutable_client_request());
      },
      [shared](const Result<v1::ClientResponse>& response) {
        (*shared)(response.ok() ? FromProto(response->status()) : response.status());
      });
}

void SimAdminPort::OnMessage(const std::string& bytes) {
  v1::NodeMessage message;
  if (!message.ParseFromString(bytes)) return;
  if (message.has_admin_reply()) {
    if (auto node = storages_.extract(message.admin_reply().id()))
      node.mapped()(std::move(*message.mutable_admin_reply()->mutable_response()));
  } else if (message.body_case() == v1::NodeMessage::kClientReply) {
    v1::ClientResponse response;
    if (!response.ParseFromString(message.client_reply())) return;
    if (auto node = routers_.extract(response.id())) node.mapped()(std::move(response));
  }
}

}  // namespace etalon::sim
