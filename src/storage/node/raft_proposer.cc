#include "storage/node/raft_proposer.h"

#include <algorithm>
#include <utility>

#include "engine/bucket/table_chunks.h"
#include "proto/elements.h"
#include "proto/format.h"
#include "proto/wire.h"

namespace etalon::storage {
namespace {

bool HasExpectedVoters(const v1::ChangeMembersRequest& change,
                       const std::vector<v1::MemberInfo>& members) {
  std::vector<std::uint64_t> others;
  for (const v1::MemberInfo& member : members) {
    if (!member.learner() && member.member() != change.member()) others.push_back(member.member());
  }
  return change.other_voters().empty() ||
         std::ranges::is_permutation(others, change.other_voters());
}

}  // namespace

RaftProposer::RaftProposer(const NodeResources& node, ReplicaState& replica,
                           const PeerLiveness& liveness, ShardTables& tables, Random& random,
                           EarliestTime earliest_time)
    : replica_(replica),
      tables_(tables),
      random_(random),
      earliest_time_(std::move(earliest_time)),
      clock_(node.env.clock, liveness, node.identity.member, node.options.tick) {}

std::optional<UnixTime> RaftProposer::NextCollectionTime() const {
  return replica_.IsLeader() ? clock_.NextCollectionTime(replica_.State()) : std::nullopt;
}

UnixTime RaftProposer::TtlBase() const {
  const bucket::StateMachine& state = replica_.State();
  return replica_.IsLeader() ? clock_.TtlBase(state) : state.collection_time();
}

UnixTime RaftProposer::WallTime() const {
  return clock_.SecondLatestClock(replica_.State().members());
}

std::string RaftProposer::DescribeSkew() const {
  const std::optional<UnixTime> time = NextCollectionTime();
  if (!time) return "";
  const std::string skew = clock_.DescribeSkew(replica_.State().members(), *time);
  return skew.empty() ? skew : skew + clock_.DescribeRemedy(replica_.State(), *time);
}

// An idle shard would otherwise keep the wrong time. The entry may use the disk's reserve.
void RaftProposer::CorrectTime() {
  if (!replica_.IsLeader() || !idle() || !clock_.NeedsCorrection(replica_.State())) return;
  std::vector<CallTicket> none;
  (void)ProposeCalls(none);
}

Result<consensus::Proposed> RaftProposer::ProposeEntry(v1::LogEntry entry,
                                                       std::span<const CallTicket> calls) {
  const bucket::StateMachine& state = replica_.State();
  entry.set_version(state.version());
  const UnixTime time = clock_.Stamp(state, &entry);
  if (state.ttl_spaces()) {
    const UnixTime next = std::max(time, state.collection_time());
    entry.set_settled_time_micros(UnixMicros(earliest_time_(next)));
    if (!calls.empty()) entry.set_ttl_base_micros(UnixMicros(TtlBase()));
  }
  if (state.journal().on()) {
    entry.set_agreed_time_millis(UnixMillis(clock_.EventTime(state.members(), time)));
  }
  if (state.version() >= kRollbackFormat && Term(state.history().term()) != replica_.term()) {
    entry.set_term_nonce(random_.NextId());
  }
  std::size_t size = entry.ByteSizeLong();
  for (const CallTicket& call : calls) size += kElementOverhead + call.logged().size();
  std::string bytes;
  bytes.reserve(size);
  entry.AppendToString(&bytes);
  for (const CallTicket& call : calls)
    AddElement(&bytes, v1::LogEntry::kCallsFieldNumber, call.logged());
  auto proposed = replica_.raft().Propose(bytes);
  if (proposed.ok()) return proposed;
  Status status = proposed.status();
  replica_.WithLeader(&status);
  return status;
}

Status RaftProposer::ProposeCalls(std::vector<CallTicket>& tickets) {
  ETALON_ASSIGN_OR_RETURN(const consensus::Proposed proposed, ProposeEntry({}, tickets));
  proposals_.Add(proposed.index, {proposed.term, std::move(tickets), nullptr});
  return OkStatus();
}

Result<consensus::Proposed> RaftProposer::ProposeCommand(v1::Control control) {
  const std::optional<v1::TableFile> table = bucket::TableOf(control);
  if (!tables_.KeepFileOf(table)) return Aborted(Reason::kNone, "the table file has expired");
  v1::LogEntry entry;
  *entry.mutable_control() = std::move(control);
  ETALON_ASSIGN_OR_RETURN(const consensus::Proposed proposed, ProposeEntry(std::move(entry)));
  tables_.KeepFileOf(table, proposed.index);
  return proposed;
}

void RaftProposer::ProposeControl(v1::Control control, ControlDone done) {
  if (!replica_.IsLeader()) return done(replica_.NotLeader());
  auto proposed = ProposeCommand(std::move(control));
  if (!proposed.ok()) return done(proposed.status());
  proposals_.Add(proposed->index, {proposed->term, {}, std::move(done)});
}

Result<Proposer::Position> RaftProposer::Append(v1::Control control, ControlDone done) {
  ETALON_ASSIGN_OR_RETURN(const consensus::Proposed proposed, ProposeCommand(std::move(control)));
  proposals_.Add(proposed.index, {proposed.term, {}, std::move(done)});
  return Position{proposed.index, proposed.term};
}

void RaftProposer::ChangeMembers(const v1::ChangeMembersRequest& change, ControlDone done) {
  const bool adds = change.kind() == v1::ChangeMembersRequest::ADD_LEARNER;
  const bool promotes = change.kind() == v1::ChangeMembersRequest::PROMOTE;
  const MemberId member(change.member());
  if (change.member() == 0 || (adds && change.name().empty())) {
    return done(InvalidArgument(
        "a membership change requires the member's disk ID, and its name when adding it"));
  }
  // Raft accepts a change only once the previous one is applied, so these members are current.
  if (replica_.formed() && !HasExpectedVoters(change, replica_.State().members())) {
    return done(FailedPrecondition(Reason::kNone, "the shard's voters have changed meanwhile"));
  }
  auto proposed = adds       ? replica_.raft().AddLearner(member, change.name())
                  : promotes ? replica_.raft().AddVoter(member, change.name())
                             : replica_.raft().Remove(member, change.name());
  if (!proposed.ok()) {
    Status status = proposed.status();
    replica_.WithLeader(&status);
    // What is so already is what was asked for.
    if (status.code() == Code::kAlreadyExists) status = OkStatus();
    if (status.code() == Code::kNotFound && !adds && !promotes) status = OkStatus();
    return done(std::move(status));
  }
  proposals_.Add(proposed->index, {proposed->term, {}, std::move(done)});
}

}  // namespace etalon::storage
