// Tells a space that does not exist from one that this replica has not learned of yet.
#pragma once

#include <cstdint>
#include <string>

#include "common/status.h"
#include "storage/node/base/replica_parts.h"

namespace etalon::storage {

// Routers learn of a space before storages do, and replicas of different shards at different times:
// to whoever knows more it is no unknown one.
inline Status WithTopology(const Status& status, const CallTicket& ticket,
                           const ReplicaView& replica) {
  if (status.reason() != Reason::kUnknownSpace) return status;
  const std::uint64_t here = replica.State().topology().version();
  if (ticket.topology.value() <= here) return status;
  return Unavailable(Reason::kStaleTopology,
                     status.message() + " in topology " + std::to_string(here) +
                         " on this replica, but the caller has topology " +
                         std::to_string(ticket.topology.value()) + ". Retry the call",
                     {.number = here});
}

}  // namespace etalon::storage
