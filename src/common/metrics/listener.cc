#include "common/metrics/listener.h"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <string>
#include <system_error>

namespace etalon::metrics {
namespace {

Status SocketError(int error) {
  return Unavailable(Reason::kNone, std::generic_category().message(error));
}

// NOT_FOUND if `address` has no host of that family.
Result<Listener> OpenInFamily(const HostPort& address, int family) {
  addrinfo hints{};
  hints.ai_family = family;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const std::string port = std::to_string(address.port);
  if (const int error = ::getaddrinfo(address.host.c_str(), port.c_str(), &hints, &found))
    return NotFound(::gai_strerror(error));
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> resolved(found, &::freeaddrinfo);

  const int fd = ::socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return SocketError(errno);
  const int on = 1, off = 0;
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (family == AF_INET6) ::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  // The port is at the same offset in both families.
  sockaddr_in6 bound{};
  socklen_t size = sizeof bound;
  if (::bind(fd, found->ai_addr, found->ai_addrlen) != 0 || ::listen(fd, SOMAXCONN) != 0 ||
      ::getsockname(fd, reinterpret_cast<sockaddr*>(&bound), &size) != 0) {
    const int error = errno;
    ::close(fd);
    return SocketError(error);
  }
  return Listener{fd, ntohs(bound.sin6_port)};
}

}  // namespace

Result<Listener> OpenListener(const HostPort& address) {
  if (address.host == "0.0.0.0" || address.host == "::") {
    Result<Listener> both = OpenInFamily({"::", address.port}, AF_INET6);
    if (both.ok()) return both;
    return OpenInFamily({"0.0.0.0", address.port}, AF_INET);
  }
  Result<Listener> listener = OpenInFamily(address, AF_INET);
  if (listener.status().code() == Code::kNotFound) listener = OpenInFamily(address, AF_INET6);
  if (!listener.ok()) return Unavailable(Reason::kNone, listener.status().message());
  return listener;
}

}  // namespace etalon::metrics
