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

void BackgroundBudget::SetRate(std::uint64_t rate) {
  const std::scoped_lock lock(mutex_);
  rate_ = rate;
}

std::uint64_t BackgroundBudget::rate() const {
  const std::scoped_lock lock(mutex_);
  return RateAt(clock_.Now());
}

std::uint64_t BackgroundBudget::RateAt(SteadyTime now) const {
  return now < repairs_until_ ? std::min(rate_, least_rate_) : rate_;
}

std::uint64_t BackgroundBudget::spent_bytes() const {
  const std::scoped_lock lock(mutex_);
  return spent_bytes_;
}

void BackgroundBudget::Book(std::uint64_t bytes, SteadyTime now) {
  spent_bytes_ += bytes;
  bucket_.SetRate(RateAt(now), now);
  bucket_.Spend(bytes, now);
  bucket_.ForgiveAfter(now + kBudgetMemory);
}

void BackgroundBudget::Spend(std::uint64_t bytes) {
  const std::scoped_lock lock(mutex_);
  Book(bytes, clock_.Now());
}

void BackgroundBudget::SpendOnRepair(std::uint64_t bytes) {
  const std::scoped_lock lock(mutex_);
  const SteadyTime now = clock_.Now();
  repairs_until_ = now + kBudgetMemory;
  Book(bytes, now);
}

SteadyTime BackgroundBudget::Draw(std::uint64_t bytes) {
  const std::scoped_lock lock(mutex_);
  const SteadyTime now = clock_.Now();
  Book(bytes, now);
  if (rate_ == 0) return now;
  return SkipProbe(std::clamp(bucket_.due(), now, now + PauseFor(bytes, least_rate_)));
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

void BackgroundBudget::AlignProbes(UnixTime wall) {
  const std::scoped_lock lock(mutex_);
  const SteadyTime now = clock_.Now();
  if (now < align_at_) return;
  align_at_ = now + kProbePeriod;
  probe_at_ = now - wall.time_since_epoch() % std::chrono::floor<UnixTime::duration>(kProbePeriod);
}

SteadyTime BackgroundBudget::AfterProbe(SteadyTime time) const {
  const std::scoped_lock lock(mutex_);
  return SkipProbe(time);
}

SteadyTime BackgroundBudget::SkipProbe(SteadyTime time) const {
  const Duration elapsed = ((time - probe_at_) % kProbePeriod + kProbePeriod) % kProbePeriod;
  return time + std::max(kProbeLength - elapsed, Duration::zero());
}

}  // namespace etalon::storage
