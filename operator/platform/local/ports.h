#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "common/status.h"

namespace etalon::controller {

inline constexpr char kDefaultHost[] = "127.0.0.1";

// Whether a server could listen on that port of `host` now. False unless `host` is an IPv4 or IPv6
// address of this machine.
bool IsPortFree(std::uint16_t port, const std::string& host = kDefaultHost);

// The first free port from `base` on that is not among `taken`. RESOURCE_EXHAUSTED when there is
// none.
Result<std::uint16_t> ChoosePort(std::uint16_t base, const std::set<std::uint16_t>& taken,
                                 const std::string& host = kDefaultHost);

}  // namespace etalon::controller
