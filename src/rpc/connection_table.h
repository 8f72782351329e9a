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
#include <vector>

#include "common/address.h"
#include "common/time.h"

namespace etalon::rpc {

// The limits of a port. The defaults are those of a secured one.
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
  // A connection that delivers nothing for this long has not answered a keep-alive ping. Zero
  // leaves the check to gRPC.
  std::chrono::milliseconds silence{0};
};

inline constexpr char kTotalLimit[] = "total_limit";
inline constexpr char kPeerLimit[] = "peer_limit";
inline constexpr char kHandshakeTimeout[] = "handshake_timeout";
inline constexpr char kByteLimit[] = "byte_limit";

// The host of every client of a Unix socket. They have no addresses, so gRPC cannot tell which of
// their connections a call came from.
inline constexpr char kUnixPeer[] = "unix";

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
    std::uint64_t bytes_received = 0;  // At the last call of IsSilent.
    SteadyTime checked = {};           // The time of that call.
    Duration silent_for = {};
    SteadyTime reading_until = {};  // A slow peer may need until then to read what was sent.
    SteadyTime stale_until = {};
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
  // The same for a connection that gRPC has closed, and whose calls may still be queued.
  void RemoveClosed(int fd, SteadyTime now);

  void MarkHandedOver(int fd) { connections_.at(fd).handed_over = true; }
  // Does nothing if `peer` is unknown.
  void MarkAuthenticated(const HostPort& peer);

  bool LimitsBytesOf(const Connection& connection) const {
    return !connection.authenticated && limits_.unauthenticated_bytes != UINT64_MAX;
  }
  // The limit that an unauthenticated connection has exceeded, or empty.
  std::string_view Check(int fd, std::uint64_t bytes_received, SteadyTime now);

  // Whether the connection has exceeded ConnectionLimits::silence. Call it about twice a second.
  bool IsSilent(int fd, std::uint64_t bytes_received, SteadyTime now);
  // A ping waits behind the responses before it, so the time that a slow link needs for `bytes`
  // does not count as silence.
  void AllowTimeToRead(const HostPort& peer, std::size_t bytes, SteadyTime now);

  // The connection may hold calls from before or during a stall. It stays stale until it must
  // have either delivered them or been closed as silent.
  void MarkStale(int fd, SteadyTime now);
  void MarkAllStale(SteadyTime now);
  // An unknown connection is stale too: it has closed, and its age is unknown. kUnixPeer is stale
  // while any of its connections is, and until the calls of the closed ones have drained.
  bool IsStale(const HostPort& peer, SteadyTime now) const;

  // A closed connection with the same port stays in the table until the next sweep.
  std::vector<int> DescriptorsOf(const HostPort& peer) const;

  const std::map<int, Connection>& connections() const { return connections_; }

 private:
  const ConnectionLimits limits_;
  std::map<int, Connection> connections_;
  std::map<std::string, std::multimap<std::uint16_t, int>> by_peer_;  // Host, port, descriptor.
  std::set<std::pair<SteadyTime, int>> unauthenticated_;
  SteadyTime draining_until_ = {};
};

}  // namespace etalon::rpc
