// The bytes per second that one storage process may spend on background work
// (docs/internals/background-work.md). It never waits: it tells each caller when to continue.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>

#include "common/time.h"
#include "common/token_bucket.h"
#include "env/clock.h"

namespace etalon::storage {

// Threads: any. A rate of 0 means unlimited.
class BackgroundBudget {
 public:
  // Slowed work pauses at the start of each period, so that calls can be measured without it.
  static constexpr Duration kProbePeriod = std::chrono::seconds(8);
  static constexpr Duration kProbeLength = std::chrono::milliseconds(300);
  // The steps of a table run this much faster than its move, which leaves time for probes and
  // syncs.
  static constexpr double kHeadroom = 1.15;

  enum class Work : std::uint8_t { kRepair, kOther };  // A repair restores redundancy.

  // `clock` must outlive the instance. No work is slowed below `least_rate`.
  BackgroundBudget(const Clock& clock, std::uint64_t least_rate)
      : clock_(clock), least_rate_(least_rate) {}

  void SetRate(std::uint64_t rate) { rate_ = rate; }
  // During a repair, a limited budget drops to the least rate.
  std::uint64_t rate() const;
  std::uint64_t spent_bytes() const { return spent_bytes_; }

  // Books work that has a schedule of its own. Returns when the rate covers all work so far.
  SteadyTime Spend(std::uint64_t bytes, Work work = Work::kOther);
  // Books work that takes what the others leave. Returns when its next piece may start.
  SteadyTime Draw(std::uint64_t bytes);
  // The same for a compaction, which counts only during a move and for some minutes after it.
  // During the move it gets only the least rate of a limited budget, because it would slow the move
  // down, and rewrite records that are about to leave.
  SteadyTime DrawForCompaction(std::uint64_t bytes);
  // Spreads the build or the pull of a table whose move has this `rate`. Takes the time at which a
  // step of `bytes` was due, and returns that of the next. It books nothing.
  SteadyTime NextStep(SteadyTime due, std::uint64_t bytes, std::uint64_t rate) const;
  // The same for a build. Builds that overlap share one schedule, so their rates do not add up.
  SteadyTime NextBuildStep(std::uint64_t bytes, std::uint64_t rate);
  // Called at least once a second while buckets arrive or leave.
  void OnMoving() { moved_at_ = clock_.Now(); }

  // Makes probes start when `wall` is a multiple of the period. It acts at most once in a period,
  // so a clock that jumps or stands still cannot cause continuous probes. One thread only.
  void AlignProbes(UnixTime wall);
  // Returns the end of the probe that includes `time`, or else `time`.
  SteadyTime AfterProbe(SteadyTime time) const;

 private:
  const Clock& clock_;
  const std::uint64_t least_rate_;
  std::atomic<std::uint64_t> rate_ = 0;
  std::atomic<std::uint64_t> spent_bytes_ = 0;
  std::atomic<SteadyTime> moved_at_ = SteadyTime::min();
  std::atomic<SteadyTime> repairs_until_ = SteadyTime::min();
  std::atomic<SteadyTime> probe_at_ = SteadyTime();  // The start of one probe.
  SteadyTime align_at_ = SteadyTime::min();
  std::mutex mutex_;  // Guards the members below.
  TokenBucket bucket_;
  SteadyTime build_due_;
};

}  // namespace etalon::storage
