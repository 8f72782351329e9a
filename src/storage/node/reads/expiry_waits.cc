#include "storage/node/reads/expiry_waits.h"

#include <algorithm>
#include <optional>
#include <vector>

namespace etalon::storage {

void ExpiryWaits::SetReadTime(CallTicket& ticket, const v1::Call& call) const {
  if (call.mode() != v1::MODE_RW || ticket.read_time != UnixTime()) return;
  ticket.read_time = proposer_.NextCollectionTime().value_or(UnixTime::max());
}

void ExpiryWaits::Wait(CallTicket ticket) {
  std::deque<CallTicket>& tickets = waiting_[replica_.State().BucketAt(ticket.value)];
  OnChange();
  if (count_ == kMaxWaiting || tickets.size() == kMaxWaiting / 2) {
    return owner_.Finish(
        ticket, ResourceExhausted("too many reads are waiting for records to expire. Back off"),
        {});
  }
  tickets.push_back(std::move(ticket));
  ++count_;
}

void ExpiryWaits::OnChange() {
  if (waiting_.empty() || std::exchange(scheduled_, true)) return;
  context_.Later([this] {
    scheduled_ = false;
    Resume();
  });
}

void ExpiryWaits::Resume() {
  const bucket::StateMachine& state = replica_.State();
  const std::optional<UnixTime> now = proposer_.NextCollectionTime();
  std::vector<CallTicket> ready;
  bool needs_entry = false;
  for (auto& [number, tickets] : waiting_) {
    for (; !tickets.empty(); tickets.pop_front()) {
      // The time was unknown when these reads arrived, or wall clocks have gone back since.
      if (now && tickets.front().read_time > *now) {
        for (CallTicket& each : tickets) each.read_time = std::min(each.read_time, *now);
      }
      CallTicket& ticket = tickets.front();
      const bool served = replica_.IsLeader() && state.CheckRead(ticket.value, Epoch()).ok();
      if (served && FilterOf(ticket.value, ticket.read_time).settled < ticket.read_time) {
        needs_entry = needs_entry || state.collection_time() < ticket.read_time;
        break;
      }
      ready.push_back(std::move(ticket));
    }
  }
  std::erase_if(waiting_, [](const auto& entry) { return entry.second.empty(); });
  count_ -= ready.size();
  if (needs_entry && now) LogTheTime();
  for (CallTicket& ticket : ready) owner_.Retry(std::move(ticket));
}

// An empty entry takes a few bytes of the disk's reserve, so reads go on while writes are rejected.
void ExpiryWaits::LogTheTime() {
  if (replica_.State().collection_time() < proposed_ && context_.Now() < propose_again_) return;
  const UnixTime time = proposer_.NextCollectionTime().value_or(UnixTime());
  std::vector<CallTicket> none;
  if (!proposer_.ProposeCalls(none).ok()) return;
  proposed_ = time;
  propose_again_ = context_.Now() + kIdleInterval;
}

Status ExpiryWaits::TooLate() const {
  if (proposer_.NextCollectionTime()) {
    return DeadlineExceeded("the deadline passed before the shard could log a record's expiry");
  }
  return DeadlineExceeded(
      "the leader cannot tell whether a record has expired: it is waiting for the wall clocks of "
      "its followers and of a router of version 0.3.0 or later");
}

void ExpiryWaits::OnTick() {
  const bucket::StateMachine& state = replica_.State();
  if (!state.ttl_spaces()) return;
  const SteadyTime now = context_.Now();
  for (auto& [number, tickets] : waiting_) {
    count_ -= std::erase_if(tickets, [this, now](const CallTicket& ticket) {
      if (!ticket.deadline.Passed(now)) return false;
      owner_.Finish(ticket, TooLate(), {});
      return true;
    });
  }
  OnChange();
  if (!replica_.IsLeader() || now < propose_again_ || !admission_.DeletesAllowed().ok()) return;
  const LogTime idle(state.log_time().value() + static_cast<std::uint64_t>(kIdleInterval.count()));
  if (proposer_.NextLogTime() >= idle) LogTheTime();
}

}  // namespace etalon::storage
