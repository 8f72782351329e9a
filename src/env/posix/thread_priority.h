// The CPU priority of threads that do bulk work (docs/internals/background-work.md, "Threads").
#pragma once

namespace etalon {

// With this, a thread gets about a tenth of a core that another keeps busy. At the greatest
// niceness, other programs could starve it.
inline constexpr int kLowNiceness = 10;

// Makes the calling thread a batch thread for good. It keeps its share of the cores, but others
// that wake up run first. A positive `niceness` also reduces that share. Failures are ignored.
void BecomeBatchThread(int niceness = 0);

}  // namespace etalon
