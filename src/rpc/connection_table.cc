#include "rpc/connection_table.h"

#include <algorithm>

namespace etalon::rpc {
namespace {

constexpr Duration kSlowLinkTimePerByte = std::chrono::microseconds(10);  // 0.8 Mbit/s
// This covers the 12 MB that the socket buffers of both ends can hold.
constexpr Duration kMaxTimeToRead = std::chrono::minutes(2);
// A longer gap between two checks is this process's fault and not the peer's.
constexpr Duration kMaxSilencePerCheck = std::chrono::seconds(1);
// The event loop gets this long to reject the queued calls of a closed Unix connection.
constexpr Duration kUnixDrainTime = std::chrono::seconds(2);

}  // namespace

ConnectionTable::Admission ConnectionTable::Admit(const std::string& host) const {
  const auto peer = by_peer_.find(host);
  if (peer != by_peer_.end() && peer->second.size() >= limits_.per_peer) return {kPeerLimit, {}};
  if (connections_.size() < limits_.total) return {};
  if (unauthenticated_.empty()) return {kTotalLimit, {}};
  return {{}, unauthenticated_.begin()->second};
}

void ConnectionTable::Add(int fd, Connection connection) {
  Remove(fd);
  by_peer_[connection.peer.host].emplace(connection.peer.port, fd);
  unauthenticated_.emplace(connection.opened, fd);
  connections_.emplace(fd, std::move(connection));
}

void ConnectionTable::Remove(int fd) {
  const auto found = connections_.find(fd);
  if (found == connections_.end()) return;
  const Connection& connection = found->second;
  unauthenticated_.erase({connection.opened, fd});
  auto& ports = by_peer_.at(connection.peer.host);
  const auto [first, last] = ports.equal_range(connection.peer.port);
  ports.erase(std::find_if(first, last, [fd](const auto& entry) { return entry.second == fd; }));
  if (ports.empty()) by_peer_.erase(connection.peer.host);
  connections_.erase(found);
}

void ConnectionTable::RemoveClosed(int fd, SteadyTime now) {
  const auto found = connections_.find(fd);
  if (found != connections_.end() && now < found->second.stale_until) {
    draining_until_ = now + kUnixDrainTime;
  }
  Remove(fd);
}

std::vector<int> ConnectionTable::DescriptorsOf(const HostPort& peer) const {
  std::vector<int> descriptors;
  if (const auto ports = by_peer_.find(peer.host); ports != by_peer_.end()) {
    const auto [first, last] = ports->second.equal_range(peer.port);
    for (auto entry = first; entry != last; ++entry) descriptors.push_back(entry->second);
  }
  return descriptors;
}

void ConnectionTable::MarkAuthenticated(const HostPort& peer) {
  for (const int fd : DescriptorsOf(peer)) {
    Connection& connection = connections_.at(fd);
    connection.authenticated = true;
    unauthenticated_.erase({connection.opened, fd});
  }
}

bool ConnectionTable::IsSilent(int fd, std::uint64_t bytes_received, SteadyTime now) {
  // Some sandboxes always report zero bytes.
  if (limits_.silence == Duration::zero() || bytes_received == 0) return false;
  Connection& connection = connections_.at(fd);
  const Duration elapsed = now - std::exchange(connection.checked, now);
  if (std::exchange(connection.bytes_received, bytes_received) != bytes_received ||
      now < connection.reading_until) {
    connection.silent_for = Duration::zero();
  } else {
    connection.silent_for += std::min(elapsed, kMaxSilencePerCheck);
  }
  return connection.silent_for >= limits_.silence;
}

void ConnectionTable::AllowTimeToRead(const HostPort& peer, std::size_t bytes, SteadyTime now) {
  const Duration time = kSlowLinkTimePerByte * static_cast<std::int64_t>(bytes);
  for (const int fd : DescriptorsOf(peer)) {
    SteadyTime& until = connections_.at(fd).reading_until;
    until = std::min(std::max(until, now) + time, now + kMaxTimeToRead);
  }
}

void ConnectionTable::MarkStale(int fd, SteadyTime now) {
  Connection& connection = connections_.at(fd);
  connection.stale_until = std::max(now, connection.reading_until) + 2 * limits_.silence;
  connection.silent_for = Duration::zero();
}

void ConnectionTable::MarkAllStale(SteadyTime now) {
  for (const auto& [fd, connection] : connections_) MarkStale(fd, now);
  // A connection that was removed before this call may have left calls too.
  draining_until_ = now + kUnixDrainTime;
}

bool ConnectionTable::IsStale(const HostPort& peer, SteadyTime now) const {
  if (peer.host == kUnixPeer && now < draining_until_) return true;
  const std::vector<int> descriptors = DescriptorsOf(peer);
  return descriptors.empty() || std::ranges::any_of(descriptors, [&](int fd) {
           return now < connections_.at(fd).stale_until;
         });
}

std::string_view ConnectionTable::Check(int fd, std::uint64_t bytes_received, SteadyTime now) {
  Connection& connection = connections_.at(fd);
  if (connection.authenticated) return {};
  if (!connection.handed_over && now - connection.opened >= limits_.handshake) {
    return kHandshakeTimeout;
  }
  if (bytes_received <= limits_.unauthenticated_bytes) return {};
  const SteadyTime since = connection.over_bytes_since.value_or(now);
  connection.over_bytes_since = since;
  return now - since >= limits_.byte_grace ? kByteLimit : std::string_view();
}

}  // namespace etalon::rpc
