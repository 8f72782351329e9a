#include "engine/consensus/message_sender.h"

#include <map>
#include <optional>

#include "engine/consensus/payload.h"

namespace etalon::consensus {

MessageSender::~MessageSender() {
  if (notice_timer_ != 0) env_.core.Cancel(notice_timer_);
  if (batch_timer_ != 0) env_.core.Cancel(batch_timer_);
}

bool MessageSender::Send(const Message& message) {
  std::string payload;
  payload.reserve(message.bytes.size() + 1);
  payload += kRaftPayload;
  payload += message.bytes;
  if (PeekPayload(payload).append &&
      (HoldsNotice(message.to, payload) || HoldsInBatch(message.to, payload))) {
    return true;
  }
  SendBatch(message.to);
  return Transmit(message.to, std::move(payload));
}

void MessageSender::Observe(const RaftStatus& status, const Members& members) {
  std::map<MemberId, LogIndex> matched;
  // A leadership transfer or a membership change may be waiting for any follower.
  if (batching_ && status.role == Role::kLeader && !status.transferee && !status.members_pending) {
    for (const MemberId voter : members.voters) {
      if (voter != status.leader)
        matched[voter] = consensus_.GetProgress(voter).value_or(Progress()).matched;
    }
  }
  if (matched.empty() && batches_.idle()) return;
  batches_.Rank(matched);
  for (const MemberId member : batches_.Waiting()) {
    if (!batches_.IsSpare(member)) SendBatch(member);
  }
}

bool MessageSender::HoldsNotice(MemberId to, const std::string& append) {
  bool has_entries = false;
  ForEachAppended(append, [&has_entries](const Entry& /*entry*/) { has_entries = true; });
  if (has_entries) {
    notices_.OnEntries(to, env_.clock.Now());
    return false;
  }
  // A promoted learner must learn of its vote before it is asked to lead.
  if (consensus_.GetStatus().members_pending || !notices_.Hold(to, append, env_.clock.Now()))
    return false;
  ScheduleNotices();
  return true;
}

void MessageSender::ScheduleNotices() {
  const std::optional<SteadyTime> due = notices_.NextDue();
  if (!due || notice_timer_ != 0) return;
  notice_timer_ = env_.core.PostAt(*due, [this] {
    notice_timer_ = 0;
    for (auto& [to, notice] : notices_.TakeDue(env_.clock.Now())) {
      SendBatch(to);
      // If a notice is lost, the next heartbeat carries the commit index.
      (void)link_(to, std::move(notice));
    }
    ScheduleNotices();
  });
}

bool MessageSender::HoldsInBatch(MemberId to, const std::string& append) {
  if (!batches_.Hold(to, append)) return false;
  if (batch_timer_ == 0) {
    batch_timer_ = env_.core.PostAt(env_.clock.Now() + AppendBatches::kDelay, [this] {
      batch_timer_ = 0;
      for (const MemberId member : batches_.Waiting()) SendBatch(member);
    });
  }
  return true;
}

void MessageSender::SendBatch(MemberId to) {
  for (std::string& append : batches_.Take(to)) {
    if (!Transmit(to, std::move(append))) return;
  }
}

bool MessageSender::Transmit(MemberId to, std::string payload) {
  if (link_(to, std::move(payload)) == SendResult::kQueued) return true;
  consensus_.Unreachable(to);
  return false;
}

}  // namespace etalon::consensus
