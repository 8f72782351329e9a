// Keeps a channel from waiting for minutes after a DNS outage.
//
// After each failed lookup, a gRPC channel waits 1.6 times as long, up to two minutes, and nothing
// resets that. A lookup whose queries are lost takes as long to fail. A new channel looks the name
// up at once, but lacks the last known address, which may work while DNS is down. So a failing
// channel stays in use until a new one has connected.
#pragma once

#include <grpcpp/channel.h>

#include <chrono>
#include <functional>
#include <memory>

#include "common/time.h"

namespace etalon::rpc {

// Not thread-safe. It never waits.
class Redialer {
 public:
  using Dial = std::function<std::shared_ptr<grpc::Channel>()>;
  static constexpr std::chrono::seconds kInterval{3};

  // The channel for the next call. While that fails, this dials again every kInterval.
  const std::shared_ptr<grpc::Channel>& Get(SteadyTime now, const Dial& dial);

 private:
  std::shared_ptr<grpc::Channel> channel_;
  std::shared_ptr<grpc::Channel> candidate_;
  SteadyTime redial_at_ = SteadyTime::max();  // It is finite from a failure until a connection.
};

}  // namespace etalon::rpc
