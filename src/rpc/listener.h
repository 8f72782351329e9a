// Accepts the connections of a port. A port of gRPC's own has one kind of credentials, and
// neither limits nor exposes its connections. This one takes both TLS and plaintext, enforces
// limits before a client has authenticated, and knows which connections are older than a stall.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <thread>

#include "common/log_throttle.h"
#include "common/logger.h"
#include "common/status.h"
#include "env/posix/clock.h"
#include "env/posix/fd.h"
#include "rpc/connection_table.h"
#include "rpc/listen_sockets.h"

namespace etalon::rpc {

// Threads: any. It accepts on a thread of its own.
class Listener {
 public:
  // Takes ownership of a non-blocking socket whose first byte has arrived and is still unread.
  using HandOver = std::function<void(int fd, bool tls)>;

  // The clients of a Unix socket count as one peer, so it is not suitable for a secured port.
  static Result<std::shared_ptr<Listener>> Open(std::unique_ptr<ListenSockets> sockets,
                                                const ConnectionLimits& limits, Logger& log);
  ~Listener() { Stop(); }

  int port() const { return sockets_->port(); }

  void Start(HandOver hand_over);
  // Closes the port and the connections that were not handed over. No hand-over follows. Only one
  // thread may call it.
  void Stop();

  // `grpc_peer` is what ServerContext::peer returns.
  void MarkAuthenticated(std::string_view grpc_peer);
  // See ConnectionTable.
  void AllowTimeToRead(std::string_view grpc_peer, std::size_t bytes);
  // Marks all connections as stale, including those in the listen backlog.
  void MarkAllStale();
  // Closes the peer's connection if it is stale, and returns whether it is. For a client of a Unix
  // socket, it closes all stale connections.
  bool CloseIfStale(std::string_view grpc_peer);

  // How many connections were closed at each limit.
  std::map<std::string, std::uint64_t> Rejected() const;

 private:
  Listener(std::unique_ptr<ListenSockets> sockets, const ConnectionLimits& limits, Logger& log);

  void Run();
  void AcceptOne(int listening_fd);
  void Classify(int fd);
  void Sweep(bool all);
  void CloseLocked(int fd, std::string_view limit);
  void CountLocked(const std::string& host, std::string_view limit);

  const std::unique_ptr<ListenSockets> sockets_;
  const Fd epoll_;
  Logger& log_;
  const PosixClock clock_{};
  HandOver hand_over_;
  std::atomic<bool> stopping_ = false;

  mutable std::mutex mutex_;
  ConnectionTable table_;
  // The listening sockets whose backlog has not been empty since MarkAllStale.
  std::set<int> stale_backlogs_;
  std::map<std::string, std::uint64_t> rejected_;
  LogThrottle throttle_;
  std::thread thread_;
};

}  // namespace etalon::rpc
