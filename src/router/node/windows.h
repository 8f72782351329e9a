// What the calls in flight take of the windows of their clients and of the router.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "env/transport.h"
#include "router/call/read_pacer.h"
#include "router/node/clients.h"

namespace etalon::router {

struct ParkingLimits {
  std::uint64_t client_bytes = std::uint64_t{32} << 20;
  std::uint64_t total_bytes = std::uint64_t{128} << 20;
  // A client that retries has a window of its own, which parked calls would fill. It keeps only
  // this many of them.
  std::size_t share_calls = 512;
  std::uint64_t share_bytes = std::uint64_t{4} << 20;
};

// A call that waits for an unresponsive shard can be parked. It then counts against ParkingLimits
// instead of the windows, which stay free for other shards. `bytes` is the size of a call.
class Windows {
 public:
  struct Account {
    ReadPacer pacer;
    std::string user;        // It is kept here because a call can outlast its client.
    std::uint64_t cost = 0;  // Of the calls that are not parked.
    std::size_t parked_calls = 0;
    std::uint64_t parked_bytes = 0;
  };
  using Accounts = std::map<NodeName, Account>;
  // It stays valid while the client has calls, or its pacer is not empty.
  using Client = Accounts::iterator;

  Windows(std::uint64_t client_bytes, std::uint64_t total_bytes, ParkingLimits parking,
          Clients& clients)
      : client_bytes_(client_bytes),
        total_bytes_(total_bytes),
        parking_(parking),
        clients_(clients) {}

  // Counts a new call. If that exceeds a limit, returns its name; the call must then be removed.
  std::pair<Client, std::string_view> Add(const NodeName& name, std::uint64_t bytes);
  // The call must not be parked.
  void Remove(Client client, std::uint64_t bytes);

  // False if the call does not fit into ParkingLimits.
  bool Park(Client client, std::uint64_t bytes, std::string_view shard);
  void Unpark(Client client, std::uint64_t bytes);
  bool IsOverShare(Client client) const;
  bool AnyParked() const { return parked_cost_ != 0; }

  // Call it regularly. It ages the pacers, reports held reads, and removes idle clients.
  void Sweep();

  Accounts& accounts() { return accounts_; }
  std::uint64_t cost() const { return cost_; }

 private:
  void SetParked(Client client, std::size_t calls, std::uint64_t bytes, std::string_view shard);

  const std::uint64_t client_bytes_;
  const std::uint64_t total_bytes_;
  const ParkingLimits parking_;
  Clients& clients_;
  Accounts accounts_;
  std::uint64_t cost_ = 0;
  std::uint64_t parked_cost_ = 0;
};

}  // namespace etalon::router
