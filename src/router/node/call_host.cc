#include "router/node/call_host.h"

#include <utility>

#include "router/call/choose.h"
#include "router/call/verdict.h"

namespace etalon::router {

std::optional<Owner> CallHost::Find(RoutingValue value) const {
  return discovery_.buckets().table().Find(value);
}

bool CallHost::Knows(ShardUid shard) const {
  return discovery_.topology().directory()->Find(shard) != nullptr;
}

std::optional<NodeName> CallHost::Leader(ShardUid shard) const {
  return discovery_.health().UsableLeader(shard);
}

std::optional<NodeName> CallHost::Reader(ShardUid shard, v1::Mode mode,
                                         std::optional<std::uint64_t> turn,
                                         const std::vector<NodeName>& tried) {
  const std::vector<Candidate>& candidates = discovery_.health().Candidates(shard);
  if (tried.empty() && !turn) ++turn_;
  const auto chosen = ChooseReplica(candidates, mode, turn.value_or(turn_), tried);
  if (!chosen) return std::nullopt;
  return candidates[*chosen].name;
}

void CallHost::Answer(const Caller& caller, const Status& status, std::string&& result) {
  responder_.Answer(caller, status, std::move(result));
}

void CallHost::Reply(const NodeName& client, const v1::ClientResponse& response) {
  responder_.Reply(client, response);
}

void CallHost::TakeHints(const CallMachine& call, const Status& status) {
  const RoutingValue value = call.traits().value;
  // It speaks of a bucket of its own level, which may be a part of the one that the table has.
  if (const Hint& hint = status.hint();
      hint.destination && !ReachLevel(static_cast<std::uint32_t>(hint.number.value_or(0))).ok())
    return;
  BucketTracker& buckets = discovery_.buckets();
  if (status.ok()) {
    if (!call.traits().read) buckets.NoteWritten(value);
    return;
  }
  switch (Judge(status)) {
    case Verdict::kReroute:
      // A follower may be behind: what it does not have its leader may.
      if (call.traits().mode == v1::MODE_RW || OwnerNamed(call.asked(), status)) {
        TakeOwnerHint(buckets.BucketOf(value), call.asked(), status);
      }
      return;
    case Verdict::kMoving:
      return buckets.NoteTrouble(now(), value, Reason::kTransferIsInProgress);
    case Verdict::kRefused:
      if (status.reason() == Reason::kQuarantined) {
        buckets.NoteTrouble(now(), value, Reason::kQuarantined);
      }
      return;
    case Verdict::kNotLeader:
    case Verdict::kTopology:
      return TakeReplicaHints(call.peer(), status);
    case Verdict::kFinal:
    case Verdict::kBusy:
    case Verdict::kUnknown:
      return;
  }
}

bool CallHost::TakeOwnerHint(BucketId bucket, const Owner& asked, const Status& status) {
  return discovery_.buckets().TakeOwnerHint(now(), bucket, asked, status);
}

void CallHost::TakeReplicaHints(const NodeName& replica, const Status& status) {
  const Hint& hint = status.hint();
  switch (Judge(status)) {
    case Verdict::kNotLeader:
      return discovery_.prober().OnNotLeader(replica, hint);
    case Verdict::kTopology:
      return discovery_.fetcher().NoteTopologyVersion(replica, hint.number.value_or(0));
    case Verdict::kReroute:
    case Verdict::kMoving:
    case Verdict::kFinal:
    case Verdict::kRefused:
    case Verdict::kBusy:
    case Verdict::kUnknown:
      return;
  }
}

Status CallHost::ReachLevel(std::uint32_t level) { return discovery_.buckets().ReachLevel(level); }

void CallHost::AskOwners(ShardUid contradicted) { discovery_.feeds().AskOwners(contradicted); }

void CallHost::AskReplicas(ShardUid shard) { discovery_.prober().AskReplicas(shard); }

void CallHost::AskTopology() { discovery_.fetcher().AskTopology(discovery_.health()); }

void CallHost::NoteSilence(const NodeName& replica) { discovery_.prober().NoteSilence(replica); }

void CallHost::NoteUnreachable(const NodeName& replica) {
  discovery_.prober().NoteUnreachable(replica);
}

void CallHost::NoteRejection(std::string_view limit) { rejections_.Add(std::string(limit), now()); }

std::string CallHost::ShardName(ShardUid shard) const {
  return discovery_.topology().ShardName(shard);
}

void CallHost::ScheduleFlush() { scheduler_.ScheduleFlush(); }

SendResult CallHost::SendMapRun(const NodeName& replica, const v1::MapRun& run) {
  discovery_.prober().OnActivity(now(), replica);
  v1::NodeMessage message;
  *message.mutable_map_run() = run;
  message.mutable_map_run()->set_topology_version(discovery_.topology().version().value());
  message.mutable_map_run()->set_required_drops(discovery_.topology().required_drops());
  return sender_.Send(replica, std::move(message));
}

}  // namespace etalon::router
