#include "operator/platform/local/ports.h"

#include <fmt/format.h>
#include <netdb.h>
#include <sys/socket.h>

#include <memory>

#include "env/posix/fd.h"

namespace etalon::controller {

bool IsPortFree(std::uint16_t port, const std::string& host) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST;
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &found) != 0) return false;
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> address(found, &::freeaddrinfo);
  const Fd fd(::socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  if (!fd) return false;
  // Connections of a former server that linger do not matter; another server does.
  const int yes = 1;
  ::setsockopt(fd.get(), SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
  return ::bind(fd.get(), address->ai_addr, address->ai_addrlen) == 0;
}

Result<std::uint16_t> ChoosePort(std::uint16_t base, const std::set<std::uint16_t>& taken,
                                 const std::string& host) {
  for (std::uint32_t port = base; port <= 65535; ++port) {
    const auto candidate = static_cast<std::uint16_t>(port);
    if (!taken.contains(candidate) && IsPortFree(candidate, host)) return candidate;
  }
  return ResourceExhausted(
      fmt::format("no free port at or above {}; choose another --base-port", base));
}

}  // namespace etalon::controller
