// Tells a space that does not exist from one that this replica has not learned of yet.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "common/status.h"
#include "storage/node/base/replica_parts.h"

namespace etalon::storage {

// Routers learn of a space before storages do, and replicas of different shards at different times:
// to whoever knows more it is no unknown one.
inline Status WithTopology(const Status& status, const CallTicket& ticket,
                           const ReplicaView& replica) {
  if (status.reason() != Reason::kUnknownSpace) return status;
  const std::uint64_t here = replica.State().topology().version();
  if (ticket.topology.version.value() <= here) return status;
  return Unavailable(Reason::kStaleTopology,
                     status.message() + " in topology " + std::to_string(here) +
                         " on this replica, but the caller has topology " +
                         std::to_string(ticket.topology.version.value()) + ". Retry the call",
                     {.number = here});
}

// A replica that has missed a drop would take the caller's space for the dropped one of that name.
inline Status CheckDrops(const CallTicket& ticket, const ReplicaView& replica) {
  if (ticket.topology.required_drops == 0) return OkStatus();
  const v1::Topology& here = replica.State().topology();
  if (std::cmp_less_equal(ticket.topology.required_drops, here.dropped_spaces_size())) {
    return OkStatus();
  }
  return Unavailable(Reason::kStaleTopology,
                     "this replica has not yet learned that a space was dropped. Retry the call",
                     {.number = here.version()});
}

}  // namespace etalon::storage
