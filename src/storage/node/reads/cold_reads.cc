#include "storage/node/reads/cold_reads.h"

#include <algorithm>
#include <utility>

namespace etalon::storage {

Status ReadTooLate() { return DeadlineExceeded("the deadline passed before the read completed"); }

bool ColdReads::HasSlot() const {
  return running_ < kMaxRunning && running_ * recent_bytes_ < kResultBytes;
}

void ColdReads::Start(CallTicket ticket, std::unique_ptr<Job> job) {
  const std::uint64_t id = ++last_id_;
  ++running_;
  ticket.timer.Enter(CallTimer::Stage::kDisk, context_.Now());
  unanswered_.emplace(id, std::move(ticket));
  const std::shared_ptr<Job> shared = std::move(job);
  context_.Readers().Run(
      ReadPriority::kForeground, [shared] { shared->Run(); },
      tasks_.Bind([this, id, shared] { OnDone(id, *shared); }));
}

void ColdReads::Wait(CallTicket ticket) {
  ticket.timer.Enter(CallTimer::Stage::kDisk, context_.Now());
  if (waiting_.size() < kMaxWaiting) return waiting_.push_back(std::move(ticket));
  owner_.Finish(ticket, ResourceExhausted("too many reads are waiting for the disk. Back off"), {});
}

void ColdReads::OnDone(std::uint64_t id, Job& job) {
  --running_;
  if (auto found = unanswered_.extract(id)) Deliver(std::move(found.mapped()), job);
  while (!waiting_.empty() && HasSlot()) {
    CallTicket ticket = std::move(waiting_.front());
    waiting_.pop_front();
    owner_.Retry(std::move(ticket));
  }
}

void ColdReads::Deliver(CallTicket ticket, Job& job) {
  // Keeping results for a slow caller would take unbounded memory, or the slots of other callers.
  if (!ticket.sink && !host_.MayReply(ticket.from)) return owner_.Retry(std::move(ticket));
  Result<std::string> result = job.TakeResult();
  if (IsStoreReplaced(result.status())) return owner_.Retry(std::move(ticket));
  if (!result.ok()) return owner_.Finish(ticket, result.status(), {});
  recent_bytes_ = std::max<std::uint64_t>(result->size(), recent_bytes_ - recent_bytes_ / 16);
  owner_.Finish(ticket, OkStatus(), *std::move(result));
}

void ColdReads::Expire(SteadyTime now) {
  const auto expire = [&](const CallTicket& ticket) {
    if (!ticket.deadline.Passed(now)) return false;
    owner_.Finish(ticket, ReadTooLate(), {});
    return true;
  };
  std::erase_if(waiting_, expire);
  std::erase_if(unanswered_, [&](const auto& entry) { return expire(entry.second); });
}

}  // namespace etalon::storage
