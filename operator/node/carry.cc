// Carrying out actions: those of processes and records are the platform's; the others are calls to
// leaders.
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "operator/node/node.h"
#include "operator/node/requests.h"
#include "operator/plan/view.h"
#include "proto/wire.h"

namespace etalon::controller {
namespace {

constexpr Duration kFirstRetry = std::chrono::milliseconds(100);
constexpr Duration kFirstRouterPause = std::chrono::seconds(15);
constexpr Duration kLongestRouterPause = std::chrono::minutes(5);

Status StatusOf(const Result<v1::AdminResponse>& response) {
  if (!response.ok()) return response.status();
  return FromProto(response.value().status());
}

Status FirstFailure(const std::map<std::string, Status>& answers) {
  for (const auto& [address, status] : answers) {
    if (!status.ok()) return status.Annotate(address);
  }
  return OkStatus();
}

// No answer, or not now: as opposed to a refusal.
bool MayPass(const Status& status) {
  return status.code() == Code::kUnavailable || status.code() == Code::kDeadlineExceeded ||
         status.code() == Code::kResourceExhausted;
}

}  // namespace

void Node::Finish(const std::string& key, const Status& status) {
  pending_.OnFinished(key);
  if (status.ok()) {
    pauses_.erase(key);
    log_.Info("done", {Collection(), {"action", key}});
  } else {
    const SteadyTime now = clock_.Now();
    Pause& pause = pauses_
                       .try_emplace(key, Pause{{status.message(), now, 0},
                                               Backoff(kFirstRetry, options_.retry_cap),
                                               now})
                       .first->second;
    pause.failure.sentence = status.message();
    pause.failure.conflict = status.code() == Code::kAlreadyExists;
    ++pause.failure.times;
    pause.until = now + pause.backoff.Next(random_);
    log_.Warning("failed", {Collection(),
                            {"action", key},
                            {"times", pause.failure.times},
                            {"why", status.ToString()}});
  }
  WakeAt(clock_.Now() + options_.after_action);
}

void Node::Carry(const Action& action) {
  const std::string key = Key(action);
  v1::AdminRequest request;
  if (const auto* form = std::get_if<Form>(&action)) {
    *request.mutable_form() = seen_.forms.value().at(form->shard);
    return AskReplicas(form->replicas, std::move(request), key);
  }
  if (const auto* apply = std::get_if<ApplyTopology>(&action)) return CarryTopology(*apply, key);
  if (const auto* gone = std::get_if<DeleteShard>(&action)) return CarryDelete(*gone, key);
  if (const auto* push = std::get_if<PushTopology>(&action)) return CarryPush(*push, key);
  if (const auto* apply = std::get_if<ApplyAddresses>(&action)) {
    *request.mutable_apply_addresses()->mutable_topology() = apply->topology;
    return AskReplicas(apply->replicas, std::move(request), key);
  }
  if (const auto* apply = std::get_if<ApplySettings>(&action)) return CarrySettings(*apply, key);
  if (const auto* check = std::get_if<CheckFunctions>(&action)) return CarryCheck(*check, key);
  if (const auto* fetch = std::get_if<FetchFunctions>(&action)) return CarryFetch(*fetch, key);
  if (const auto* change = std::get_if<ChangeMember>(&action))
    return AskLeader(change->shard, RequestFor(*change), key);
  if (const auto* transfer = std::get_if<TransferLeader>(&action)) {
    request.mutable_transfer_leader()->set_to(transfer->to);
    return AskLeader(transfer->shard, std::move(request), key);
  }
  if (const auto* split = std::get_if<Split>(&action)) {
    request.mutable_split()->set_task(split->task);
    request.mutable_split()->set_target(split->target.value());
    return AskLeader(split->source, std::move(request), key);
  }
  if (const auto* abort = std::get_if<AbortSplit>(&action)) {
    request.mutable_abort_split()->set_task(abort->task);
    request.mutable_abort_split()->set_why(abort->why);
    return AskLeader(abort->source, std::move(request), key);
  }
  if (const auto* raise = std::get_if<RaiseFormat>(&action)) {
    request.mutable_raise_format()->set_format(raise->format);
    return AskLeader(raise->shard, std::move(request), key);
  }
  if (const auto* verify = std::get_if<Verify>(&action)) {
    request.mutable_verify();
    return AskReplicas({verify->replica}, std::move(request), key);
  }
  if (const auto* rebuild = std::get_if<Rebuild>(&action)) {
    request.mutable_rebuild()->set_shard(rebuild->shard.value());
    request.mutable_rebuild()->set_member(rebuild->member.value());
    return AskReplicas({rebuild->replica}, std::move(request), key);
  }
  if (const auto* retire = std::get_if<Retire>(&action)) {
    request.mutable_retire();
    return AskLeader(retire->shard, std::move(request), key);
  }
  // The next process is not to blame for the silence of this one.
  if (const auto* restart = std::get_if<RestartRouter>(&action);
      restart != nullptr && silent_since_.erase(restart->name) != 0) {
    const SteadyTime now = clock_.Now();
    if (now > next_router_restart_ + kLongestRouterPause) router_restart_pause_ = {};
    router_restart_pause_ =
        std::clamp(2 * router_restart_pause_, kFirstRouterPause, kLongestRouterPause);
    next_router_restart_ = now + router_restart_pause_;
  }
  CarryOnPlatform(action, key);
}

void Node::CarryOnPlatform(const Action& action, const std::string& key) {
  platform_.Carry(clock_.Now(), action,
                  tasks_.Bind([this, key](const Status& status) { Finish(key, status); }));
}

Callee Node::StorageNamed(const std::string& name) const {
  return {seen_.storages.value().at(name).process.asked_at(), Named(name)};
}

Callee Node::LeaderOf(ShardUid shard) const {
  const auto leader = derived_.leaders.find(shard);
  return leader == derived_.leaders.end() ? Callee{"", Named("")} : StorageNamed(leader->second);
}

SharedRequest Node::ForAction(v1::AdminRequest request) const {
  request.set_timeout_millis(static_cast<std::uint32_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(options_.act_timeout).count()));
  return SharedRequest(std::move(request));
}

void Node::AskLeader(ShardUid shard, v1::AdminRequest request, const std::string& key) {
  const Callee leader = LeaderOf(shard);
  commands_.AskStorage(leader, ForAction(std::move(request)), options_.act_timeout,
                       [this, key, address = leader.address](const Result<v1::AdminResponse>& r) {
                         Finish(key, FirstFailure({{address, StatusOf(r)}}));
                       });
}

void Node::AskAll(const std::vector<Callee>& storages, const SharedRequest& request,
                  UniqueFunction<void(Answers)> done) {
  struct Gather {
    std::size_t open = 0;
    Answers answers;
    UniqueFunction<void(Answers)> done;
  };
  auto gather = std::make_shared<Gather>();
  gather->open = storages.size();
  gather->done = std::move(done);
  for (const Callee& storage : storages) {
    declarations_.AskStorage(
        storage, request, options_.act_timeout,
        [gather, address = storage.address](const Result<v1::AdminResponse>& r) {
          gather->answers[address] = StatusOf(r);
          if (--gather->open == 0) gather->done(std::move(gather->answers));
        });
  }
}

void Node::AskReplicas(const std::vector<std::string>& replicas, v1::AdminRequest request,
                       const std::string& key) {
  std::vector<Callee> storages;
  storages.reserve(replicas.size());
  for (const std::string& replica : replicas) storages.push_back(StorageNamed(replica));
  AskAll(storages, ForAction(std::move(request)),
         [this, key](const Answers& answers) { Finish(key, FirstFailure(answers)); });
}

void Node::CarrySettings(const ApplySettings& action, const std::string& key) {
  if (!derived_.settings.contains(action.version)) {
    v1::AdminRequest request;
    *request.mutable_apply_settings()->mutable_settings() =
        seen_.settings.value().at(action.version);
    derived_.settings.emplace(action.version, ForAction(std::move(request)));
  }
  AskAll({LeaderOf(action.shard)}, derived_.settings.at(action.version),
         [this, key](const Answers& answers) { Finish(key, FirstFailure(answers)); });
}

void Node::CarryPush(const PushTopology& action, const std::string& key) {
  const auto shared =
      derived_.topologies.try_emplace(action.version, seen_.topologies.value().at(action.version));
  declarations_.PushTopology(
      {seen_.routers.value().at(action.router).process.asked_at(), Named(action.router)},
      shared.first->second, options_.act_timeout,
      [this, key](const Status& status) { Finish(key, status); });
}

void Node::CarryTopology(const ApplyTopology& action, const std::string& key) {
  std::vector<Callee> leaders;
  leaders.reserve(action.shards.size());
  for (const ShardUid shard : action.shards) leaders.push_back(LeaderOf(shard));
  v1::AdminRequest request;
  *request.mutable_apply_topology()->mutable_topology() =
      seen_.topologies.value().at(action.version);
  request.mutable_apply_topology()->set_dry_run(true);
  const SharedRequest dry = ForAction(std::move(request));
  AskAll(leaders, dry, [this, key, leaders, dry](const Answers& answers) mutable {
    for (const auto& [address, status] : answers) {
      // Whoever refuses it stops it for all; whoever cannot be asked now gets it later.
      if (!status.ok() && !MayPass(status)) return Finish(key, status);
    }
    std::erase_if(leaders, [&](const Callee& leader) { return !answers.at(leader.address).ok(); });
    if (leaders.empty()) return Finish(key, FirstFailure(answers));
    v1::AdminRequest commit = dry.get();
    commit.mutable_apply_topology()->set_dry_run(false);
    AskAll(leaders, SharedRequest(std::move(commit)),
           [this, key](const Answers& results) { Finish(key, FirstFailure(results)); });
  });
}

void Node::CarryDelete(const DeleteShard& action, const std::string& key) {
  if (seen_.doomed.value().contains(action.shard)) return CarryOnPlatform(action, key);
  v1::AdminRequest request;
  request.mutable_info();
  commands_.AskStorage(
      LeaderOf(action.shard), SharedRequest(std::move(request)), options_.act_timeout,
      [this, action, key](const Result<v1::AdminResponse>& response) {
        if (Status status = StatusOf(response); !status.ok()) return Finish(key, status);
        const v1::InfoResponse& info = response.value().info();
        const bool empty = info.formed() && info.retired() && info.lease() && RowsOf(info) == 0 &&
                           ShardUid(info.shard()) == action.shard;
        if (!empty) {
          return Finish(key, FailedPrecondition(
                                 Reason::kNonEmpty,
                                 fmt::format("cannot delete {}: it is not confirmed to be empty",
                                             action.name)));
        }
        CarryOnPlatform(action, key);
      });
}

}  // namespace etalon::controller
