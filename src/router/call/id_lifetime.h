// How long the router may go on sending a write with a request ID.
#pragma once

#include <algorithm>
#include <chrono>

#include "common/time.h"
#include "proto/request_ttl.h"

namespace etalon::router {

// A shard forgets an ID one TTL after it applied the write, and would then apply a retry again.
// The default has no end, for calls without an ID.
struct IdLifetime {
  // The time that an attempt may need to reach its shard.
  static constexpr Duration kMargin = std::chrono::seconds(5);

  static IdLifetime From(SteadyTime arrival, const v1::RequestId& id) {
    const Duration ttl = std::chrono::milliseconds(TtlMillis(id));
    return {arrival + ttl - std::min(kMargin, ttl / 2), arrival + ttl};
  }

  SteadyTime last_retry_in_doubt =
      SteadyTime::max();  // After an attempt that may have been applied.
  SteadyTime end = SteadyTime::max();
};

}  // namespace etalon::router
