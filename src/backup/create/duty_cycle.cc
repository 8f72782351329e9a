#include "backup/create/duty_cycle.h"

namespace etalon::backup {

void DutyCycle::Rate::Add(const Phase& phase) {
  constexpr double kDecay = 0.75;
  calls_ = kDecay * calls_ + static_cast<double>(phase.calls);
  seconds_ = kDecay * seconds_ + std::chrono::duration<double>(phase.duration).count();
}

Duration DutyCycle::run() const { return std::chrono::duration_cast<Duration>(duty_ * kPeriod); }

void DutyCycle::Observe(const Phase& running, const Phase& paused) {
  running_.Add(running);
  paused_.Add(paused);
  const double loss = paused_.value() > 0 ? 1 - running_.value() / paused_.value() : 0;
  duty_ = loss * kMaxDuty > kAllowedLoss ? kAllowedLoss / loss : kMaxDuty;
}

}  // namespace etalon::backup
