// Whether what clients did to one record, at the same time, could have happened one after the
// other: each call takes effect at one moment between its begin and its end (linearizability).
//
// Every write has a value of its own. Then this is decided in n log n steps (Gibbons and Korach,
// "Testing Shared Memories", 1997): a value is there at least from the first end of a call with it
// to the last begin of one. Two such times must not overlap, and none may hold a value all of whose
// calls could only have been in the middle of it.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "common/time.h"

namespace etalon::sim {

class RegisterHistory {
 public:
  // Value 0 is there before everything and is never written.
  void Write(std::uint64_t value, SteadyTime begin, SteadyTime end);
  // Nobody knows whether it happened, or will: until somebody reads the value it counts for
  // nothing.
  void MaybeWrite(std::uint64_t value, SteadyTime begin) { Write(value, begin, SteadyTime::max()); }
  void Read(std::uint64_t value, SteadyTime begin, SteadyTime end);

  // What cannot be; empty: there is such an order.
  std::string Check() const;

 private:
  struct Value {
    bool written = false;
    SteadyTime write_begin;
    SteadyTime first_end = SteadyTime::max();
    SteadyTime last_begin = SteadyTime::min();
  };

  std::map<std::uint64_t, Value> values_;
};

}  // namespace etalon::sim
