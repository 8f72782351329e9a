// The CPU priority of threads that do bulk work (docs/internals/background-work.md, "Threads").
#pragma once

#include <unistd.h>

namespace etalon {

// Leaves the calling thread about a tenth of a core that another keeps busy, for good. At the
// greatest niceness, other programs could starve it. Further calls and failures have no effect.
inline void LowerThreadPriority() {
  constexpr int kLowNiceness = 10;
  // On Linux, this changes only the calling thread.
  [[maybe_unused]] thread_local const int niceness = ::nice(kLowNiceness);
}

}  // namespace etalon
