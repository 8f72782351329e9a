// The open connections of one port, and which of them exceed a limit. It does no I/O.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "common/address.h"
#include "common/time.h"

namespace etalon::rpc {

// The limits of a port while security is on.
struct ConnectionLimits {
  std::size_t total = 8192;
  std::size_t per_peer = 512;  // From one IP address.
  int streams = 1024;          // Concurrent calls and streams of one connection.
  int header_bytes = 8 << 10;
  // For the first byte, and again for the TLS and HTTP/2 handshakes.
  std::chrono::milliseconds handshake{10'000};
  // A connection that has sent more than this must make an authenticated call within the grace
  // period, which a busy event loop needs to reach the call that the bytes belong to.
  std::uint64_t unauthenticated_bytes = 1u << 20;
  std::chrono::milliseconds byte_grace{500};
};

inline constexpr char kTotalLimit[] = "total_limit";
inline constexpr char kPeerLimit[] = "peer_limit";
inline constexpr char kHandshakeTimeout[] = "handshake_timeout";
inline constexpr char kByteLimit[] = "byte_limit";

// Not thread-safe.
class ConnectionTable {
 public:
  struct Connection {
    HostPort peer;
    std::uint64_t inode = 0;  // Tells the socket from a later one with the same descriptor.
    SteadyTime opened = {};
    bool handed_over = false;  // gRPC owns the descriptor, and may have closed it.
    bool authenticated = false;
    std::optional<SteadyTime> over_bytes_since = std::nullopt;
  };

  struct Admission {
    std::string_view rejected;   // The limit that rejects the new connection, or empty.
    std::optional<int> evicted;  // The connection that must be closed and removed to make room.
  };

  explicit ConnectionTable(const ConnectionLimits& limits) : limits_(limits) {}

  // When the table is full, the oldest connection that has not authenticated is evicted, so that
  // anonymous clients cannot lock out users.
  Admission Admit(const std::string& host) const;
  void Add(int fd, Connection connection);
  void Remove(int fd);  // Does nothing if `fd` is unknown.

  void MarkHandedOver(int fd) { connections_.at(fd).handed_over = true; }
  // Does nothing if `peer` is unknown.
  void MarkAuthenticated(const HostPort& peer);

  // The limit that an unauthenticated connection has exceeded, or empty.
  std::string_view Check(int fd, std::uint64_t bytes_received, SteadyTime now);

  const std::map<int, Connection>& connections() const { return connections_; }

 private:
  const ConnectionLimits limits_;
  std::map<int, Connection> connections_;
  std::map<std::string, std::multimap<std::uint16_t, int>> by_peer_;  // Host, port, descriptor.
  std::set<std::pair<SteadyTime, int>> unauthenticated_;
};

}  // namespace etalon::rpc
