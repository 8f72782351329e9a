#include "router/node/watch_steps.h"

#include <utility>
#include <vector>

#include "proto/wire.h"
#include "router/call/choose.h"
#include "router/call/target.h"

namespace etalon::router {

Status WatchSteps::Admit(SteadyTime now, const NodeName& client, std::uint64_t request,
                         v1::WatchStep step) {
  if (steps_.size() >= kMaxSteps) return ResourceExhausted("too many watchers wait: back off");
  const std::uint64_t id = ++last_id_;
  const Duration delay = std::chrono::milliseconds(step.delay_millis());
  steps_.emplace(id, Step{client, request, std::move(step)});
  if (delay == Duration::zero()) {
    Run(now, id);
  } else {
    alarms_.Set(id, now + delay);
  }
  return OkStatus();
}

void WatchSteps::Run(SteadyTime now, std::uint64_t id) {
  Step& step = steps_.at(id);
  if (step.step.has_topology()) return Finish(id, DescribeTopology(step.step));
  if (!step.step.has_request()) return Finish(id, v1::WatchStepResult());
  const Result<NodeName> replica = ChooseFor(step.step);
  if (!replica.ok()) return Finish(id, replica.status());
  v1::NodeMessage message;
  *message.mutable_journal_request() = step.step.request();
  message.mutable_journal_request()->set_id(id);
  if (sender_.Send(*replica, std::move(message)) != SendResult::kQueued) {
    return Finish(id, Unavailable(Reason::kNone, "replica " + *replica + " cannot be reached"));
  }
  step.replica = *replica;
  alarms_.Set(id, now + std::chrono::milliseconds(step.step.request().wait_millis()) + kTimeout);
}

Result<v1::WatchStepResult> WatchSteps::DescribeTopology(const v1::WatchStep& step) {
  if (directory().version().value() < step.topology()) {
    discovery_.fetcher().AskTopology(discovery_.health());
    return Unavailable(Reason::kStaleTopology, "this router has not loaded the newest one");
  }
  v1::WatchStepResult result;
  if (step.has_target()) {
    ETALON_ASSIGN_OR_RETURN(
        const RoutingValue value,
        RoutingValueOf(step.target(), directory(), discovery_.buckets().table().modulus()));
    // Stored keys hold only this much of a routing value.
    result.set_routing_value(value.value() % (std::uint64_t{directory().bucket_count()} << 32U));
  }
  *result.mutable_topology() = directory().topology();
  result.mutable_topology()->set_deployment(deployment_.value());
  for (v1::ShardInfo& shard : *result.mutable_topology()->mutable_shards()) shard.clear_replicas();
  return result;
}

Result<NodeName> WatchSteps::ChooseFor(v1::WatchStep& step) {
  v1::JournalRequest& request = *step.mutable_request();
  if (request.cursor().shard() == 0) {
    const auto owner =
        discovery_.buckets().table().Find(RoutingValue(request.filter().routing_value()));
    if (!owner || step.failures() > 0) discovery_.feeds().AskOwners(ShardUid());
    if (!owner) return Unavailable(Reason::kNoRouteToBucket, "its owner is not known");
    request.mutable_cursor()->set_shard(owner->shard.value());
  }
  const ShardUid shard(request.cursor().shard());
  if (directory().Find(shard) == nullptr) {
    discovery_.fetcher().AskTopology(discovery_.health());
    return Unavailable(Reason::kStaleTopology, "it is not in this router's topology");
  }
  // A read tries the nearest replica first. After that, the leader alternates with all replicas.
  const bool reads = request.kind() == v1::JournalRequest::READ;
  if (!reads || step.failures() % 2 == 1) {
    if (const auto leader = discovery_.health().UsableLeader(shard)) return *leader;
    discovery_.prober().AskReplicas(shard);
    if (!reads) return Unavailable(Reason::kMissingMaster, "it has no leader");
  }
  const std::vector<Candidate>& candidates = discovery_.health().Candidates(shard);
  const v1::Mode mode = step.failures() == 0 ? v1::MODE_RO : v1::MODE_BRO;
  const auto chosen = ChooseReplica(candidates, mode, step.failures() / 2, {});
  if (!chosen) return Unavailable(Reason::kUnreachableReplicaset, "none of its replicas responds");
  return candidates[*chosen].name;
}

void WatchSteps::OnResponse(const NodeName& from, v1::JournalResponse response) {
  const std::uint64_t id = response.id();
  const auto step = steps_.find(id);
  if (step == steps_.end() || step->second.replica != from) return;
  discovery_.fetcher().NoteTopologyVersion(from, response.topology_version());
  if (directory().ShardOf(from) == nullptr) {
    return Finish(id, Unavailable(Reason::kStaleTopology, "replica " + from + " was removed"));
  }
  if (const Status status = FromProto(response.status()); status.reason() == Reason::kNonMaster) {
    discovery_.prober().OnNotLeader(from, status.hint());
  }
  // It may belong to a history that a forced recovery has ended.
  const ShardUid shard(step->second.step.request().cursor().shard());
  if (Term(response.term()) < discovery_.health().LeaderOf(shard).term) {
    return Finish(id, Unavailable(Reason::kNone, "replica " + from + " is in an outdated term"));
  }
  v1::WatchStepResult result;
  *result.mutable_response() = std::move(response);
  Finish(id, std::move(result));
}

void WatchSteps::OnPeerLost(const NodeName& peer) {
  std::vector<std::uint64_t> lost;
  for (const auto& [id, step] : steps_) {
    if (step.replica == peer) lost.push_back(id);
  }
  for (const std::uint64_t id : lost) {
    Finish(id, Unavailable(Reason::kNone, "replica " + peer + " does not respond"));
  }
}

void WatchSteps::OnWake(SteadyTime now) {
  for (const std::uint64_t id : alarms_.TakeDue(now)) {
    const NodeName& replica = steps_.at(id).replica;
    if (replica.empty()) {
      Run(now, id);
    } else {
      Finish(id, Unavailable(Reason::kNone, "replica " + replica + " did not respond in time"));
    }
  }
}

void WatchSteps::Finish(std::uint64_t id, Result<v1::WatchStepResult> result) {
  const Step step = std::move(steps_.extract(id).mapped());
  alarms_.Clear(id);
  v1::ClientResponse response;
  response.set_id(step.request);
  if (result.ok()) {
    *response.mutable_watch() = *std::move(result);
  } else {
    *response.mutable_status() = ToProto(result.status());
  }
  response.mutable_watch()->set_topology_version(directory().version().value());
  responder_.Reply(step.client, response);
}

}  // namespace etalon::router
