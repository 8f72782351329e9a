// Measures Etalon as applications use it: through the C++ client and the typed API.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "bench/load/channel.h"
#include "common/status.h"

namespace etalon::bench {

// One client of one router. It takes the calls of a Workload except scans, gives them generated
// request IDs with their own TTLs, and retries until the deadline. Results are discarded.
std::unique_ptr<Channel> ConnectClient(const std::string& address,
                                       const std::optional<std::string>& secret_directory);

// True if the router responds that it does not implement the typed API.
bool LacksTypedApi(const std::string& address);

// Scans a space and adds up its values. DATA_LOSS if one is not a decimal number.
Result<std::uint64_t> SumOfValues(const std::vector<std::string>& routers,
                                  const std::string& space);

}  // namespace etalon::bench
