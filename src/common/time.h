// Time as values. Nobody below the composition roots reads a clock: they are told the time
// (env/clock.h).
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace etalon {

using Duration = std::chrono::nanoseconds;

// Monotonic time of one process; its zero means nothing. There is no now() on purpose.
struct SteadyTimeline {
  using duration = Duration;
  using rep = duration::rep;
  using period = duration::period;
  using time_point = std::chrono::time_point<SteadyTimeline>;
  static constexpr bool is_steady = true;
};
using SteadyTime = SteadyTimeline::time_point;

// Time since 1970, UTC. Its zero stands for an unknown time.
struct UnixTimeline {
  using duration = std::chrono::microseconds;
  using rep = duration::rep;
  using period = duration::period;
  using time_point = std::chrono::time_point<UnixTimeline>;
  static constexpr bool is_steady = false;
};
using UnixTime = UnixTimeline::time_point;

// Conversions for message fields. Absurd values are clamped, so that arithmetic cannot overflow.
inline constexpr std::uint64_t kMaxUnixMicros = std::uint64_t{1} << 61;
constexpr UnixTime FromUnixMicros(std::uint64_t micros) {
  return UnixTime(std::chrono::microseconds(std::min(micros, kMaxUnixMicros)));
}
constexpr UnixTime FromUnixMillis(std::uint64_t millis) {
  return FromUnixMicros(std::min(millis, kMaxUnixMicros / 1000) * 1000);
}
constexpr std::uint64_t UnixMicros(UnixTime time) {
  return static_cast<std::uint64_t>(std::max(time, UnixTime()).time_since_epoch().count());
}
constexpr std::uint64_t UnixMillis(UnixTime time) { return UnixMicros(time) / 1000; }

// A moment by which something must be done; passed down instead of a time-out.
class Deadline {
 public:
  constexpr Deadline() = default;  // never
  constexpr explicit Deadline(SteadyTime when) : when_(when) {}
  static constexpr Deadline After(SteadyTime now, Duration d) { return Deadline(now + d); }
  static constexpr Deadline Never() { return {}; }

  constexpr bool Passed(SteadyTime now) const { return now >= when_; }
  constexpr SteadyTime when() const { return when_; }
  // Zero when passed.
  constexpr Duration Left(SteadyTime now) const {
    return Passed(now) ? Duration::zero() : when_ - now;
  }
  constexpr auto operator<=>(const Deadline&) const = default;

 private:
  SteadyTime when_ = SteadyTime::max();
};

}  // namespace etalon
