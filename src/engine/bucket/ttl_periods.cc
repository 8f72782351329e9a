#include "engine/bucket/ttl_periods.h"

#include <algorithm>
#include <chrono>

#include "engine/bucket/collection_time.h"
#include "engine/bucket/record_expiry.h"

namespace etalon::bucket {
namespace {

// A period begins this much before its first TTL base, because later bases jitter around that one.
// A corrected TTL is therefore slightly too long rather than too short.
constexpr std::chrono::milliseconds kPeriodSlack{500};

// The finalizer of SplitMix64.
std::uint64_t MixBits(std::uint64_t x) {
  x = (x ^ (x >> 30U)) * 0xbf58476d1ce4e5b9U;
  x = (x ^ (x >> 27U)) * 0x94d049bb133111ebU;
  return x ^ (x >> 31U);
}

}  // namespace

// The slower of the two clocks counts, so that neither a fast monotonic clock nor small steps of
// the wall clocks shorten a TTL.
UnixTime TtlPeriods::TimeOf(const v1::TtlPeriod& period, const v1::StateHeader& header) {
  const auto by_log =
      static_cast<std::int64_t>(header.log_time_millis() - period.log_time_millis()) * 1000;
  const std::int64_t by_time =
      static_cast<std::int64_t>(header.collection_time_micros()) - period.collection_time_micros();
  return FromUnixMicros(period.time_micros()) + UnixTime::duration(std::min(by_log, by_time));
}

v1::TtlPeriod& TtlPeriods::Begin(std::uint64_t id, std::uint64_t time_micros) {
  if (periods_.size() >= kMax) periods_.DeleteSubrange(0, 1);
  v1::TtlPeriod& period = *periods_.Add();
  period.set_id(id);
  Anchor(period, time_micros);
  return period;
}

void TtlPeriods::Anchor(v1::TtlPeriod& period, std::uint64_t time_micros) const {
  period.set_time_micros(time_micros);
  period.set_log_time_millis(header_.log_time_millis());
  period.set_collection_time_micros(static_cast<std::int64_t>(header_.collection_time_micros()));
}

std::uint64_t TtlPeriods::IdFor(UnixTime base) {
  for (const v1::TtlPeriod& period : periods_) {
    if (period.confirmed() || period.correction_millis() != 0) continue;
    const UnixTime time = TimeOf(period, header_);
    if (time <= base && base - time <= kToleratedSkew) return period.id();
  }
  std::uint64_t id = periods_.empty() ? 0 : periods_.rbegin()->id();
  for (const std::uint64_t part : {header_.shard(), header_.applied_index(), UnixMicros(base)}) {
    id = MixBits(id + part);
  }
  return Begin(std::max(id, kCurrentPeriod + 1), UnixMicros(base - kPeriodSlack)).id();
}

void TtlPeriods::OnStep(UnixTime::duration step) {
  for (v1::TtlPeriod& period : periods_) {
    if (period.confirmed()) continue;
    period.set_collection_time_micros(period.collection_time_micros() + step.count());
  }
}

bool TtlPeriods::CorrectTo(UnixTime time) {
  bool corrected = false;
  for (v1::TtlPeriod& period : periods_) {
    if (period.confirmed()) continue;
    const auto error =
        std::chrono::floor<std::chrono::milliseconds>(TimeOf(period, header_) - time);
    if (error - std::chrono::milliseconds(period.correction_millis()) <= kToleratedSkew) continue;
    // It begins again, so that there is as much time to withdraw a late correction as an early one.
    Anchor(period, UnixMicros(TimeOf(period, header_)));
    period.set_correction_millis(static_cast<std::uint64_t>(error.count()));
    corrected = true;
  }
  return corrected;
}

bool TtlPeriods::WithdrawCorrections() {
  const UnixTime now = FromUnixMicros(header_.collection_time_micros());
  bool withdrawn = false;
  for (v1::TtlPeriod& period : periods_) {
    if (period.confirmed() || period.correction_millis() == 0) continue;
    const UnixTime time = TimeOf(period, header_);
    const std::chrono::milliseconds half(period.correction_millis() / 2);
    if (std::chrono::abs(now - time) >= std::min(half, kConfirmAfter)) continue;
    // It begins again, so that it stays unconfirmed as long as the new jump.
    Anchor(period, UnixMicros(time));
    period.clear_correction_millis();
    withdrawn = true;
  }
  return withdrawn;
}

void TtlPeriods::ConfirmUntil(LogTime began) {
  for (int i = periods_.size() - 1; i >= 0; --i) {
    v1::TtlPeriod& period = periods_[i];
    if (LogTime(period.log_time_millis()) > began) continue;
    period.set_confirmed(true);
    if (period.correction_millis() == 0) periods_.DeleteSubrange(i, 1);
  }
}

bool TtlPeriods::Adopt(const v1::TtlPeriod& period) {
  const auto known = std::find_if(periods_.begin(), periods_.end(), [&](const v1::TtlPeriod& own) {
    return own.id() == period.id();
  });
  const bool is_new = known == periods_.end();
  const bool changes = is_new ? periods_.size() >= kMax && periods_[0].correction_millis() != 0
                              : known->correction_millis() != period.correction_millis();
  v1::TtlPeriod& own = is_new ? Begin(period.id(), period.time_micros()) : *known;
  if (is_new) own.set_confirmed(period.confirmed());
  if (period.correction_millis() <= own.correction_millis()) return changes;
  if (!own.confirmed()) Anchor(own, UnixMicros(TimeOf(own, header_)));
  own.set_correction_millis(period.correction_millis());
  return changes;
}

}  // namespace etalon::bucket
