#include "rpc/listen_sockets.h"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <system_error>
#include <utility>

#include "common/metrics/listener.h"

namespace etalon::rpc {
namespace {

Status BindError(int error) {
  return Unavailable(Reason::kNone, std::generic_category().message(error));
}

// Returns 0 if `path` is not a socket file.
std::uint64_t SocketFileInode(const std::string& path) {
  struct stat status {};
  return ::stat(path.c_str(), &status) == 0 && S_ISSOCK(status.st_mode) ? status.st_ino : 0;
}

std::string NumericHost(const addrinfo& address) {
  std::array<char, NI_MAXHOST> text{};
  ::getnameinfo(address.ai_addr, address.ai_addrlen, text.data(), text.size(), nullptr, 0,
                NI_NUMERICHOST);
  const std::string host = text.data();
  return host == "::ffff:0.0.0.0" ? "::" : host;
}

}  // namespace

Result<std::unique_ptr<ListenSockets>> ListenSockets::Bind(const ListenAddress& address) {
  if (address.kind != ListenAddress::Kind::kTcp) return BindUnix(address);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE;  // With it, glibc resolves "*" to the wildcard addresses.
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(address.name.c_str(), address.port.c_str(), &hints, &found)) {
    return Unavailable(Reason::kNone, ::gai_strerror(error));
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> resolved(found, &::freeaddrinfo);
  // The port is at the same offset in both families.
  const std::uint16_t port = ntohs(reinterpret_cast<const sockaddr_in*>(found->ai_addr)->sin_port);
  std::vector<std::string> hosts;
  for (; found != nullptr; found = found->ai_next) hosts.push_back(NumericHost(*found));
  return BindHosts(hosts, port);
}

Result<std::unique_ptr<ListenSockets>> ListenSockets::BindHosts(
    const std::vector<std::string>& hosts, std::uint16_t port) {
  std::unique_ptr<ListenSockets> sockets(new ListenSockets);
  Status error = BindError(EADDRNOTAVAIL);
  for (const std::string& host : hosts) {
    const Result<metrics::Listener> bound = metrics::OpenListener({host, port});
    if (!bound.ok()) {
      error = bound.status();
      continue;
    }
    sockets->descriptors_.emplace_back(bound->fd);
    port = bound->port;
  }
  if (sockets->descriptors_.empty()) return error;
  sockets->port_ = port;
  return sockets;
}

Result<std::unique_ptr<ListenSockets>> ListenSockets::BindUnix(const ListenAddress& address) {
  const bool abstract = address.kind == ListenAddress::Kind::kUnixAbstract;
  sockaddr_un local{};
  local.sun_family = AF_UNIX;
  // A zero byte follows a path, and precedes an abstract name.
  const std::size_t length = address.name.size() + 1;
  if (length > sizeof local.sun_path) return BindError(ENAMETOOLONG);
  address.name.copy(&local.sun_path[abstract ? 1 : 0], address.name.size());
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + length);

  // A process that was killed leaves its socket file behind.
  if (!abstract && SocketFileInode(address.name) != 0) ::unlink(address.name.c_str());
  Fd fd(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fd || ::bind(fd.get(), reinterpret_cast<const sockaddr*>(&local), size) != 0 ||
      ::listen(fd.get(), SOMAXCONN) != 0) {
    return BindError(errno);
  }
  std::unique_ptr<ListenSockets> sockets(new ListenSockets);
  sockets->descriptors_.push_back(std::move(fd));
  if (!abstract) {
    sockets->path_ = address.name;
    sockets->inode_ = SocketFileInode(address.name);
  }
  return sockets;
}

void ListenSockets::Close() {
  // The open socket keeps its inode number from being reused, so the file goes first.
  if (inode_ != 0 && SocketFileInode(path_) == inode_) ::unlink(path_.c_str());
  inode_ = 0;
  descriptors_.clear();
}

}  // namespace etalon::rpc
