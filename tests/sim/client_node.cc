#include "sim/client_node.h"

#include <utility>
#include <vector>

#include "proto/wire.h"

namespace etalon::sim {

namespace {

// After its deadline a call is answered by the router, if that still lives.
constexpr Duration kPatience = std::chrono::seconds(1);
constexpr Duration kDefaultTimeout = std::chrono::seconds(10);
// One stream in so many breaks before a request, or its answer, is through.
constexpr std::uint64_t kBreaks = 2000;

Duration TimeoutOf(const v1::ClientRequest& request) {
  const std::uint32_t millis = request.has_map_call() ? request.map_call().timeout_millis()
                                                      : request.call().timeout_millis();
  return millis == 0 ? kDefaultTimeout : Duration(std::chrono::milliseconds(millis));
}

}  // namespace

ClientNode::ClientNode(SimWorld& world) : world_(world), env_(world.AddNode(kNode)) {
  rules_.SetExpiries(world.seed() % 4 != 0);
  world_.net().SetReliable(kNode);
  world_.SetReceiver(kNode, [this](const NodeName&, Lane, const std::string& bytes) {
    v1::NodeMessage message;
    if (message.ParseFromString(bytes)) Receive(message);
  });
  world_.net().SetEndWatcher(kNode, [this](const NodeName& peer) { OnEnd(peer); });
}

ClientNode::~ClientNode() { world_.Crash(kNode); }

void ClientNode::Receive(const v1::NodeMessage& message) {
  if (message.has_admin_reply()) {
    if (auto node = admin_.extract(message.admin_reply().id()))
      node.mapped()(message.admin_reply().response());
  } else if (message.body_case() == v1::NodeMessage::kClientReply) {
    v1::ClientResponse response;
    if (response.ParseFromString(message.client_reply())) OnResponse(response);
  } else if (message.has_client_replies()) {
    v1::ClientReplyFrame frame;
    if (!frame.ParseFromString(message.client_replies().frame())) return;
    for (const std::string& bytes : frame.replies()) {
      v1::ClientResponse response;
      if (!response.mutable_call()->ParseFromString(bytes)) continue;
      response.set_id(response.call().id());
      OnResponse(response);
    }
  } else if (message.body_case() == v1::NodeMessage::kReplyFrame) {
    v1::ReplyFrame frame;
    if (!frame.ParseFromString(message.reply_frame())) return;
    for (const std::string& bytes : frame.replies()) {
      v1::CallReply reply;
      if (!reply.ParseFromString(bytes)) continue;
      if (auto node = calls_.extract(reply.id())) node.mapped()(reply);
    }
  }
}

void ClientNode::OnResponse(v1::ClientResponse response) {
  if (world_.random().Chance(1, kBreaks)) return Break(response.id());
  auto node = clients_.extract(response.id());
  if (!node) return;
  if (const auto& request_id = node.mapped().request_id)
    rules_.AfterAttempt(*request_id, &response);
  node.mapped().done(response);
}

void ClientNode::HoldUpWrites(std::uint64_t one_in, Duration longest) {
  rules_.SetExpiries(true);
  hold_one_in_ = one_in;
  longest_hold_ = longest;
}

void ClientNode::Send(const NodeName& to, v1::NodeMessage message) {
  message.set_collection(collection_.value());
  (void)env_.net.Send(to, Lane::kControl, message.SerializeAsString());
}

void ClientNode::Admin(const NodeName& to, const v1::AdminRequest& request,
                       Collection::AdminDone done) {
  const std::uint64_t id = next_id_++;
  admin_[id] = std::move(done);
  v1::NodeMessage message;
  message.mutable_admin_call()->set_id(id);
  *message.mutable_admin_call()->mutable_request() = request;
  Send(to, std::move(message));
}

void ClientNode::Client(const NodeName& router, v1::ClientRequest request,
                        Collection::ClientDone done) {
  const std::uint64_t id = next_id_++;
  const std::optional<RetryRules::Key> request_id = RetryRules::KeyOf(request);
  clients_[id] = {router, std::move(done), request_id};
  if (request_id && !rules_.BeforeAttempt(&request, TimeoutOf(request))) {
    env_.core.PostAt(env_.clock.Now() + kPatience, [this, id] { Break(id); });
    return;
  }
  request.set_id(id);
  env_.core.PostAt(env_.clock.Now() + TimeoutOf(request) + kPatience, [this, id] { Break(id); });
  if (world_.random().Chance(1, kBreaks)) return env_.core.Post([this, id] { Break(id); });
  v1::NodeMessage message;
  if (request.has_call()) {  // as over Router.Pipe
    v1::ClientFrame frame;
    request.mutable_call()->set_id(id);
    request.call().SerializeToString(frame.add_calls());
    frame.SerializeToString(message.mutable_client_calls());
  } else {
    request.SerializeToString(message.mutable_client_request());
  }
  if (request_id && hold_one_in_ != 0 && world_.random().Chance(1, hold_one_in_)) {
    held_.emplace(world_.now() + world_.random().Between(Duration::zero(), longest_hold_),
                  std::move(message));
    return env_.core.Post([this, id] { Break(id); });
  }
  // Late attempts travel with a new call, so that they can share its batch and its log entry.
  while (!held_.empty() && held_.begin()->first <= world_.now()) {
    Send(router, std::move(held_.extract(held_.begin()).mapped()));
  }
  Send(router, std::move(message));
}

void ClientNode::Call(const NodeName& storage, std::uint64_t topology_version, v1::Call call,
                      CallDone done) {
  call.set_id(next_id_++);
  calls_[call.id()] = std::move(done);
  v1::CallFrame frame;
  frame.set_topology_version(topology_version);
  call.SerializeToString(frame.add_calls());
  v1::NodeMessage message;
  frame.SerializeToString(message.mutable_call_frame());
  Send(storage, std::move(message));
}

// No answer will come any more.
void ClientNode::Break(std::uint64_t id) {
  auto node = clients_.extract(id);
  if (!node) return;
  v1::ClientResponse silence;
  *silence.mutable_status() =
      ToProto(Unavailable(Reason::kOutcomeUnknown, "the router does not answer"));
  node.mapped().done(silence);
}

void ClientNode::OnEnd(const NodeName& peer) {
  std::vector<std::uint64_t> broken;
  for (const auto& [id, open] : clients_) {
    if (open.router == peer) broken.push_back(id);
  }
  for (std::uint64_t id : broken) Break(id);
}

}  // namespace etalon::sim
