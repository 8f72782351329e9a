#include "rpc/connection_table.h"

#include <algorithm>

namespace etalon::rpc {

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

void ConnectionTable::MarkAuthenticated(const HostPort& peer) {
  const auto ports = by_peer_.find(peer.host);
  if (ports == by_peer_.end()) return;
  // A closed connection with the same port stays in the table until the next sweep.
  const auto [first, last] = ports->second.equal_range(peer.port);
  for (auto entry = first; entry != last; ++entry) {
    Connection& connection = connections_.at(entry->second);
    connection.authenticated = true;
    unauthenticated_.erase({connection.opened, entry->second});
  }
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
