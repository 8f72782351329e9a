#include "engine/consensus/log_handoff.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "common/recovery_terms.h"
#include "engine/consensus/payload.h"

namespace etalon::consensus {
namespace {

constexpr std::size_t kMaxHandoffSenders = 16;

}  // namespace

Log::Answer ReadLogSlice(Log& log, LogIndex after, std::uint64_t max_bytes, v1::LogHandoff* slice) {
  std::vector<Entry> entries;
  const Log::Answer answer =
      log.Read(after.Next(), log.Last().Next(), max_bytes, true, true, &entries);
  if (answer != Log::Answer::kOk) return answer;
  for (const Entry& entry : entries) {
    v1::LogHandoff::Entry& sent = *slice->add_entries();
    sent.set_term(entry.term.value());
    sent.set_kind(static_cast<std::uint32_t>(entry.kind));
    sent.set_data(std::string(entry.data));
  }
  slice->set_after(after.value());
  slice->set_after_term(log.TermAt(after).value_or(Term()).value());
  return answer;
}

void LogHandoff::NoteSender(MemberId sender) {
  if (senders_.size() >= kMaxHandoffSenders) senders_.clear();
  senders_.insert(sender);
}

void LogHandoff::Announce(const Members& members) {
  if (consensus_.GetStatus().leader) return;
  std::set<MemberId> receivers = senders_;
  receivers.insert(members.voters.begin(), members.voters.end());
  receivers.erase(self_);
  for (const MemberId to : receivers) Transmit(to, DescribeEnd());
}

void LogHandoff::OnMessage(MemberId from, bool from_member, std::string_view bytes) {
  v1::LogHandoff message;
  if (consensus_.GetStatus().leader ||
      !message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return;
  }
  if (message.request()) return Serve(from, LogIndex(message.after()));
  if (from_member && IsAhead(message)) Adopt(from, message);
}

v1::LogHandoff LogHandoff::DescribeEnd() const {
  v1::LogHandoff message;
  message.set_last_index(log_.Last().value());
  message.set_last_term(log_.TermAt(log_.Last()).value_or(Term()).value());
  message.set_commit(consensus_.GetStatus().commit.value());
  return message;
}

void LogHandoff::OnFetched() {
  for (const auto& [to, after] : std::exchange(waiting_, {})) Serve(to, after);
}

void LogHandoff::Serve(MemberId to, LogIndex after) {
  after = std::max(after, LogIndex(log_.First().value() - 1));
  if (after >= log_.Last()) return;
  v1::LogHandoff message;
  const Log::Answer answer = ReadLogSlice(log_, after, max_bytes_, &message);
  if (answer == Log::Answer::kNotNow && waiting_.size() < kMaxHandoffSenders) waiting_[to] = after;
  if (answer != Log::Answer::kOk) return;
  message.MergeFrom(DescribeEnd());
  Transmit(to, message);
}

// The two logs agree up to the commit index, so the first request starts there.
void LogHandoff::Adopt(MemberId from, const v1::LogHandoff& message) {
  LogIndex after = consensus_.GetStatus().commit;
  if (!message.entries().empty()) {
    const std::vector<Entry> entries = EntriesOf(message);
    if (!consensus_.Adopt(Term(message.after_term()), entries, Term(message.last_term()),
                          LogIndex(message.commit()))) {
      return;
    }
    after = std::max(after, entries.back().index);
  }
  if (after >= LogIndex(message.last_index())) return;
  v1::LogHandoff request;
  request.set_request(true);
  request.set_after(after.value());
  Transmit(from, request);
}

bool LogHandoff::IsAhead(const v1::LogHandoff& message) const {
  const Term ours = log_.TermAt(log_.Last()).value_or(Term());
  const Term theirs(message.last_term());
  // A forced recovery changes the members without a log entry.
  if (RecoveryLiesBetween(ours, theirs)) return false;
  return theirs > ours || (theirs == ours && LogIndex(message.last_index()) > log_.Last());
}

void LogHandoff::Transmit(MemberId to, const v1::LogHandoff& message) {
  std::string payload(1, kHandoffPayload);
  message.AppendToString(&payload);
  send_(to, std::move(payload));
}

}  // namespace etalon::consensus
