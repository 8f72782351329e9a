// Which flows are not being served, and for how long.
#pragma once

#include <algorithm>
#include <chrono>
#include <map>

#include "common/time.h"
#include "router/call/flow.h"

namespace etalon::router {

// A call is blocked if it has waited for kBlockedAfter, and its shard either rejects it or answers
// no call of its flow. An outage lasts from the first blocked call until one gets its result.
class Outages {
 public:
  static constexpr Duration kBlockedAfter = std::chrono::milliseconds(500);

  void OnResult(SteadyTime now, const Flow& flow, bool was_blocked) {
    State& state = flows_[flow];
    state.answered = now;
    state.silent_until = SteadyTime::min();
    if (was_blocked) state.outage_until = SteadyTime::min();
  }

  // An attempt that was sent at `sent` is still in flight.
  void OnUnanswered(SteadyTime now, const Flow& flow, SteadyTime sent) {
    State& state = flows_[flow];
    if (now - std::max(sent, state.answered) < kBlockedAfter) return;
    state.silent_until = any_silent_until_ = now + kMemory;
  }

  // A call has been blocked since `since`. Returns the length of the outage.
  Duration OnBlocked(SteadyTime now, const Flow& flow, SteadyTime since) {
    State& state = flows_[flow];
    state.outage_since = now < state.outage_until ? std::min(state.outage_since, since) : since;
    state.outage_until = now + kMemory;
    return now - state.outage_since;
  }

  bool IsSilent(SteadyTime now, const Flow& flow) const {
    return now < any_silent_until_ && now < StateOf(flow).silent_until;
  }
  bool HasOutage(SteadyTime now, const Flow& flow) const {
    return now < StateOf(flow).outage_until;
  }

  // Removes the flows of which nothing recent is known.
  void Forget(SteadyTime now) {
    std::erase_if(flows_, [now](const auto& entry) {
      const State& state = entry.second;
      return now >= std::max({state.answered + kMemory, state.silent_until, state.outage_until});
    });
  }

 private:
  // Bridges the time between the end of the blocked calls and the arrival of their retries.
  static constexpr Duration kMemory = std::chrono::seconds(1);

  struct State {
    SteadyTime answered = SteadyTime::min();
    SteadyTime silent_until = SteadyTime::min();
    SteadyTime outage_since;
    SteadyTime outage_until = SteadyTime::min();
  };

  State StateOf(const Flow& flow) const {
    const auto found = flows_.find(flow);
    return found == flows_.end() ? State() : found->second;
  }

  std::map<Flow, State> flows_;
  SteadyTime any_silent_until_ = SteadyTime::min();  // Saves a lookup for each call.
};

}  // namespace etalon::router
