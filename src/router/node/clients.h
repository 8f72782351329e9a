// The flow control between the node and the services in front of it.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "env/transport.h"

namespace etalon::router {

// A client is the reply address of a stream or of a gRPC call, which may have ended. No method
// calls back into the node, except for Node::NoteRejection. The defaults describe clients that read
// at once and do not retry.
class Clients {
 public:
  virtual ~Clients() = default;

  // The name of the authenticated caller. Empty if it has none, or has ended.
  virtual std::string User(const NodeName& /*client*/) { return {}; }
  // Whether the client's protocol lets the router return a repeatable call early.
  virtual bool Retries(const NodeName& /*client*/) { return false; }
  // The size of the responses that a stream has not taken yet. Null if it has ended.
  virtual std::optional<std::size_t> UnreadBytes(const NodeName& /*client*/) { return 0; }
  // Called repeatedly while the node holds back reads with results of about this total size.
  virtual void OnReadsHeld(const NodeName& /*client*/, std::size_t /*expected_bytes*/) {}
  // This many of the client's calls are parked now. If one was added, it waits for `shard`.
  virtual void SetParked(const NodeName& /*client*/, std::size_t /*calls*/, std::size_t /*bytes*/,
                         std::string_view /*shard*/) {}
};

}  // namespace etalon::router
