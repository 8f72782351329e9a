// A client of servers that speak the Redis protocol.
#pragma once

#include <array>

#include "bench/load/driver.h"
#include "bench/peers/resp.h"

namespace etalon::bench {

// The port on 127.0.0.1 that serves each slot.
using SlotPorts = std::array<int, kRedisSlots>;

// Makes the driver send its calls to these servers and follow their redirections.
void AimAtResp(const SlotPorts& ports, DriverOptions* driver);

}  // namespace etalon::bench
