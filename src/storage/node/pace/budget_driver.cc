#include "storage/node/pace/budget_driver.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/transfer/rate.h"

namespace etalon::storage {

BudgetController::Sample BudgetDriver::TakeSample(SteadyTime due) {
  const SteadyTime now = node_.Now();
  const SteadyTime since = std::exchange(sampled_at_, now);
  const Stats::CallWaits waits = std::exchange(node_.stats.call_waits, {});
  const std::uint64_t spent = node_.budget.spent_bytes();
  // The first third of a probe still sees the work and the queues from before it.
  const SteadyTime probe_end = node_.budget.AfterProbe(since - BackgroundBudget::kProbeLength / 3);
  return {.elapsed = now - since,
          .calls = waits.calls,
          .call_time = waits.time,
          .timer_lag = now - due,
          .work_bytes = spent - std::exchange(spent_bytes_, spent),
          .probe = probe_end >= now};
}

void BudgetDriver::OnTick(SteadyTime due, MemberId leader) {
  const SteadyTime now = node_.Now();
  BudgetController::Sample sample = TakeSample(due);
  std::uint64_t peer_budget = 0;
  UnixTime wall = node_.env.clock.WallNow();
  for (const auto& [member, report] : link_.liveness().reports()) {
    if (!link_.liveness().IsAlive(member, now)) continue;
    sample.peer_work_rate = std::max(sample.peer_work_rate, report.work_rate);
    peer_budget = transfer::LowerRate(peer_budget, report.budget);
    if (member != leader) continue;
    // A follower must pause together with its leader, even if their clocks differ.
    wall = report.wall + std::chrono::floor<UnixTime::duration>(now - report.received_at);
  }
  controller_.OnSample(sample);
  node_.budget.SetRate(transfer::LowerRate(controller_.rate(), peer_budget));
  node_.budget.AlignProbes(wall);
  // Followers hear only from their leader. If they repeated its report, it could never rise again.
  const bool leads = leader == node_.identity.member;
  link_.SetBackgroundWork(leads ? node_.budget.rate() : controller_.rate(),
                          controller_.work_rate());
}

}  // namespace etalon::storage
