// Inside of Plan(): one pass over the observations, step by step. The order of the steps is the
// order of the actions; no step depends on an action of another having been carried out, only on
// what was observed.
#include "operator/plan/plan.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "operator/plan/addresses.h"
#include "operator/plan/archive.h"
#include "operator/plan/changes.h"
#include "operator/plan/format.h"
#include "operator/plan/forms.h"
#include "operator/plan/functions.h"
#include "operator/plan/leader_balance.h"
#include "operator/plan/leaders.h"
#include "operator/plan/lost_replicas.h"
#include "operator/plan/membership.h"
#include "operator/plan/preconditions.h"
#include "operator/plan/problems.h"
#include "operator/plan/processes.h"
#include "operator/plan/quorum.h"
#include "operator/plan/readiness.h"
#include "operator/plan/removal.h"
#include "operator/plan/repairs.h"
#include "operator/plan/report.h"
#include "operator/plan/restore.h"
#include "operator/plan/rolls.h"
#include "operator/plan/routers.h"
#include "operator/plan/scale.h"
#include "operator/plan/settings.h"
#include "operator/plan/space_drops.h"
#include "operator/plan/spaces.h"
#include "operator/plan/splits.h"
#include "operator/plan/steps.h"
#include "operator/plan/topology.h"
#include "operator/plan/view.h"
#include "operator/plan/volume_growth.h"

namespace etalon::controller {
namespace {

bool CreatesTopology(const Steps& steps) {
  return std::any_of(steps.actions.begin(), steps.actions.end(), [](const Action& action) {
    return std::holds_alternative<CreateTopology>(action);
  });
}

bool StartsProcess(const Action& action) {
  return std::holds_alternative<StartStorage>(action) ||
         std::holds_alternative<StartRouter>(action);
}

// Returns `steps`, followed by the result of every part that changes the collection. A rule that
// concerns the actions of several parts belongs here.
Steps PlanChanges(const CollectionSpec& spec, const Observed& seen, const View& view,
                  const FormatPlan& format, const RestorePlan& restore,
                  const FunctionsPlan& functions, const Repairs& repairs, const DropPlan& drops,
                  SteadyTime now, Steps steps) {
  const Splits splits = SurveySplits(spec, view);
  steps.Append(StartStorages(spec, seen, view, now));
  steps.Append(StopStrays(view));
  steps.Append(PlanTopology(spec, seen, view, format, restore, functions, drops));
  steps.WakeAt(drops.wake_at);
  steps.Append(PlanSettings(spec, seen, view, functions, splits, now));
  steps.Append(PlanRouters(spec, seen, view, now));
  steps.Append(PlanForms(seen, view, format, restore));

  AddressPlan addresses = SpreadAddresses(seen, view, CreatesTopology(steps));
  if (addresses.holds_starts) std::erase_if(steps.actions, StartsProcess);
  if (addresses.action) steps.Do(std::move(*addresses.action));

  steps.Append(SpreadTopology(view));
  steps.Append(SpreadSettings(view));
  steps.Append(PlanDeclarations(seen));
  steps.Append(PlanMembers(spec, view, repairs));
  steps.Append(repairs.steps);
  steps.Append(PlanSplits(spec, view, splits));
  steps.Append(RetireVictims(spec, view, splits));
  steps.Append(DeleteRemoved(spec, seen, view));
  steps.Append(RollStorages(seen, view));
  steps.Append(PlanLeaderZones(spec, view, steps.actions));

  if (functions.action) steps.Do(*functions.action);
  if (functions.wait) steps.WaitFor(*functions.wait);
  for (const Action& action : restore.actions) steps.Do(action);
  if (restore.wait) steps.WaitFor(*restore.wait);
  steps.WakeAt(restore.wake_at);
  if (seen.security != nullptr && seen.security->users_pending) {
    steps.WaitFor("user secrets", "waiting for the users' Secrets to be up to date", "",
                  "see the Secure condition");
  }
  if (steps.actions.empty() && steps.waits.empty()) steps.Append(AwaitService(seen, view));
  if (steps.actions.empty() && steps.waits.empty())
    steps.Append(BalanceLeaders(spec, seen, view, now));
  return KeepQuorums(spec, view, KeepLeadersReachable(view, std::move(steps)));
}

std::optional<ReplicasByShard> ReplicasToSecure(const CollectionSpec& spec, const Observed& seen,
                                                const View& view) {
  if (seen.security == nullptr || !(spec.security || seen.security->mounted)) return std::nullopt;
  ReplicasByShard replicas;
  for (const ShardView& shard : view.shards()) {
    for (const ReplicaView& replica : shard.replicas) replicas[shard.name].insert(replica.name);
  }
  return replicas;
}

}  // namespace

PlanOutput Plan(const CollectionSpec& spec, const Observed& observed, SteadyTime now) {
  View view(spec, observed);
  const FormatPlan format = PlanFormat(spec, observed, view);
  const RestorePlan restore = PlanRestore(spec, observed, view, format, now);
  const FunctionsPlan functions = PlanFunctions(spec, observed, view, format, restore);
  const Repairs repairs =
      PlanLostReplicas(spec, observed, view, PlanRepairs(spec, observed, view, now));
  const Growth growth = PlanGrowth(spec, observed, view, now);
  DropPlan drops = PlanDrops(spec, observed, view, now);
  auto [refused, steps] = CheckPreconditions(spec, observed, view, format);

  PlanOutput out;
  ScaleDownPlan scale_down;
  if (refused.empty()) {
    scale_down = ChooseVictims(spec, view);
    // This is the only change to the view. The parts above still saw the victims as Role::kKeep.
    for (const std::size_t victim : scale_down.victims) view.shards()[victim].role = Role::kVictim;
    if (!spec.paused) {
      steps.Append(growth.steps);
      steps = PlanChanges(spec, observed, view, format, restore, functions, repairs, drops, now,
                          std::move(steps));
    }
    out.replicas = ReplicasToSecure(spec, observed, view);
  }

  std::vector<Problem> problems = FindProblems(spec, observed, view);
  problems.insert(problems.begin(), repairs.problems.begin(), repairs.problems.end());
  if (growth.problem) problems.push_back(*growth.problem);
  if (restore.problem) problems.push_back(*restore.problem);
  for (Problem& found : FindSpaceProblems(spec, view, format, restore)) {
    problems.push_back(std::move(found));
  }
  problems.insert(problems.end(), drops.notices.begin(), drops.notices.end());
  std::optional<ChangesReport> changes = ReportChanges(spec, view, format, &problems);
  // Nothing else tells the operator when a pending problem has lasted too long, or has ended.
  if (std::any_of(problems.begin(), problems.end(),
                  [](const Problem& p) { return p.severity == Problem::kPending; })) {
    steps.WakeAt(now + std::chrono::seconds(1));
  }
  const ArchivePlan archive = PlanArchive(spec, observed, view, now);
  const Decisions decided{
      format,   restore, functions, repairs, refused, scale_down.down_blocked,
      problems, steps,   archive,
  };
  out.report = MakeReport(spec, observed, view, decided, now);
  out.report.spaces = std::move(drops.report);
  out.report.changes = std::move(changes);
  out.report.filling_since = growth.filling_since;
  out.report.asked_to_lead = AskedToLead(observed, steps.actions, now);
  // These come after the report, because Ready does not wait for them.
  if (refused.empty() && !spec.paused) steps.Append(archive.steps);
  out.actions = std::move(steps.actions);
  out.wake_at = steps.wake_at;
  return out;
}

}  // namespace etalon::controller
