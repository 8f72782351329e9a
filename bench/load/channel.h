// One connection to whoever takes calls: a router of ours, or a peer that does the same work.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "common/status.h"
#include "common/time.h"
#include "common/unique_function.h"
#include "etalon/v1/router.pb.h"
#include "security/credentials.h"

namespace etalon::bench {

class Channel {
 public:
  using Done = UniqueFunction<void(const Status& status, std::string result)>;

  virtual ~Channel() = default;
  // Any number may be in flight. Not OK: refused, `done` will not run. It runs on a thread of the
  // channel, may call again from there, and must not block.
  virtual Status Call(v1::ClientCall call, Duration timeout, Done done) = 0;
  // Fails what is in flight and waits for the last `done`; false when `limit` passed first.
  virtual bool Stop(Duration limit) = 0;
  // How often the channel itself has sent a call again.
  virtual std::uint64_t retries() const { return 0; }
};

// All calls go over one stream. Null `credentials` mean plaintext.
std::unique_ptr<Channel> ConnectRouter(const std::string& address, std::uint64_t seed,
                                       const security::SharedCredentials& credentials);
// Each is a unary call, all over one connection.
std::unique_ptr<Channel> ConnectUnary(const std::string& address,
                                      const security::SharedCredentials& credentials);

// A call translated to a unary method of another gRPC service.
struct ForeignRequest {
  std::string method;
  std::string bytes;
};
using Translate = Result<ForeignRequest> (*)(const v1::ClientCall& call);
// As above, to another service. The result of a call is the serialized response.
std::unique_ptr<Channel> ConnectUnary(const std::string& address, Translate translate);

// Blocks until the call ends. Not for use within a `Done`.
Result<std::string> CallAndWait(Channel& channel, v1::ClientCall call, Duration timeout);

}  // namespace etalon::bench
