// Clock, executor and logger of one simulated node.
#pragma once

#include <cstdint>
#include <string>

#include "common/logger.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/sim/events.h"

namespace etalon::sim {

// Runs away from the world's time: skewed from the start and drifting. As a steady clock it never
// goes back, but it may jump ahead, or stand still for a while.
class SimClock final : public Clock {
 public:
  static constexpr UnixTime kWallStart = FromUnixMillis(1'800'000'000'000);  // Of every world.

  // drift_ppm: microseconds gained (or lost) per second; within +-100000.
  SimClock(const Events& events, Duration skew, std::int64_t drift_ppm);
  SteadyTime Now() const override { return ToLocal(events_.now()); }
  // Follows the world's time exactly, apart from the error that is set.
  UnixTime WallNow() const override;
  void SetWallError(Duration ahead) { wall_error_ = ahead; }

  // Not for the time before the last Jump or Stop.
  SteadyTime ToLocal(SteadyTime world) const;
  // The first moment of the world at which Now() >= local; some moment before now if it has passed.
  SteadyTime ToWorld(SteadyTime local) const;

  // What rests on ToWorld from before is wrong afterwards.
  void Jump(Duration ahead);
  void Stop(Duration duration);

 private:
  const Events& events_;
  const std::int64_t drift_ppm_;
  SteadyTime runs_from_{};  // of the world; until then it shows local_
  SteadyTime local_;
  Duration wall_error_{};
};

class SimExecutor final : public Executor {
 public:
  SimExecutor(Events& events, const SimClock& clock, Events::Owner owner)
      : events_(events), clock_(clock), owner_(owner) {}

  void Post(Task task) override;
  TimerId PostAt(SteadyTime when, Task task) override;
  void Cancel(TimerId timer) override { events_.Cancel(timer); }

  // While off, what is posted is dropped.
  void Switch(bool on) { on_ = on; }

 private:
  Events& events_;
  const SimClock& clock_;
  const Events::Owner owner_;
  bool on_ = true;
};

// Log lines go into the trace; to standard error too when `echo` is set.
class SimLogger final : public Logger {
 public:
  SimLogger(Events& events, std::string node, const bool& echo)
      : events_(events), node_(std::move(node)), echo_(echo) {}
  void Log(LogLevel level, std::string_view event, std::initializer_list<LogField> fields) override;

 private:
  Events& events_;
  const std::string node_;
  const bool& echo_;
};

}  // namespace etalon::sim
