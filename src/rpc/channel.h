// How connections are set up, alike in all programs.
#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/server_builder.h>

#include <chrono>
#include <memory>
#include <string>

#include "rpc/limits.h"
#include "security/credentials.h"
#include "security/identity.h"

namespace etalon::rpc {

// A connection is pinged after this long without input, and closed if the answer times out.
inline constexpr std::chrono::milliseconds kKeepaliveInterval{5000};
inline constexpr std::chrono::milliseconds kKeepaliveTimeout{3000};

// How a channel is secured. The server must have a certificate of the same collection for `server`.
struct Tls {
  security::SharedCredentials credentials;  // Null means plaintext.
  security::Role server = security::Role::kRouter;
};

// A connection of its own (never shared with another channel to the same address). Names are
// resolved again at most every second; a dead peer is noticed by keep-alive within about 8 s; a
// connection attempt takes at most 2 s, and the next one follows within half a second: a storage
// that is back should not stand idle. Proxy variables are ignored.
std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address, const Limits& limits,
                                           const Tls& tls = {});

// The same for unary calls. gRPC sends a call again if it is certain that the server has not seen
// it, which happens when a connection reaches its maximum age. It retries nothing else.
std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address, const Tls& tls = {});

// Before a blocking call: a channel that has failed tries again, and is waited for a moment.
// Connecting goes on only while a thread waits for the channel, and calls on one that has failed
// end without waiting: a process that is back would seem to be away for seconds.
void Reconnect(grpc::Channel& channel);

// The server's side of the same: message sizes, permitted keep-alive, and no sharing of the port
// with another process.
void ConfigureServer(grpc::ServerBuilder& builder, const Limits& limits = {},
                     std::chrono::milliseconds keepalive_timeout = kKeepaliveTimeout);

}  // namespace etalon::rpc
