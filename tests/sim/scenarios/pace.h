// How busy the clients of a story are. What a simulated minute costs is the calls in it. Where
// clients rest between their calls a story can be long, and most faults need time and few calls: of
// the seeds that find a deliberate fault, calm ones take half the CPU time that busy ones take.
#pragma once

#include "env/sim/world.h"

namespace etalon::sim {

struct Pace {
  Duration pause;  // between two calls of one client, at most
  int length;      // how many times as long the story is
};

// A few seeds are busy: some faults show only where a call meets every step.
inline Pace AnyPace(SimWorld& world) {
  if (world.random().Chance(1, 12)) return {std::chrono::milliseconds(8), 1};
  return {std::chrono::seconds(3), 12};
}

}  // namespace etalon::sim
