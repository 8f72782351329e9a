// Runs the steps of watchers (router/watch/): it waits, chooses a replica, and returns the result
// of one attempt. The watcher decides what follows, so nothing is kept between two steps.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "common/deployment.h"
#include "common/random.h"
#include "etalon/v1/router.pb.h"
#include "router/node/alarms.h"
#include "router/node/discovery.h"
#include "router/node/responder.h"
#include "router/node/sender.h"

namespace etalon::router {

// All methods require a loaded topology.
class WatchSteps {
 public:
  static constexpr std::size_t kMaxSteps = 65536;
  // Besides the time for which a request asks to wait. It exceeds the storage's own timeout.
  static constexpr Duration kTimeout = std::chrono::milliseconds(2500);

  // The references must outlive the instance.
  WatchSteps(DeploymentId deployment, Discovery& discovery, Sender& sender, Responder& responder,
             Random random)
      : deployment_(deployment),
        discovery_(discovery),
        sender_(sender),
        responder_(responder),
        last_id_(random.NextId() >> 1U) {}

  // OVERLOADED if there are too many. Otherwise the client gets one response.
  Status Admit(SteadyTime now, const NodeName& client, std::uint64_t request, v1::WatchStep step);
  void OnResponse(const NodeName& from, v1::JournalResponse response);
  void OnPeerLost(const NodeName& peer);
  void OnWake(SteadyTime now);
  SteadyTime wake() const { return alarms_.next(); }

 private:
  struct Step {
    NodeName client;
    std::uint64_t request = 0;
    v1::WatchStep step;
    NodeName replica = {};  // Empty during the delay.
  };

  const Directory& directory() const { return *discovery_.topology().directory(); }
  void Run(SteadyTime now, std::uint64_t id);
  Result<v1::WatchStepResult> DescribeTopology(const v1::WatchStep& step);
  Result<NodeName> ChooseFor(v1::WatchStep& step);
  void Finish(std::uint64_t id, Result<v1::WatchStepResult> result);

  const DeploymentId deployment_;
  Discovery& discovery_;
  Sender& sender_;
  Responder& responder_;
  std::map<std::uint64_t, Step> steps_;
  Alarms<std::uint64_t> alarms_;
  // It starts at random, because a storage may still respond to the previous process of this name.
  std::uint64_t last_id_;
};

}  // namespace etalon::router
