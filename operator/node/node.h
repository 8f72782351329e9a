// The operator's loop: observe, plan, act, and again. It keeps nothing that it could not observe
// again.
//
// Threads: everything on the executor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/logger.h"
#include "common/random.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/task_scope.h"
#include "operator/node/admin_port.h"
#include "operator/node/call_window.h"
#include "operator/node/options.h"
#include "operator/node/pending_actions.h"
#include "operator/node/platform.h"
#include "operator/node/security_driver.h"
#include "operator/plan/plan.h"

namespace etalon::controller {

class Node {
 public:
  using OnReport = std::function<void(const Report&)>;

  // `on_report` hears the report of every round.
  Node(const Clock& clock, Executor& executor, Random random, Logger& log, Platform& platform,
       AdminPort& admin, NodeOptions options, OnReport on_report);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Call it before SetSpec. `security` outlives the node. Without one, spec.security has no effect
  // and the report has no Secure condition.
  void SetSecurity(SecurityDriver& security) { security_ = &security; }
  // What is asked for from now on; the first one starts the loop.
  void SetSpec(CollectionSpec spec);
  // The user has written a spec that cannot be used. It holds until the next SetSpec.
  void OnSpecRejected() { spec_rejected_ = true; }
  const CollectionSpec* spec() const { return spec_ ? &*spec_ : nullptr; }  // null: none yet
  // Of the last round; and whether it differs from the one before.
  const Report& report() const { return last_; }
  bool news() const { return news_; }
  // Something that the platform observes has changed: no need to wait for the next round.
  void Wake();

 private:
  struct Pause {  // of an action that failed
    Failure failure;
    Backoff backoff;
    SteadyTime until;
  };

  void WakeAt(SteadyTime when);
  void BeginRound();
  void AskEverybody();
  void OnAnswered();
  // Tries `holders`, the storages that reported topology `version`, from the back.
  void FetchTopology(std::uint64_t version, std::vector<std::string> holders);
  void FindLeaders();
  void AskRebalancer();
  void EndRound();
  void Remember();
  void SetPolling(bool polling);
  Duration PollInterval() const;

  // carry.cc
  void Carry(const Action& action);
  void CarryOnPlatform(const Action& action, const std::string& key);
  LogField Collection() const {
    return {"collection", options_.log_name.empty() ? spec_->name : options_.log_name};
  }
  void Finish(const std::string& key, const Status& status);
  void AskReplicas(const std::vector<std::string>& replicas, v1::AdminRequest request,
                   const std::string& key);
  void CarrySettings(const ApplySettings& action, const std::string& key);
  void CarryPush(const PushTopology& action, const std::string& key);
  void CarryTopology(const ApplyTopology& action, const std::string& key);
  void CarryCheck(const CheckFunctions& action, const std::string& key);  // function_calls.cc
  void CarryFetch(const FetchFunctions& action, const std::string& key);  // function_calls.cc
  void CarryDelete(const DeleteShard& action, const std::string& key);
  void AskLeader(ShardUid shard, v1::AdminRequest request, const std::string& key);
  SharedRequest ForAction(v1::AdminRequest request) const;
  // Sends a declaration to all, and hands over what each answered, by address.
  using Answers = std::map<std::string, Status>;
  void AskAll(const std::vector<Callee>& storages, const SharedRequest& request,
              UniqueFunction<void(Answers)> done);
  // The process `name` of this deployment. It names no collection, because the planner must see
  // which one a process reports.
  Addressee Named(const std::string& name) const { return {{}, deployment_, name}; }
  // These two are valid during a round.
  Callee StorageNamed(const std::string& name) const;
  Callee LeaderOf(ShardUid shard) const;  // without an address: nobody is known to lead

  const Clock& clock_;
  Executor& executor_;
  Random random_;
  Logger& log_;
  Platform& platform_;
  SecurityDriver* security_ = nullptr;
  const NodeOptions options_;
  OnReport on_report_;
  std::optional<CollectionSpec> spec_;
  bool spec_rejected_ = false;
  // A round calls each process once, and an action is in flight once, which bounds their queues.
  CallWindow observations_;
  CallWindow declarations_;
  CallWindow commands_;

  Observed seen_;  // of this round; empty between rounds
  // What follows from `seen_` and many actions need. Empty between rounds.
  struct Derived {
    std::map<ShardUid, std::string> leaders;
    std::map<std::uint64_t, SharedRequest> settings;                  // by version
    std::map<std::uint64_t, SharedMessage<v1::Topology>> topologies;  // by version
  };
  Derived derived_;
  DeploymentId deployment_;
  SteadyTime round_began_;
  bool in_round_ = false;
  bool again_ = false;   // something happened during the round
  bool rests_ = false;   // there was nothing to do or to wait for in the last one
  bool called_ = false;  // somebody said that something has changed
  bool doubts_ = false;  // nobody did, and it rested: news of this round are looked at twice
  Duration pause_{};     // to the next round, unless all is at rest
  // This node counts in RoundCounters::polling.
  bool polling_ = false;
  std::size_t open_questions_ = 0;
  PendingActions pending_;
  std::map<std::string, Pause> pauses_;
  std::map<ShardUid, SteadyTime> led_;
  std::map<std::string, SteadyTime> silent_since_;  // routers, as their processes now are
  // The pause after the restart of an unresponsive router doubles while restarts do not help.
  Duration router_restart_pause_{};
  SteadyTime next_router_restart_;
  std::shared_ptr<const FunctionCheck> function_check_;
  std::shared_ptr<const v1::FunctionSet> fetched_functions_;
  std::shared_ptr<const v1::FunctionSet> restored_functions_;
  Report last_;
  SteadyTime planned_at_ = clock_.Now();  // Of `last_`.
  bool news_ = false;
  Executor::TimerId timer_ = 0;
  SteadyTime armed_ = SteadyTime::max();
  TaskScope tasks_;
};

}  // namespace etalon::controller
