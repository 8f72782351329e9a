// The node "client" of a simulated world: it asks storages and routers, and finds the request that
// an answer belongs to. Its messages are neither lost nor doubled, as on a stream, but streams
// break: now and then, and when the process at the other end dies. Whoever asked a router hears of
// it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "env/env.h"
#include "etalon/v1/peer.pb.h"
#include "sim/collection.h"
#include "sim/retry_rules.h"

namespace etalon::sim {

class ClientNode {
 public:
  static constexpr char kNode[] = "client";

  using CallDone = std::function<void(const v1::CallReply&)>;

  explicit ClientNode(SimWorld& world);
  ~ClientNode();
  ClientNode(const ClientNode&) = delete;
  ClientNode& operator=(const ClientNode&) = delete;

  // Of which collection those are that are asked from now on.
  void SetCollection(CollectionId collection) { collection_ = collection; }

  // From now on all IDs have an expiry, and a proxy holds up one write in `one_in` for up to
  // `longest`, after it has broken the client's stream. 0 holds up no more.
  void HoldUpWrites(std::uint64_t one_in, Duration longest);

  // See Collection.
  void Admin(const NodeName& to, const v1::AdminRequest& request, Collection::AdminDone done);
  void Client(const NodeName& router, v1::ClientRequest request, Collection::ClientDone done);
  // A call that no router corrects.
  void Call(const NodeName& storage, std::uint64_t topology_version, v1::Call call, CallDone done);

 private:
  struct Open {
    NodeName router;
    Collection::ClientDone done;
    std::optional<RetryRules::Key> request_id;
  };

  void Receive(const v1::NodeMessage& message);
  void OnResponse(v1::ClientResponse response);
  void Send(const NodeName& to, v1::NodeMessage message);
  void Break(std::uint64_t id);
  void OnEnd(const NodeName& peer);

  SimWorld& world_;
  Env env_;
  CollectionId collection_;
  RetryRules rules_{env_.clock};
  std::uint64_t hold_one_in_ = 0;
  Duration longest_hold_{};
  std::multimap<SteadyTime, v1::NodeMessage> held_;  // By the end of the delay.
  std::uint64_t next_id_ = 1;
  std::map<std::uint64_t, Collection::AdminDone> admin_;
  std::map<std::uint64_t, Open> clients_;
  std::map<std::uint64_t, CallDone> calls_;
};

}  // namespace etalon::sim
