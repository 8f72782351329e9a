// Accepts the TCP connections of a port. A port of gRPC's own has one kind of credentials, and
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
#include <string>
#include <string_view>
#include <thread>

#include "common/logger.h"
#include "common/status.h"
#include "env/posix/clock.h"
#include "env/posix/fd.h"
#include "rpc/connection_table.h"
#include "rpc/log_throttle.h"

namespace etalon::rpc {

// Threads: any. It accepts on a thread of its own.
class Listener {
 public:
  // Takes ownership of a non-blocking socket whose first byte has arrived and is still unread.
  using HandOver = std::function<void(int fd, bool tls)>;

  // UNAVAILABLE if the address cannot be bound.
  static Result<std::shared_ptr<Listener>> Open(const std::string& address,
                                                const ConnectionLimits& limits, Logger& log);
  ~Listener() { Stop(); }

  int port() const { return port_; }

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
  // Closes the peer's connection if it is stale, and returns whether it is.
  bool CloseIfStale(std::string_view grpc_peer);

  // How many connections were closed at each limit.
  std::map<std::string, std::uint64_t> Rejected() const;

 private:
  Listener(Fd socket, int port, const ConnectionLimits& limits, Logger& log);

  void Run();
  void AcceptOne();
  void Classify(int fd);
  void Sweep(bool all);
  void CloseLocked(int fd, std::string_view limit);
  void CountLocked(const std::string& host, std::string_view limit);

  Fd socket_;
  const Fd epoll_;
  const int port_;
  Logger& log_;
  const PosixClock clock_{};
  HandOver hand_over_;
  std::atomic<bool> stopping_ = false;

  mutable std::mutex mutex_;
  ConnectionTable table_;
  bool backlog_stale_ = false;  // The listen backlog has not been empty since MarkAllStale.
  std::map<std::string, std::uint64_t> rejected_;
  LogThrottle throttle_;
  std::thread thread_;
};

}  // namespace etalon::rpc
