#include "env/sim/node_env.h"

#include <algorithm>
#include <cstdio>

#include "common/check.h"
#include "common/crc32c.h"

namespace etalon::sim {

namespace {
constexpr std::int64_t kMillion = 1'000'000;

// a * b / c without overflow on the way, for b and c of some millions.
std::int64_t Scale(std::int64_t a, std::int64_t b, std::int64_t c) {
  return a / c * b + a % c * b / c;
}
}  // namespace

SimClock::SimClock(const Events& events, Duration skew, std::int64_t drift_ppm)
    : events_(events), drift_ppm_(drift_ppm), local_(skew) {
  ETALON_CHECK(drift_ppm > -kMillion / 10 && drift_ppm < kMillion / 10,
               "a clock that drifts by more than a tenth");
}

UnixTime SimClock::WallNow() const {
  return kWallStart +
         std::chrono::floor<UnixTime::duration>(events_.now().time_since_epoch() + wall_error_);
}

SteadyTime SimClock::ToLocal(SteadyTime world) const {
  if (world <= runs_from_) return local_;
  const std::int64_t ran = (world - runs_from_).count();
  return local_ + Duration(ran + Scale(ran, drift_ppm_, kMillion));
}

SteadyTime SimClock::ToWorld(SteadyTime local) const {
  if (local == SteadyTime::max()) return local;
  if (const SteadyTime now = Now(); local <= now) return events_.now() - (now - local);
  const std::int64_t ran = (local - local_).count();
  SteadyTime world = runs_from_ + Duration(Scale(ran, kMillion, kMillion + drift_ppm_));
  while (ToLocal(world) >= local) world -= Duration(1);  // the division rounds either way
  while (ToLocal(world) < local) world += Duration(1);
  return world;
}

void SimClock::Jump(Duration ahead) {
  local_ = Now() + ahead;
  runs_from_ = std::max(runs_from_, events_.now());
}

void SimClock::Stop(Duration duration) {
  local_ = Now();
  runs_from_ = std::max(runs_from_, events_.now() + duration);
}

void SimExecutor::Post(Task task) {
  if (on_) events_.Schedule(events_.now(), owner_, EventKind::kTask, std::move(task));
}

Executor::TimerId SimExecutor::PostAt(SteadyTime when, Task task) {
  if (!on_) return Events::Id{1} << 63;  // no event has it
  return events_.Schedule(clock_.ToWorld(when), owner_, EventKind::kTimer, std::move(task));
}

void SimLogger::Log(LogLevel level, std::string_view event,
                    std::initializer_list<LogField> fields) {
  std::uint32_t crc = Crc32c(event);
  for (const LogField& field : fields) crc = Crc32cExtend(crc, field.value);
  events_.Mix(crc);
  if (!echo_) return;
  std::fprintf(stderr, "%12.6f %s %s\n",
               std::chrono::duration<double>(events_.now().time_since_epoch()).count(),
               node_.c_str(), FormatLogLine(level, event, fields).c_str());
}

}  // namespace etalon::sim
