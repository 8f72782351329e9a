#include "rpc/listener.h"

#include <absl/strings/str_replace.h>
#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <utility>
#include <vector>

#include "common/address.h"

namespace etalon::rpc {
namespace {

constexpr std::chrono::milliseconds kSweepInterval{100};
// Connections without a byte limit are checked less often.
constexpr int kSweepsPerFullSweep = 5;
// A TLS connection starts with a handshake record, and an HTTP/2 connection with "PRI".
constexpr unsigned char kTlsHandshakeRecord = 0x16;

// An IPv4 client of a dual-stack socket is named by its IPv4 address, as gRPC names it.
HostPort PeerOf(const sockaddr_in6& address) {
  if (address.sin6_family == AF_UNIX) return {kUnixPeer, 0};
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (address.sin6_family == AF_INET) {
    const auto* v4 = reinterpret_cast<const sockaddr_in*>(&address);
    ::inet_ntop(AF_INET, &v4->sin_addr, text.data(), text.size());
  } else if (IN6_IS_ADDR_V4MAPPED(&address.sin6_addr)) {
    ::inet_ntop(AF_INET, &address.sin6_addr.s6_addr[12], text.data(), text.size());
  } else {
    ::inet_ntop(AF_INET6, &address.sin6_addr, text.data(), text.size());
  }
  return {text.data(), ntohs(address.sin6_port)};
}

// From "ipv4:10.0.0.1:4000" or "ipv6:%5Bfe80::1%252%5D:4000". The zone of an address is dropped.
Result<HostPort> ParseGrpcPeer(std::string_view peer) {
  if (peer.starts_with("unix")) return HostPort{kUnixPeer, 0};
  const std::string address(peer.substr(peer.find(':') + 1));
  ETALON_ASSIGN_OR_RETURN(
      HostPort parsed, SplitHostPort(absl::StrReplaceAll(address, {{"%5B", "["}, {"%5D", "]"}})));
  parsed.host = parsed.host.substr(0, parsed.host.find('%'));
  return parsed;
}

// Returns 0 if `fd` is not an open socket.
std::uint64_t SocketInode(int fd) {
  struct stat status {};
  return ::fstat(fd, &status) == 0 && S_ISSOCK(status.st_mode) ? status.st_ino : 0;
}

std::uint64_t BytesReceived(int fd) {
  tcp_info info{};
  socklen_t size = sizeof info;
  return ::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 ? info.tcpi_bytes_received : 0;
}

bool WatchReadable(int epoll, int fd) {
  epoll_event event{.events = EPOLLIN, .data = {.fd = fd}};
  return ::epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event) == 0;
}

bool HasBacklog(int listening_fd) {
  pollfd port{.fd = listening_fd, .events = POLLIN, .revents = 0};
  return ::poll(&port, 1, 0) != 0;
}

// gRPC can close the descriptor at any moment, and the number can then name something else. A
// duplicate stays the same between the check and the shutdown. Returns false if it was closed.
bool ShutDownSocket(int fd, std::uint64_t inode) {
  if (SocketInode(fd) != inode) return false;
  const Fd duplicate(::fcntl(fd, F_DUPFD_CLOEXEC, 0));
  if (SocketInode(duplicate.get()) != inode) return false;
  ::shutdown(duplicate.get(), SHUT_RDWR);
  return true;
}

}  // namespace

Listener::Listener(std::unique_ptr<ListenSockets> sockets, const ConnectionLimits& limits,
                   Logger& log)
    : sockets_(std::move(sockets)),
      epoll_(::epoll_create1(EPOLL_CLOEXEC)),
      log_(log),
      table_(limits),
      rejected_{{kTotalLimit, 0}, {kPeerLimit, 0}, {kHandshakeTimeout, 0}, {kByteLimit, 0}} {}

Result<std::shared_ptr<Listener>> Listener::Open(std::unique_ptr<ListenSockets> sockets,
                                                 const ConnectionLimits& limits, Logger& log) {
  std::shared_ptr<Listener> listener(new Listener(std::move(sockets), limits, log));
  for (const Fd& socket : listener->sockets_->descriptors()) {
    if (!WatchReadable(listener->epoll_.get(), socket.get())) {
      return Unavailable(Reason::kNone, "cannot accept connections: epoll is unavailable");
    }
  }
  return listener;
}

void Listener::Start(HandOver hand_over) {
  hand_over_ = std::move(hand_over);
  thread_ = std::thread(&Listener::Run, this);
}

void Listener::Stop() {
  if (stopping_.exchange(true)) return;
  // This also wakes the thread.
  for (const Fd& socket : sockets_->descriptors()) ::shutdown(socket.get(), SHUT_RDWR);
  if (thread_.joinable()) thread_.join();
  hand_over_ = nullptr;
  const std::scoped_lock lock(mutex_);
  sockets_->Close();
  for (const auto& [fd, connection] : table_.connections()) {
    if (!connection.handed_over) ::close(fd);
  }
}

void Listener::MarkAuthenticated(std::string_view grpc_peer) {
  const Result<HostPort> peer = ParseGrpcPeer(grpc_peer);
  if (!peer.ok()) return;
  const std::scoped_lock lock(mutex_);
  table_.MarkAuthenticated(*peer);
}

void Listener::AllowTimeToRead(std::string_view grpc_peer, std::size_t bytes) {
  const Result<HostPort> peer = ParseGrpcPeer(grpc_peer);
  if (!peer.ok()) return;
  const std::scoped_lock lock(mutex_);
  table_.AllowTimeToRead(*peer, bytes, clock_.Now());
}

void Listener::MarkAllStale() {
  const std::scoped_lock lock(mutex_);
  table_.MarkAllStale(clock_.Now());
  stale_backlogs_.clear();
  for (const Fd& socket : sockets_->descriptors()) {
    if (HasBacklog(socket.get())) stale_backlogs_.insert(socket.get());
  }
}

bool Listener::CloseIfStale(std::string_view grpc_peer) {
  const Result<HostPort> peer = ParseGrpcPeer(grpc_peer);
  if (!peer.ok()) return true;
  const std::scoped_lock lock(mutex_);
  const SteadyTime now = clock_.Now();
  if (!table_.IsStale(*peer, now)) return false;
  for (const int fd : table_.DescriptorsOf(*peer)) {
    const ConnectionTable::Connection& connection = table_.connections().at(fd);
    if (now < connection.stale_until) ShutDownSocket(fd, connection.inode);
  }
  return true;
}

std::map<std::string, std::uint64_t> Listener::Rejected() const {
  const std::scoped_lock lock(mutex_);
  return rejected_;
}

void Listener::Run() {
  SteadyTime next_sweep = clock_.Now();
  for (int sweeps = 0; !stopping_;) {
    // Events are taken one at a time, because handling one can close the socket of another.
    epoll_event event{};
    if (::epoll_wait(epoll_.get(), &event, 1, static_cast<int>(kSweepInterval.count())) == 1) {
      const int fd = event.data.fd;
      if (std::ranges::count(sockets_->descriptors(), fd, &Fd::get) != 0) {
        AcceptOne(fd);
      } else {
        Classify(fd);
      }
    }
    if (clock_.Now() < next_sweep) continue;
    sweeps = (sweeps + 1) % kSweepsPerFullSweep;
    Sweep(/*all=*/sweeps == 0);
    next_sweep = clock_.Now() + kSweepInterval;
  }
}

void Listener::AcceptOne(int listening_fd) {
  sockaddr_in6 address{};
  socklen_t size = sizeof address;
  // MarkAllStale must find each connection either in the backlog or in the table.
  std::unique_lock lock(mutex_);
  Fd fd(::accept4(listening_fd, reinterpret_cast<sockaddr*>(&address), &size,
                  SOCK_NONBLOCK | SOCK_CLOEXEC));
  if (!fd) {
    // The port stays readable while descriptors are exhausted.
    const bool exhausted = errno == EMFILE || errno == ENFILE;
    lock.unlock();
    if (exhausted) std::this_thread::sleep_for(kSweepInterval);
    return;
  }
  HostPort peer = PeerOf(address);
  const bool stale = stale_backlogs_.contains(listening_fd);
  if (stale && !HasBacklog(listening_fd)) stale_backlogs_.erase(listening_fd);
  table_.RemoveClosed(fd.get(), clock_.Now());  // gRPC has closed the socket that had this number.
  const ConnectionTable::Admission admission = table_.Admit(peer.host);
  if (!admission.rejected.empty()) return CountLocked(peer.host, admission.rejected);
  if (admission.evicted) CloseLocked(*admission.evicted, kTotalLimit);
  const int on = 1;
  ::setsockopt(fd.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (!WatchReadable(epoll_.get(), fd.get())) return;
  const std::uint64_t inode = SocketInode(fd.get());
  const int accepted = fd.Release();
  table_.Add(accepted, {std::move(peer), inode, clock_.Now()});
  if (stale) table_.MarkStale(accepted, clock_.Now());
}

void Listener::Classify(int fd) {
  unsigned char first = 0;
  const ssize_t peeked = ::recv(fd, &first, 1, MSG_PEEK);
  if (peeked < 0 && (errno == EAGAIN || errno == EINTR)) return;
  ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, fd, nullptr);
  {
    const std::scoped_lock lock(mutex_);
    if (peeked <= 0) {
      table_.Remove(fd);
      ::close(fd);
      return;
    }
    table_.MarkHandedOver(fd);
  }
  hand_over_(fd, first == kTlsHandshakeRecord);
}

void Listener::Sweep(bool all) {
  // The event loop takes the mutex for every call, so it is not held across the system calls.
  std::vector<std::pair<int, std::uint64_t>> sockets;
  {
    const std::scoped_lock lock(mutex_);
    for (const auto& [fd, connection] : table_.connections()) {
      if (all || table_.LimitsBytesOf(connection)) sockets.emplace_back(fd, connection.inode);
    }
  }
  for (const auto& [fd, inode] : sockets) {
    const std::uint64_t bytes = BytesReceived(fd);
    const bool open = SocketInode(fd) == inode;
    const std::scoped_lock lock(mutex_);
    if (!open) {
      table_.RemoveClosed(fd, clock_.Now());
    } else if (const std::string_view limit = table_.Check(fd, bytes, clock_.Now());
               !limit.empty()) {
      CloseLocked(fd, limit);
    } else if (table_.IsSilent(fd, bytes, clock_.Now())) {
      ShutDownSocket(fd, inode);
    }
  }
}

void Listener::CloseLocked(int fd, std::string_view limit) {
  const ConnectionTable::Connection connection = table_.connections().at(fd);
  table_.Remove(fd);
  if (!connection.handed_over) {
    ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, fd, nullptr);
    ::close(fd);
    return CountLocked(connection.peer.host, limit);
  }
  if (ShutDownSocket(fd, connection.inode)) CountLocked(connection.peer.host, limit);
}

void Listener::CountLocked(const std::string& host, std::string_view limit) {
  ++rejected_[std::string(limit)];
  if (throttle_.Allow(clock_.Now())) {
    log_.Warning("connection_rejected", {{"peer", host}, {"port", port()}, {"reason", limit}});
  }
}

}  // namespace etalon::rpc
