#include "storage/node/base/background_budget.h"

#include <algorithm>

namespace etalon::storage {
namespace {

// Work counts against other work for at most this long.
constexpr Duration kBudgetMemory = std::chrono::seconds(1);
constexpr Duration kCompactionsAfterMove = std::chrono::minutes(10);

// The bound keeps absurd figures from a peer from stopping any work.
Duration PauseFor(std::uint64_t bytes, std::uint64_t rate) {
  return TimeAtRate(static_cast<double>(std::min(bytes, rate)), rate);
}

}  // namespace

std::uint64_t BackgroundBudget::rate() const {
  return clock_.Now() < repairs_until_.load() ? std::min(rate_.load(), least_rate_) : rate_.load();
}

SteadyTime BackgroundBudget::Spend(std::uint64_t bytes, Work work) {
  spent_bytes_ += bytes;
  const std::scoped_lock lock(mutex_);
  const SteadyTime now = clock_.Now();
  if (work == Work::kRepair) repairs_until_ = now + kBudgetMemory;
  bucket_.SetRate(rate(), now);
  bucket_.Spend(bytes, now);
  bucket_.ForgiveAfter(now + kBudgetMemory);
  return bucket_.due();
}

SteadyTime BackgroundBudget::Draw(std::uint64_t bytes) {
  const SteadyTime due = Spend(bytes);
  const SteadyTime now = clock_.Now();
  if (rate_ == 0) return now;
  return AfterProbe(std::clamp(due, now, now + PauseFor(bytes, least_rate_)));
}

SteadyTime BackgroundBudget::DrawForCompaction(std::uint64_t bytes) {
  const SteadyTime now = clock_.Now();
  const SteadyTime moved_at = moved_at_;
  if (moved_at < now - kCompactionsAfterMove) return now;
  const SteadyTime due = Draw(bytes);
  if (moved_at < now - kBudgetMemory || rate() == 0) return due;
  return AfterProbe(now + PauseFor(bytes, least_rate_));
}

// A late step is made up for by at most half an interval, so a stall causes no burst.
SteadyTime BackgroundBudget::NextStep(SteadyTime due, std::uint64_t bytes,
                                      std::uint64_t rate) const {
  const SteadyTime now = clock_.Now();
  if (rate == 0) return now;
  const auto interval = std::chrono::duration_cast<Duration>(PauseFor(bytes, rate) / kHeadroom);
  return AfterProbe(std::max(due, now - interval / 2) + interval);
}

SteadyTime BackgroundBudget::NextBuildStep(std::uint64_t bytes, std::uint64_t rate) {
  const std::scoped_lock lock(mutex_);
  return build_due_ = NextStep(build_due_, bytes, rate);
}

void BackgroundBudget::AlignProbes(UnixTime wall) {
  const SteadyTime now = clock_.Now();
  if (now < align_at_) return;
  align_at_ = now + kProbePeriod;
  probe_at_ = now - wall.time_since_epoch() % std::chrono::floor<UnixTime::duration>(kProbePeriod);
}

SteadyTime BackgroundBudget::AfterProbe(SteadyTime time) const {
  const Duration elapsed = ((time - probe_at_.load()) % kProbePeriod + kProbePeriod) % kProbePeriod;
  return time + std::max(kProbeLength - elapsed, Duration::zero());
}

}  // namespace etalon::storage
