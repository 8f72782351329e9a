// The address syntax of a plaintext port, which is that of grpc::ServerBuilder::AddListeningPort.
#pragma once

#include <string>
#include <string_view>

#include "common/status.h"

namespace etalon::rpc {

struct ListenAddress {
  enum class Kind { kTcp, kUnix, kUnixAbstract };

  Kind kind = Kind::kTcp;
  std::string name;  // A host, a path or an abstract name.
  std::string port;  // A number or a service name. Empty for a Unix socket.

  bool operator==(const ListenAddress&) const = default;
};

// Accepts "HOST[:PORT]", "unix:PATH" and "unix-abstract:NAME", with percent-encoding and an
// optional prefix "dns:///". The default port is 443. Returns INVALID_ARGUMENT for anything else.
Result<ListenAddress> ParseListenAddress(std::string_view text);

}  // namespace etalon::rpc
