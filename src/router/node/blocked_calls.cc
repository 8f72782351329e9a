#include "router/node/blocked_calls.h"

#include <chrono>

namespace etalon::router {
namespace {

// The length of an outage at which calls are returned: soon if that costs only a retry, and
// otherwise not before any ordinary election is over.
constexpr Duration kReturnForRetryAfter = std::chrono::milliseconds(500);
constexpr Duration kReturnAnyAfter = std::chrono::seconds(5);

}  // namespace

bool BlockedCalls::Keep(SteadyTime now, const Call& call, State* state) {
  if (!state->since) state->since = now;
  const Duration outage = outages_.OnBlocked(now, call.flow, *state->since);
  if (!state->parked) state->parked = windows_.Park(call.client, call.bytes, call.shard_name);
  if (outage < kReturnForRetryAfter) return true;
  if (state->parked && !windows_.IsOverShare(call.client)) return true;
  if (call.safe && clients_.Retries(call.client->first)) return false;
  return state->parked || outage < kReturnAnyAfter;
}

}  // namespace etalon::router
