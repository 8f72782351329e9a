// The part of Calls that keeps waiting calls from harming others: it paces reads, and parks or
// returns the calls of an unresponsive shard.
#include <chrono>
#include <optional>
#include <string>

#include "router/node/calls.h"

namespace etalon::router {
namespace {

// How often held reads check whether their client has taken its responses.
constexpr Duration kHeldReadsPoll = std::chrono::milliseconds(5);
// The length of an outage at which calls are returned: soon if that costs only a retry, and
// otherwise not before any ordinary election is over.
constexpr Duration kReturnForRetryAfter = std::chrono::milliseconds(500);
constexpr Duration kReturnAnyAfter = std::chrono::seconds(5);

}  // namespace

bool Calls::MaySend(SteadyTime now, Number number, Pending& pending) {
  if (outages_.IsSilent(now, pending.flow) && !KeepBlocked(now, pending)) {
    pending.machine.OnHeldBack();
    ReturnEarly(now, number, pending);
    return false;
  }
  if (!pending.paced || pending.client->second.pacer.BeginAttempt(pending.flow, number))
    return true;
  pending.machine.OnHeldBack();
  pending.held = true;
  alarms_.Set(number, pending.machine.traits().deadline);
  holding_.insert(pending.caller.client);
  if (release_at_ == SteadyTime::max()) release_at_ = now + kHeldReadsPoll;
  return false;
}

void Calls::ReleaseHeld(SteadyTime now) {
  for (auto name = holding_.begin(); name != holding_.end();) {
    const auto client = windows_.accounts().find(*name);
    if (client == windows_.accounts().end() || client->second.pacer.held() == 0) {
      name = holding_.erase(name);
      continue;
    }
    while (const std::optional<Number> number = client->second.pacer.NextReady()) {
      Pending& pending = calls_.at(*number);
      StopWaiting(*number, pending);
      Perform(now, *number, pending.machine.OnNews(now, host_, host_.random()));
    }
    ++name;
  }
  release_at_ = holding_.empty() ? SteadyTime::max() : now + kHeldReadsPoll;
}

void Calls::Sweep(SteadyTime now) {
  for (auto it = calls_.begin(); it != calls_.end();) {
    auto& [number, pending] = *it++;
    if (now - pending.started < Outages::kBlockedAfter) break;
    if (!IsBlocked(now, pending) || KeepBlocked(now, pending)) continue;
    Interrupt(number, pending);
    ReturnEarly(now, number, pending);
  }
  windows_.Sweep();
  outages_.Forget(now);
  backlogs_.Forget(now);
  sweep_at_ = windows_.accounts().empty() ? SteadyTime::max() : now + kSweepInterval;
}

bool Calls::IsBlocked(SteadyTime now, const Pending& pending) {
  if (pending.queued_bytes != 0) {
    outages_.OnUnanswered(now, pending.flow, pending.sent);
  } else if (!pending.held && !pending.lacks_space) {
    return true;
  }
  // A queue in front of a shard that is answering is ordinary backpressure.
  return outages_.IsSilent(now, pending.flow);
}

bool Calls::KeepBlocked(SteadyTime now, Pending& pending) {
  if (!pending.blocked_since) pending.blocked_since = now;
  const Duration outage = outages_.OnBlocked(now, pending.flow, *pending.blocked_since);
  if (!pending.parked) {
    pending.parked =
        windows_.Park(pending.client, pending.caller.bytes, host_.ShardName(pending.flow.shard));
  }
  if (outage < kReturnForRetryAfter) return true;
  if (pending.parked && !windows_.IsOverShare(pending.client)) return true;
  if (pending.machine.traits().safe && clients_.Retries(pending.caller.client)) return false;
  return pending.parked || outage < kReturnAnyAfter;
}

void Calls::ReturnEarly(SteadyTime now, Number number, Pending& pending) {
  const std::string calls = "calls that wait for shard " + host_.ShardName(pending.flow.shard);
  host_.NoteRejection(calls);
  const std::string why = "there are too many " + calls;
  Finish(now, number,
         pending.machine.in_doubt()
             ? Unavailable(Reason::kOutcomeUnknown, why + "; the write may have been applied")
             : ResourceExhausted(why + ": back off"),
         {});
}

}  // namespace etalon::router
