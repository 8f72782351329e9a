#include "operator/node/node.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "operator/node/responses.h"
#include "proto/wire.h"

namespace etalon::controller {
namespace {

// What a router's response says about one storage, with the longest names.
constexpr std::size_t kRouteBytes = 256;
// So many storages are asked for a topology in one round.
constexpr std::size_t kTopologyAttempts = 3;
// The shortest period of rounds. A large collection changes all the time while it is created, and
// would otherwise occupy the executor that all collections share.
constexpr Duration kPeriodPerShard = std::chrono::milliseconds(1);
// All collections together poll about 100 times a second. Otherwise a few hundred that wait for
// the API server would fill the executor with rounds, and the calls that they wait for time out.
constexpr Duration kPeriodPerPollingNode = std::chrono::milliseconds(10);
// After a longer time between two rounds, the process was suspended and may have missed an edit.
constexpr Duration kLongestRoundInterval = std::chrono::minutes(1);

SharedRequest InfoRequest() {
  v1::AdminRequest request;
  request.mutable_info();
  return SharedRequest(std::move(request));
}

struct Unrecorded {
  std::uint64_t version = 0;
  std::vector<std::string> holders;
};

// The newest topology that storages have and the records do not, as when these are gone or were
// restored. It has no holders if there is none.
Unrecorded FindUnrecorded(const Observed& seen) {
  if (!seen.topologies.known() || !seen.storages.known()) return {};
  const Topologies& recorded = seen.topologies.value();
  Unrecorded out{recorded.empty() ? 1 : recorded.rbegin()->first + 1, {}};
  for (const auto& [name, storage] : seen.storages.value()) {
    const v1::InfoResponse* info = storage.info.get();
    if (info == nullptr || CollectionId(info->collection()) != seen.collection) continue;
    if (info->topology_version() > out.version) out = {info->topology_version(), {}};
    if (info->topology_version() == out.version) out.holders.push_back(name);
  }
  return out;
}

}  // namespace

Node::Node(const Clock& clock, Executor& executor, Random random, Logger& log, Platform& platform,
           AdminPort& admin, NodeOptions options, OnReport on_report)
    : clock_(clock),
      executor_(executor),
      random_(random),
      log_(log),
      platform_(platform),
      options_(options),
      on_report_(std::move(on_report)),
      observations_(admin, options.observations),
      declarations_(admin, options.declarations),
      commands_(admin, options.commands) {}

Node::~Node() {
  if (timer_ != 0) executor_.Cancel(timer_);
  SetPolling(false);
}

void Node::SetPolling(bool polling) {
  if (std::exchange(polling_, polling) != polling && options_.counters != nullptr)
    options_.counters->polling += polling ? 1 : -1;
}

Duration Node::PollInterval() const {
  if (options_.counters == nullptr) return pause_;
  return std::max(pause_,
                  std::min(kPeriodPerPollingNode * options_.counters->polling, options_.at_rest));
}

void Node::SetSpec(CollectionSpec spec) {
  spec_rejected_ = false;
  if (spec_ == spec) return;
  spec_ = std::move(spec);
  Wake();
}

void Node::Wake() {
  called_ = true;
  if (spec_) WakeAt(clock_.Now());
}

void Node::WakeAt(SteadyTime when) {
  if (in_round_) {
    again_ = again_ || when <= clock_.Now() + options_.after_action;
    return;
  }
  const Duration period = kPeriodPerShard * static_cast<Duration::rep>(last_.shards.size());
  if (period > options_.after_action) when = std::max(when, round_began_ + period);
  if (when >= armed_) return;
  if (timer_ != 0) executor_.Cancel(timer_);
  armed_ = when;
  timer_ = executor_.PostAt(when, tasks_.Bind([this] {
    timer_ = 0;
    armed_ = SteadyTime::max();
    BeginRound();
  }));
}

void Node::BeginRound() {
  in_round_ = true;
  again_ = false;
  const bool called = std::exchange(called_, false);
  doubts_ = rests_ && !called;
  round_began_ = clock_.Now();
  pending_.OnRoundBegun();
  seen_ = platform_.Observe(round_began_);
  deployment_ = seen_.deployment;
  if (security_ != nullptr) {
    seen_.security = security_->Observe(*spec_, seen_);
    if (seen_.security == nullptr) {
      // Without the credentials, every process would seem unreachable.
      in_round_ = false;
      seen_ = Observed();
      return WakeAt(round_began_ + options_.while_waiting);
    }
  }
  open_questions_ = 1;  // this function's own
  AskEverybody();
  OnAnswered();
}

// Answers that come after the round ended would be of the past; the port's time-out ends the round,
// so there are none.
void Node::AskEverybody() {
  const Duration timeout = rests_ ? options_.ask_timeout_at_rest : options_.ask_timeout;
  std::size_t routes = 0;
  if (auto* storages = seen_.storages.get()) {
    routes = storages->size();
    const SharedRequest request = InfoRequest();
    for (auto& [name, storage] : *storages) {
      if (storage.process.state != ProcessState::kUp || storage.process.asked_at().empty())
        continue;
      ++open_questions_;
      observations_.AskStorage({storage.process.asked_at(), Named(name)}, request, timeout,
                               [this, info = &storage.info](Result<v1::AdminResponse> r) {
                                 if (r.ok() && r->has_info()) {
                                   *info = ForPlanner(std::move(*r->mutable_info()));
                                 } else {
                                   *info = Seen<v1::InfoResponse>::Unknown(r.status().ToString());
                                 }
                                 OnAnswered();
                               });
    }
  }
  if (auto* routers = seen_.routers.get()) {
    for (auto& [name, router] : *routers) {
      if (router.process.state != ProcessState::kUp || router.process.asked_at().empty()) continue;
      ++open_questions_;
      observations_.AskRouter(
          {router.process.asked_at(), Named(name)}, router.process.zone, routes * kRouteBytes,
          timeout, [this, info = &router.info](Result<v1::RouterInfoResponse> r) {
            if (r.ok()) {
              *info = ForPlanner(std::move(*r));
            } else {
              *info = Seen<v1::RouterInfoResponse>::Unknown(r.status().ToString());
            }
            OnAnswered();
          });
    }
  }
}

void Node::OnAnswered() {
  if (--open_questions_ > 0) return;
  auto [version, holders] = FindUnrecorded(seen_);
  if (holders.empty()) return AskRebalancer();
  // Each round starts elsewhere, so that a few broken storages cannot block every round.
  std::rotate(holders.begin(),
              holders.begin() + static_cast<std::ptrdiff_t>(random_.Below(holders.size())),
              holders.end());
  holders.resize(std::min(holders.size(), kTopologyAttempts));
  FetchTopology(version, std::move(holders));
}

void Node::FetchTopology(std::uint64_t version, std::vector<std::string> holders) {
  const Callee holder = StorageNamed(holders.back());
  v1::AdminRequest request;
  request.mutable_info()->set_with_topology(true);
  request.mutable_info()->set_newer_than(version - 1);
  observations_.AskStorage(
      holder, SharedRequest(std::move(request)), options_.act_timeout,
      [this, version, holders = std::move(holders)](Result<v1::AdminResponse> r) mutable {
        const std::string name = std::move(holders.back());
        holders.pop_back();
        if (r.ok() && r->info().topology().version() >= version &&
            CollectionId(r->info().collection()) == seen_.collection) {
          seen_.storages.get()->at(name).info = ForPlanner(std::move(*r->mutable_info()));
          return AskRebalancer();
        }
        if (!holders.empty()) return FetchTopology(version, std::move(holders));
        // The records are known to be incomplete, so nothing may be planned from them.
        const Status cause = r.ok() ? FromProto(r->status()) : r.status();
        seen_.topologies = Seen<Topologies>::Unknown(
            fmt::format("topology {} is not on record, and {} did not return it{}", version, name,
                        cause.ok() ? "" : ": " + cause.ToString()));
        AskRebalancer();
      });
}

void Node::FindLeaders() {
  derived_ = {};
  if (!seen_.storages.known()) return;
  std::map<ShardUid, std::uint64_t> terms;
  for (const auto& [name, storage] : seen_.storages.value()) {
    const v1::InfoResponse* info = storage.info.get();
    if (info == nullptr || !info->lease() || ShardUid(info->shard()) != storage.uid) continue;
    std::uint64_t& term = terms[storage.uid];
    if (info->term() <= term) continue;
    term = info->term();
    derived_.leaders[storage.uid] = name;
  }
}

// Where it runs is known once the storages have said who leads.
void Node::AskRebalancer() {
  FindLeaders();
  const auto* settings = seen_.settings.get();
  if (settings == nullptr || settings->empty()) return EndRound();
  const Callee runner = LeaderOf(ShardUid(settings->rbegin()->second.rebalancer()));
  if (runner.address.empty()) return EndRound();
  v1::AdminRequest request;
  request.mutable_rebalancer_state();
  observations_.AskStorage(runner, SharedRequest(std::move(request)),
                           rests_ ? options_.ask_timeout_at_rest : options_.ask_timeout,
                           [this](Result<v1::AdminResponse> r) {
                             if (r.ok() && r->has_rebalancer_state())
                               seen_.rebalancer = std::move(*r->mutable_rebalancer_state());
                             EndRound();
                           });
}

void Node::Remember() {
  const SteadyTime now = clock_.Now();
  // Between two looks at rest more time goes by than an election takes. Who led then did so until
  // now.
  for (const ShardReport& shard : last_.shards) {
    if (!shard.leader.empty()) led_[shard.uid] = now;
  }
  if (const auto* storages = seen_.storages.get()) {
    for (const auto& [name, storage] : *storages) {
      if (storage.info.known() && storage.info.value().lease()) led_[storage.uid] = now;
    }
  }
  if (auto* routers = seen_.routers.get()) {
    // One that is gone leaves nothing behind for the next of its name.
    std::map<std::string, SteadyTime> silent;
    for (auto& [name, router] : *routers) {
      if (router.process.state != ProcessState::kUp || router.info.known()) continue;
      const auto before = silent_since_.find(name);
      router.silent_since = before == silent_since_.end() ? now : before->second;
      silent.emplace(name, router.silent_since);
    }
    silent_since_ = std::move(silent);
  }
  seen_.next_router_restart = next_router_restart_;
  seen_.function_check = function_check_;
  seen_.fetched_functions = fetched_functions_;
  seen_.restored_functions = restored_functions_;
  seen_.led = led_;
  seen_.last = last_;
  for (const auto& [key, pause] : pauses_) seen_.failures.emplace(key, pause.failure);
}

void Node::EndRound() {
  Remember();
  const SteadyTime now = clock_.Now();
  seen_.spec_in_doubt = spec_rejected_ || now - planned_at_ > kLongestRoundInterval;
  PlanOutput plan = Plan(*spec_, seen_, now);
  if (security_ != nullptr && plan.replicas) security_->Expect(*std::move(plan.replicas));
  const bool news = plan.report != last_;
  // On a busy machine a storage may have slept as long as nobody asked it.
  if (doubts_ && news) {
    rests_ = in_round_ = false;
    seen_ = Observed();  // The next round would otherwise hold two observations for a moment.
    return WakeAt(now + options_.after_action);
  }
  news_ = news;
  planned_at_ = now;
  last_ = std::move(plan.report);
  on_report_(last_);
  std::set<std::string> planned;
  for (const Action& action : plan.actions) planned.insert(Key(action));
  for (auto it = pauses_.begin(); it != pauses_.end();)
    it = planned.contains(it->first) ? std::next(it) : pauses_.erase(it);

  if (options_.counters != nullptr) {
    ++(pauses_.empty() ? options_.counters->ok : options_.counters->failed);
    options_.counters->seconds.Add(now - round_began_);
  }

  bool acted = false;
  SteadyTime next = plan.wake_at;
  for (const Action& action : plan.actions) {
    const std::string key = Key(action);
    if (pending_.Blocks(action)) continue;
    if (const auto pause = pauses_.find(key); pause != pauses_.end() && now < pause->second.until) {
      next = std::min(next, pause->second.until);
      continue;
    }
    pending_.OnStarted(action);
    Carry(action);
    acted = true;
  }
  const bool rest = plan.actions.empty() && last_.waits.empty();
  // What an action leads to is mostly there soon, and else after a while.
  pause_ = acted || again_ ? options_.after_action : std::min(2 * pause_, options_.while_waiting);
  // Collections that began together do not go on so: a change would wait for all of them.
  const Duration longest =
      options_.RestInterval(seen_.storages.known() ? seen_.storages.value().size() : 0);
  const Duration at_rest = random_.Between(longest * 3 / 4, longest);
  rests_ = rest && !acted && !again_;
  SetPolling(!rests_);
  next = std::min(next, now + (rests_ ? at_rest : PollInterval()));
  in_round_ = false;
  seen_ = Observed();  // most of the time nothing happens, and there are many collections
  derived_ = {};
  WakeAt(std::max(next, now + options_.after_action));
}

}  // namespace etalon::controller
