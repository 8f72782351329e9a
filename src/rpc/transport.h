#pragma once

#include <chrono>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "common/deployment.h"
#include "common/random.h"
#include "env/clock.h"
#include "env/transport.h"
#include "rpc/channel.h"
#include "rpc/endpoint.h"
#include "rpc/redialer.h"
#include "rpc/security_state.h"
#include "rpc/stream_pool.h"

namespace etalon::rpc {

// Transport of one process. A message to a named node goes over a stream of its own for that node
// and lane, opened by Connect or the first Send; a message to a reply address goes back over the
// stream or call it belongs to.
//
// A stream that ends drops what is queued on it; the next Send opens another one, after the end was
// told to Endpoint's watcher and after a jittered backoff. Until then Send says kUnknown. Each lane
// has its own connection, so that bulk data never stands before a heartbeat. A message to this node
// itself comes back through the executor.
//
// When the policy turns TLS on or off, or the CA changes, new messages go to new streams. The old
// ones stay open for a while to receive their replies, and their end is not reported.
//
// Threads: Send, SetAddress, Connect and StaleStreams on the core executor; Stop on any other
// thread.
class GrpcTransport final : public Transport {
 public:
  struct Options {
    NodeName self;
    // What named nodes are asked: "/etalon.v1.Peer/Pipe" by storages, "/etalon.v1.Storage/Pipe" by
    // routers.
    std::string method;
    // Of this node. Each stream names them and its destination, and any other process rejects it.
    CollectionId collection = {};
    DeploymentId deployment = {};
    std::shared_ptr<const SecurityState> security = nullptr;  // Null means plaintext.
    // How long a replaced stream stays open. This is the default time-out of a call.
    Duration linger = std::chrono::seconds(10);
  };
  static constexpr char kPeerPipe[] = "/etalon.v1.Peer/Pipe";
  static constexpr char kStoragePipe[] = "/etalon.v1.Storage/Pipe";

  GrpcTransport(std::shared_ptr<Endpoint> endpoint, const Clock& clock, Random random,
                Options options);

  SendResult Send(const NodeName& to, Lane lane, std::string bytes) override;
  // Another address ends the streams to the old one; with an empty one nothing is sent to the node.
  // The name of a pod in another deployment's namespace counts as empty.
  void SetAddress(const NodeName& node, std::string_view address) override;
  bool Connect(const NodeName& node) override;

  // The streams that are still open with credentials that have been replaced.
  std::size_t StaleStreams();

  // Ends all outgoing streams, and so drops what is queued on them. A router calls it after a
  // stall. Until then, its streams write nothing.
  void DropQueued() { pool_->CancelAll(); }

  // Cancels all outgoing streams and waits for their end; false when `limit` passed first. Later
  // Sends say kUnknown.
  bool Stop(Duration limit) { return pool_->Stop(limit); }

 private:
  struct LastStream {
    bool end_told = true;
    bool misdirected = false;  // another process has the address
    bool reached = true;       // its peer; as long as none does, the log tells it once
    bool replaced = false;     // It was closed on purpose, after its replies had time to arrive.
  };
  struct LanePath {
    Redialer channel;
    std::weak_ptr<grpc::Channel> channel_of_stream;
    Link link;
    std::shared_ptr<LastStream> last = std::make_shared<LastStream>();
  };
  struct Peer {
    std::string address;
    std::map<Lane, LanePath> paths;
  };

  void FollowSecurity();
  void Replace(LanePath& path);
  SendResult SendToSelf(Lane lane, std::string_view message);
  // The stream of that lane, which is opened if necessary. Null during a backoff.
  std::shared_ptr<OutgoingStream> StreamTo(const NodeName& to, Peer& peer, Lane lane);
  // Null while the end of the stream before has not been told.
  std::shared_ptr<OutgoingStream> Open(const NodeName& to,
                                       const std::shared_ptr<grpc::Channel>& channel, Lane lane,
                                       LanePath& path);

  const std::shared_ptr<Endpoint> endpoint_;
  const Clock& clock_;
  Random random_;
  const Options options_;
  std::map<NodeName, Peer> peers_;
  std::uint64_t security_version_ = 0;
  std::shared_ptr<const security::ServerConfig> config_;
  Tls tls_{nullptr, security::Role::kStorage};
  std::list<std::shared_ptr<const LastStream>> lingering_;
  const std::shared_ptr<std::size_t> to_self_;  // bytes on their way through the executor
  const std::shared_ptr<StreamPool> pool_;
};

}  // namespace etalon::rpc
