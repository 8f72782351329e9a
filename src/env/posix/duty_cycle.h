// Spreads a long computation over time. A low priority is not enough for that: Linux compares it
// only within a container or session, and others wait while the computation holds a core.
#pragma once

#include "common/time.h"

namespace etalon {

// Decides the pauses of one thread, which runs in short slices for at most a sixth of the time.
class DutyCycle {
 public:
  // Returns the pause that is due, or zero if the slice continues.
  Duration Pause(SteadyTime now) const;
  // Returns how long to extend a pause that has ended this much too late. An unusual delay shows
  // that the cores are congested at this moment. A constant one does not lower the rate further.
  Duration Extension(Duration late);
  // Called after each pause.
  void Resume(SteadyTime now) { resumed_ = now; }

 private:
  SteadyTime resumed_;
  Duration usual_lateness_{};
};

// Called often, it makes this thread follow a DutyCycle.
void LimitDutyCycle();

}  // namespace etalon
