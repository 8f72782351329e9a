#pragma once

#include <cstdint>

#include "common/address.h"
#include "common/status.h"

namespace etalon::metrics {

struct Listener {
  int fd = -1;             // the caller closes it
  std::uint16_t port = 0;  // as assigned, if port 0 was requested
};

// Opens a listening TCP socket. As for gRPC, the hosts "0.0.0.0" and "::" both mean all addresses
// of all families that the machine has. UNAVAILABLE with the system's error message on failure.
Result<Listener> OpenListener(const HostPort& address);

}  // namespace etalon::metrics
