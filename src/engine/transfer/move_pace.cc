#include "engine/transfer/move_pace.h"

#include <algorithm>
#include <chrono>

#include "engine/transfer/move_meter.h"

namespace etalon::transfer {
namespace {

// A move counts as at most this far ahead of its minimum rate, or behind it. It starts ahead, so
// that it need not disturb the calls to make up for a short delay.
constexpr Duration kLongestLead = std::chrono::seconds(5);

}  // namespace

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

void MovePace::SetActive(bool active, SteadyTime now) {
  idle_since_ = active ? SteadyTime::max() : std::min(idle_since_, now);
}

void MovePace::Update(const v1::Settings& settings, std::size_t replicas, SteadyTime now) {
  const std::uint64_t budget = LowerRate(own_budget_, now < target_expires_ ? target_budget_ : 0);
  min_rate_ = unit_ * kMinRates.at(std::clamp<std::size_t>(replicas, 1, kMinRates.size()) - 1);
  limit_ = settings.max_transfer_bytes_per_second();
  const bool held_back = LowerRate(limit_, min_rate_) == limit_;
  if (held_back || idle_since_ < now - kLongestLead) behind_at_ = now + kLongestLead;
  behind_at_ = std::max(behind_at_, now - kLongestLead);
  behind_ = behind_at_ < now;
  const std::uint64_t least = behind_ ? 2 * min_rate_ : min_rate_;
  rate_ = budget == 0 || settings.full_speed() ? 0 : std::max(budget, least);
  bucket_.SetRate(LowerRate(rate_, limit_), now);
}

void MovePace::OnCopied(std::uint64_t bytes, SteadyTime now) {
  bucket_.Spend(bytes, now);
  behind_at_ += TimeAtRate(static_cast<double>(bytes), min_rate_);
  behind_at_ = std::min(behind_at_, now + kLongestLead);
}

}  // namespace etalon::transfer
