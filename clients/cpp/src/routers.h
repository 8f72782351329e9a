// The routers that a client knows, and a gRPC channel to each.
#pragma once

#include <grpcpp/channel.h>

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "etalon/client.h"
#include "resolver.h"
#include "router_health.h"
#include "secret_watcher.h"

namespace etalon::client::internal {

// One IP address and port. Thread-safe.
class Router {
 public:
  Router(Resolution::Entry address, std::shared_ptr<grpc::ChannelCredentials> credentials)
      : address_(std::move(address)), credentials_(std::move(credentials)) {}

  const std::string& target() const { return address_.target; }
  const HostPort& ip() const { return address_.ip; }
  // A channel that uses TLS with `secret`, unless that is null. Calls on the channel of another
  // version of the Secret continue.
  std::shared_ptr<grpc::Channel> Channel(const SharedSecret& secret);
  // Makes the next call open a new connection, unless `channel` has been replaced already. This
  // avoids gRPC's own reconnection backoff, and lets a load balancer choose another router.
  void Discard(const std::shared_ptr<grpc::Channel>& channel);

  RouterHealth& health() { return health_; }
  // The number of scans, map calls and batch reads whose response is overdue.
  std::atomic<int>& waiting_streams() { return waiting_streams_; }

 private:
  const Resolution::Entry address_;
  const std::shared_ptr<grpc::ChannelCredentials> credentials_;
  std::mutex mutex_;
  std::shared_ptr<grpc::Channel> channel_;
  SharedSecret secret_;  // Of `channel_`.
  RouterHealth health_;
  std::atomic<int> waiting_streams_ = 0;
};

// Thread-safe.
class Routers {
 public:
  struct List {
    std::vector<std::shared_ptr<Router>> routers;
    // Set if the lookups have finished and found no router.
    std::optional<Error> failure;
  };

  // `on_change` runs on any thread when the list may have changed, also in the constructor.
  Routers(std::vector<HostPort> addresses, std::shared_ptr<grpc::ChannelCredentials> credentials,
          Lookup lookup, std::function<void()> on_change);

  List Get() const;
  void Refresh() { resolver_.Refresh(); }

 private:
  void Update(const Resolution& resolution);

  const std::shared_ptr<grpc::ChannelCredentials> credentials_;
  mutable std::mutex mutex_;
  List list_;
  Resolver resolver_;  // Last, because its thread uses the members above.
};

}  // namespace etalon::client::internal
