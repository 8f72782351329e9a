#include "engine/transfer/move_pace.h"

#include <algorithm>

#include "engine/transfer/move_meter.h"

namespace etalon::transfer {

void MovePace::SetBudget(std::uint64_t rate, SteadyTime probe_end) {
  own_budget_ = rate;
  probe_end_ = probe_end;
}

void MovePace::OnProgress(ShardUid target, const v1::Progress& progress, SteadyTime now) {
  // Version 0.3.0 has no budget, and says only whether it serves calls.
  const std::uint64_t budget =
      std::max<std::uint64_t>(progress.budget(), progress.serves_calls() ? 1 : 0);
  const bool other_is_lower = LowerRate(budget, target_budget_) != budget;
  if (target != target_ && other_is_lower && now < target_expires_) return;
  target_ = target;
  target_budget_ = budget;
  target_expires_ = now + kStallTime;
}

void MovePace::Update(const v1::Settings& settings, std::size_t replicas, SteadyTime now) {
  const std::uint64_t budget = LowerRate(own_budget_, now < target_expires_ ? target_budget_ : 0);
  min_rate_ = unit_ * kMinRates.at(std::clamp<std::size_t>(replicas, 1, kMinRates.size()) - 1);
  rate_ = budget == 0 || settings.full_speed() ? 0 : std::max(budget, min_rate_);
  limit_ = settings.max_transfer_bytes_per_second();
  bucket_.SetRate(LowerRate(rate_, limit_), now);
}

}  // namespace etalon::transfer
