#include "storage/node/membership/member_link.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/bucket/state_machine.h"

namespace etalon::storage {

MemberLink::MemberLink(Env& env, const NodeOptions& options, const Identity& identity, Peers& peers)
    : env_(env),
      options_(options),
      identity_(identity),
      peers_(peers),
      started_(env.clock.Now()),
      heard_leader_(started_) {}

SendResult MemberLink::Send(MemberId to, Lane lane, std::string payload, const Local& local) {
  const auto name = peers_.NameOf(to);
  if (!name) return SendResult::kUnknown;
  const SteadyTime now = env_.clock.Now();
  v1::NodeMessage message;
  message.set_collection(identity_.collection.value());
  v1::RaftMessage& raft = *message.mutable_raft();
  raft.set_shard(identity_.shard.value());
  raft.set_from(identity_.member.value());
  raft.set_to(to.value());
  raft.set_max_format(options_.max_format);
  raft.set_sent_at(static_cast<std::uint64_t>(now.time_since_epoch().count()));
  raft.set_wall_time_millis(UnixMillis(env_.clock.WallNow()));
  raft.set_takes_no_writes(!local.disk.writes.ok());
  raft.set_disk_full(local.disk.writes.reason() == Reason::kDiskFull);
  raft.set_damaged(local.disk.damaged);
  raft.set_applied_index(local.applied.value());
  raft.set_election_timeout_millis(
      static_cast<std::uint32_t>(options_.election_timeout / std::chrono::milliseconds(1)));
  if (const auto* report = liveness_.Find(to); report != nullptr && local.commit) {
    raft.set_commit(local.commit->value());
    raft.set_heard_at(report->sent_at);
    freshness_.Heard(*local.commit, local.applied, now);
  }
  raft.set_compared_shards(compared_shards_);
  raft.set_budget(budget_);
  raft.set_work_rate(work_rate_);
  raft.set_table_format(options_.transfers.tables.format_id());
  if (local.state != nullptr) {
    *raft.mutable_history() = local.state->history();
    const auto* report = liveness_.Find(to);
    if (report != nullptr && report->history_term < Term(raft.history().term())) {
      *raft.mutable_earlier_history() = local.state->HistoryAt(report->history_term);
    }
  }
  raft.set_payload(std::move(payload));
  return env_.net.Send(*name, lane, message.SerializeAsString());
}

void MemberLink::OnMessage(const NodeName& from, const v1::RaftMessage& message,
                           std::optional<LogIndex> applied) {
  const SteadyTime now = env_.clock.Now();
  peers_.Learn(MemberId(message.from()), from);
  liveness_.OnMessage(message, now);
  if (message.heard_at() == 0 || !applied) return;
  const SteadyTime then{Duration(static_cast<Duration::rep>(message.heard_at()))};
  // A time from before this process started may belong to another run of the clock.
  if (then < started_ || then > now) return;
  freshness_.Heard(LogIndex(message.commit()), *applied, then);
}

std::uint64_t MemberLink::InheritComparedShards() {
  for (const auto& [member, report] : liveness_.reports()) {
    if (liveness_.IsAlive(member, env_.clock.Now()) && report.compared_shards != compared_shards_) {
      compared_shards_ = 0;
    }
  }
  return compared_shards_;
}

Duration MemberLink::Staleness() const {
  const auto caught_up_at = freshness_.level_at();
  return caught_up_at ? env_.clock.Now() - *caught_up_at : Duration::max();
}

Duration MemberLink::Lag() const {
  return env_.clock.Now() - freshness_.level_at().value_or(started_);
}

std::uint64_t MemberLink::LagEntries(LogIndex applied) const {
  return freshness_.heard().value() - std::min(freshness_.heard(), applied).value();
}

Status MemberLink::CheckSupport(const std::vector<v1::MemberInfo>& members,
                                std::uint32_t format) const {
  ETALON_RETURN_IF_ERROR(bucket::CheckSupported(format, options_.max_format, identity_.replica));
  for (const v1::MemberInfo& info : members) {
    const MemberId member(info.member());
    if (member == identity_.member) continue;
    if (!liveness_.IsAlive(member, env_.clock.Now())) {
      return Unavailable(Reason::kUnreachableReplicaset,
                         info.name() + " has not responded recently, so its version is unknown");
    }
    ETALON_RETURN_IF_ERROR(
        bucket::CheckSupported(format, liveness_.Find(member)->max_format, info.name()));
  }
  return OkStatus();
}

}  // namespace etalon::storage
