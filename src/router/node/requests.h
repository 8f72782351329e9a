// What clients, etalonctl and the operator ask of a node. Calls, map calls and the steps of
// watchers are passed on, and all other requests are served here.
#pragma once

#include <cstdint>
#include <string>

#include "env/env.h"
#include "router/node/calls.h"
#include "router/node/discovery.h"
#include "router/node/host.h"
#include "router/node/maps.h"
#include "router/node/reporter.h"
#include "router/node/responder.h"
#include "router/node/routes.h"
#include "router/node/syncs.h"
#include "router/node/watch_steps.h"

namespace etalon::router {

class Requests {
 public:
  Requests(Env& env, Duration default_timeout, Discovery& discovery, Host& host, Calls& calls,
           Maps& maps, WatchSteps& watch_steps, const Reporter& reporter, Responder& responder)
      : env_(env),
        default_timeout_(default_timeout),
        discovery_(discovery),
        host_(host),
        calls_(calls),
        maps_(maps),
        watch_steps_(watch_steps),
        reporter_(reporter),
        responder_(responder) {}

  // Takes a serialized ClientRequest.
  void OnClient(const NodeName& client, const std::string& bytes);
  // Takes a serialized ClientFrame. If one of its calls is malformed, none starts.
  void OnClientCalls(const NodeName& client, const std::string& frame);
  // From now on, only Info and ApplyTopology are served.
  void Stop() { stopping_ = true; }

  // Responds to the Sync requests that have finished. Call it after a pong, and at wake().
  void CheckSyncs(SteadyTime time);
  SteadyTime wake() const { return syncs_.wake(); }

 private:
  SteadyTime now() const { return env_.clock.Now(); }
  // These three require a loaded topology.
  const Directory& directory() const { return *discovery_.topology().directory(); }
  const BucketTable& table() const { return discovery_.buckets().table(); }
  RoutingView view() const { return {directory(), table(), discovery_.health()}; }

  void OnRequest(const NodeName& client, v1::ClientRequest request);
  // Why a call of a client is not even looked at.
  Status Serves() const;
  void StartCall(SteadyTime arrived, Caller caller, const v1::ClientCall& call);
  Status StartMap(const NodeName& client, std::uint64_t id, v1::MapCallRequest call);
  Status Serve(const v1::ClientRequest& request, v1::ClientResponse* response);

  Env& env_;
  const Duration default_timeout_;
  Discovery& discovery_;
  Host& host_;
  Calls& calls_;
  Maps& maps_;
  WatchSteps& watch_steps_;
  const Reporter& reporter_;
  Responder& responder_;
  Syncs syncs_;
  bool stopping_ = false;
};

}  // namespace etalon::router
