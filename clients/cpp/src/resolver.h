// Turns the addresses that the user gave into IP addresses, and keeps them current. gRPC's own
// resolver does not tell how many routers a name has, which the client needs to open one stream to
// each.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "etalon/result.h"

namespace etalon::client::internal {

struct HostPort {
  std::string host;  // An IPv6 address has no brackets.
  std::string port;

  std::string ToString() const;
};

// Accepts "host:port" and "[ipv6]:port", also after "dns:///".
Result<HostPort> ParseAddress(const std::string& address);

// Returns the IP addresses of a host name. It may block.
using Lookup = std::function<Result<std::vector<std::string>>(const std::string& host)>;
Result<std::vector<std::string>> SystemLookup(const std::string& host);

struct Resolution {
  struct Entry {
    std::string target;     // For gRPC, such as "ipv4:10.0.0.1:3301".
    std::string authority;  // The address that the user gave. TLS checks it.
    HostPort ip;
  };
  std::vector<Entry> entries;
  std::string failure;  // Why a name has no address. Empty if all have one.
};

// Thread-safe.
class Resolver {
 public:
  using Listener = std::function<void(const Resolution&)>;

  // If all hosts are IP addresses, `listener` runs once, in the constructor. Otherwise it runs on
  // another thread after each round of lookups. A name keeps its addresses while lookups fail.
  Resolver(std::vector<HostPort> addresses, Lookup lookup, Listener listener);
  // Does not wait for a lookup in progress. The listener does not run afterwards.
  ~Resolver();

  // Requests an early lookup, because a router has gone away.
  void Refresh();

 private:
  struct State;
  const std::shared_ptr<State> state_;
};

}  // namespace etalon::client::internal
