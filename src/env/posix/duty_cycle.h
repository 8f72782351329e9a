// Spreads a long computation over time. A low priority is not enough for that: Linux compares it
// only within a container or session, and others wait while the computation holds a core.
#pragma once

#include "common/time.h"

namespace etalon {

// Decides the pauses of one thread. It runs in short slices for a third of the time, and for a
// sixth while other threads wait for a core.
class DutyCycle {
 public:
  // Returns the pause that is due, or zero if the slice continues.
  Duration EndSlice(SteadyTime now);
  // Called after each pause. Returns a further one, or zero if the next slice begins.
  Duration Resume(SteadyTime now, bool cores_contended);

 private:
  SteadyTime resumed_;
  // For further pauses. It accumulates, so that the thread can wait out a burst of other work.
  Duration credit_{};
};

// Called often, it makes this thread follow a DutyCycle.
void LimitDutyCycle();

}  // namespace etalon
