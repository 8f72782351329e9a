// Network addresses in the form "host:port". An IPv6 host is written in brackets: "[::1]:7100".
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/status.h"

namespace etalon {

struct HostPort {
  std::string host;  // a name or an IP address, without brackets
  std::uint16_t port = 0;
};

// `host` is given without brackets.
std::string JoinHostPort(std::string_view host, std::uint16_t port);

// INVALID_ARGUMENT unless `address` has both a host and a port. Resolves no names.
Result<HostPort> SplitHostPort(std::string_view address);

}  // namespace etalon
