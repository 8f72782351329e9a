#include "storage/node/membership/raft_gate.h"

#include <optional>
#include <utility>

namespace etalon::storage {

RaftGate::RaftGate(const NodeResources& node, ReplicaState& replica, DiskStatus disk_status)
    : node_(node),
      replica_(replica),
      disk_status_(std::move(disk_status)),
      link_(node.env, node.options, node.identity, replica.peers()),
      fence_(node.env.disk, node.env.log) {}

void RaftGate::OnDiverged() {
  if (replica_.formed()) return fence_.Close(replica_.State());
  node_.host.Fatal(
      DataLoss("this replica has no state, and its log has diverged from its leader's"));
}

SendResult RaftGate::SendToMember(MemberId to, Lane lane, std::string bytes) {
  if (fence_.closed()) return SendResult::kUnknown;
  // Only snapshots use this lane.
  if (lane == Lane::kBulk) node_.budget.Spend(bytes.size(), BackgroundBudget::Work::kRepair);
  MemberLink::Local local;
  local.disk = disk_status_();
  if (replica_.formed()) {
    local.applied = replica_.State().applied_index();
    local.state = &replica_.State();
  }
  if (replica_.IsLeader() && replica_.HasLease()) local.commit = replica_.raft().status().commit;
  return link_.Send(to, lane, std::move(bytes), local);
}

bool RaftGate::Admit(const NodeName& from, const v1::RaftMessage& message) {
  if (message.to() != node_.identity.member.value()) return false;
  const MemberId sender(message.from());
  if (replica_.peers().IsImpostor(from, sender)) return DropStranger();
  const HistoryFence::Verdict verdict =
      replica_.formed() ? fence_.Judge(message, replica_.State(), replica_.raft().status(),
                                       !replica_.Stuck().ok(), node_.Now())
                        : HistoryFence::Verdict::kAccept;
  if (verdict == HistoryFence::Verdict::kDrop) return DropStranger();
  if (verdict == HistoryFence::Verdict::kDefer) return false;
  if (verdict == HistoryFence::Verdict::kMissedRecovery) {
    node_.host.Fatal(
        DataLoss("this replica has diverged from its shard, which was recovered without it. The "
                 "replica must be rebuilt from its peers"));
    return false;
  }
  // A leader knows all members. One that was removed, or given up by Recover, must not make it
  // follow, nor learn its term, with which it would win over this leader everywhere.
  if (replica_.elected() && replica_.formed() && !replica_.IsMember(sender)) {
    return DropStranger();
  }
  link_.OnMessage(
      from, message,
      replica_.formed() ? std::optional(replica_.State().applied_index()) : std::nullopt);
  replica_.raft().NoteApplied(sender, message.has_applied_index()
                                          ? std::optional(LogIndex(message.applied_index()))
                                          : std::nullopt);
  return true;
}

bool RaftGate::DropStranger() {
  node_.stats.Count("stranger_messages");
  return false;
}

bool RaftGate::Step(const v1::RaftMessage& message) {
  const MemberId sender(message.from());
  replica_.raft().Step(sender, message.payload());
  const bool from_leader = sender == replica_.raft().status().leader;
  if (from_leader) OnLeaderMessage(message);
  return from_leader;
}

void RaftGate::OnLeaderMessage(const v1::RaftMessage& message) {
  link_.OnLeaderContact();
  if (!replica_.formed()) return;
  // Until it has caught up once, this disk may lack entries that the comparison relied on.
  if (link_.Staleness() != Duration::max()) link_.SetComparedShards(message.compared_shards());
}

void RaftGate::OnTermSeen(Term term) {
  if (!replica_.IsLeader() || !replica_.HasLease() ||
      !terms_.OnTermSeen(replica_.term(), term, node_.Now()))
    return;
  node_.env.log.Warning("term_went_back",
                        {{"term", replica_.term().value()}, {"seen", term.value()}});
  replica_.raft().RaiseTerm(term);
}

void RaftGate::ObserveMembers() {
  for (const auto& [member, report] : liveness().reports()) {
    const auto progress = replica_.raft().GetProgress(member);
    if (!progress) continue;
    const LogIndex applied = replica_.raft().AppliedBy(member).value_or(progress->matched);
    link_.liveness().OnProgress(member, applied, replica_.raft().status().commit);
  }
}

Duration RaftGate::lag() const { return replica_.elected() ? Duration::zero() : link_.Lag(); }

std::uint64_t RaftGate::lag_entries() const {
  return link_.LagEntries(replica_.State().applied_index());
}

Duration RaftGate::since_leader() const {
  return replica_.elected() ? Duration::zero() : link_.SinceLeader();
}

Duration RaftGate::Staleness() const {
  return replica_.IsLeader() && replica_.HasLease() ? Duration::zero() : link_.Staleness();
}

Status RaftGate::CheckMembersSupport(std::uint32_t format) const {
  return link_.CheckSupport(replica_.State().members(), format);
}

Status RaftGate::MajorityIsLost() const {
  if (replica_.leader()) {
    const NodeName leader = replica_.leader_name();
    return FailedPrecondition(Reason::kNone, "this shard has a leader (" +
                                                 (leader.empty() ? "name unknown" : leader) +
                                                 "): there is nothing to recover");
  }
  return liveness().CheckMajorityLost(replica_.State().members(), node_.identity.member,
                                      node_.Now());
}

}  // namespace etalon::storage
