// Decides whether a call may go on waiting for an unresponsive shard (docs/internals/router.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/time.h"
#include "router/call/flow.h"
#include "router/node/clients.h"
#include "router/node/outages.h"
#include "router/node/windows.h"

namespace etalon::router {

class BlockedCalls {
 public:
  struct Call {
    Windows::Client client;
    Flow flow;
    std::string_view shard_name;  // Needed until the call is parked.
    std::uint64_t bytes = 0;
    bool safe = false;  // It may be sent again.
  };
  // What the owner keeps for each call.
  struct State {
    std::optional<SteadyTime> since;
    bool parked = false;
  };

  // The references must outlive the instance.
  BlockedCalls(Outages& outages, Windows& windows, Clients& clients)
      : outages_(outages), windows_(windows), clients_(clients) {}

  // Parks a blocked call if possible. False if it must be returned to its client.
  bool Keep(SteadyTime now, const Call& call, State* state);

 private:
  Outages& outages_;
  Windows& windows_;
  Clients& clients_;
};

}  // namespace etalon::router
