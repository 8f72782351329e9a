// Spreads a long computation over time. A low priority is not enough for that: Linux compares it
// only within a container or session, and others wait while the computation holds a core.
#pragma once

#include "common/time.h"

namespace etalon {

// Decides the pauses of one thread, which runs in short slices for an eighth of the time.
class DutyCycle {
 public:
  // Returns the pause that is due, or zero if the slice continues.
  Duration Pause(SteadyTime now) const;
  // Called after each pause.
  void Resume(SteadyTime now) { resumed_ = now; }

 private:
  SteadyTime resumed_;
};

// Called often, it makes this thread follow a DutyCycle.
void LimitDutyCycle();

}  // namespace etalon
