#include "storage/node/membership/peer_liveness.h"

#include <algorithm>
#include <optional>
#include <string>

#include "engine/consensus/payload.h"
#include "proto/format.h"

namespace etalon::storage {

void PeerLiveness::OnMessage(const v1::RaftMessage& message, SteadyTime now) {
  reports_[MemberId(message.from())] = {
      now,
      message.sent_at(),
      message.takes_no_writes(),
      message.disk_full(),
      StatedFormat(message.max_format()),
      std::chrono::milliseconds(message.election_timeout_millis()),
      FromUnixMillis(message.wall_time_millis()),
      message.compared_shards(),
      Term(message.history().term()),
      message.table_format(),
      message.damaged(),
      message.budget(),
      message.work_rate()};
  if (!consensus::PeekPayload(message.payload()).campaign) {
    responded_at_[MemberId(message.from())] = now;
  }
}

const PeerLiveness::Report* PeerLiveness::Find(MemberId member) const {
  const auto it = reports_.find(member);
  return it == reports_.end() ? nullptr : &it->second;
}

bool PeerLiveness::SeenWithin(MemberId member, Duration period, SteadyTime now) const {
  const Report* report = Find(member);
  return report != nullptr && now - report->received_at < period;
}

bool PeerLiveness::IsAlive(MemberId member, SteadyTime now) const {
  return SeenWithin(member, kAliveFor, now);
}

Status PeerLiveness::CheckMajorityLost(const std::vector<v1::MemberInfo>& members, MemberId self,
                                       SteadyTime now) const {
  std::size_t voters = 0;
  std::size_t seen = 0;
  for (const v1::MemberInfo& info : members) {
    if (info.learner()) continue;
    ++voters;
    const MemberId member(info.member());
    const Report* report = Find(member);
    const Duration period = 4 * (report == nullptr ? Duration() : report->election_timeout);
    if (member == self || SeenWithin(member, std::max(period, kMajorityLostAfter), now)) ++seen;
  }
  if (seen * 2 <= voters) return OkStatus();
  return FailedPrecondition(
      Reason::kNone, std::to_string(seen) + " of " + std::to_string(voters) +
                         " voters of this shard were reachable recently: a majority can elect "
                         "a leader, so forced recovery is not needed");
}

void PeerLiveness::OnBecameLeader(SteadyTime now) {
  leader_since_ = now;
  logs_.clear();
}

bool PeerLiveness::Responds(MemberId member, SteadyTime now) const {
  const auto it = responded_at_.find(member);
  return it != responded_at_.end() && now - it->second < kAliveFor;
}

bool PeerLiveness::IsUnresponsive(MemberId member, SteadyTime now) const {
  return !Responds(member, now) && now - leader_since_ >= kAliveFor;
}

void PeerLiveness::OnProgress(MemberId member, LogIndex applied, LogIndex commit) {
  const auto responded = responded_at_.find(member);
  if (responded == responded_at_.end()) return;
  Freshness& log = logs_[member];
  log.Applied(applied);
  log.Heard(commit, applied, responded->second);
}

Duration PeerLiveness::LagOf(MemberId member, SteadyTime now) const {
  const auto it = logs_.find(member);
  const auto caught_up_at = it == logs_.end() ? std::nullopt : it->second.level_at();
  return now - caught_up_at.value_or(leader_since_);
}

}  // namespace etalon::storage
