// What the client libraries do with request IDs (docs/develop/retries.md), for all simulated
// clients. Workloads decide only whether to try again.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "common/time.h"
#include "env/clock.h"
#include "etalon/v1/router.pb.h"

namespace etalon::sim {

class RetryRules {
 public:
  using Key = std::pair<std::uint64_t, std::uint64_t>;  // The client and sequence of an ID.

  explicit RetryRules(const Clock& clock) : clock_(clock) {}

  // Whether new IDs get an expiry. Those of released clients have none.
  void SetExpiries(bool expiries) { expiries_ = expiries; }

  static std::optional<Key> KeyOf(const v1::ClientRequest& request);
  // Sets the expiry of an attempt that has an ID, and shortens its timeout to what the ID allows.
  // Returns false if it is too late for an attempt.
  bool BeforeAttempt(v1::ClientRequest* request, Duration timeout);
  // Raises an expiry that came from a clock that is behind, and replaces an error that would hide
  // an earlier attempt.
  void AfterAttempt(const Key& key, v1::ClientResponse* response);

 private:
  struct Id {
    SteadyTime end;
    UnixTime expiry;
    int in_doubt = 0;  // The attempts that may have been applied.
  };

  const Clock& clock_;
  bool expiries_ = true;
  std::map<Key, Id> ids_;
};

}  // namespace etalon::sim
