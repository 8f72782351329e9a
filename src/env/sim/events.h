// What happens next in a simulated world: one heap of events, ordered by (time, sequence of
// scheduling).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "common/time.h"
#include "env/executor.h"

namespace etalon::sim {

// What an event is; goes into the trace.
enum class EventKind : std::uint64_t { kTask = 1, kTimer, kMessage, kDisk, kWorld };

class Events {
 public:
  using Id = std::uint64_t;     // never 0
  using Owner = std::uint32_t;  // number of a node; 0 = the world itself

  SteadyTime now() const { return now_; }
  // A moment in the past is now.
  Id Schedule(SteadyTime when, Owner owner, EventKind kind, Task task);
  void Cancel(Id id);
  // Destroys all events of the owner without running them.
  void Drop(Owner owner);
  // Nothing of the owner runs before `until`; what would have, runs then, in the same order.
  void Pause(Owner owner, SteadyTime until);
  // Moves the timers of the owner, whose clock was changed: `moved` tells when one is due now.
  void MoveTimers(Owner owner, const std::function<SteadyTime(SteadyTime)>& moved);

  // Runs the next event if it is not after `limit`; else time stands at `limit` and the answer is
  // false.
  bool RunOne(SteadyTime limit);

  // Mixes a value into the trace: a number that is equal for equal histories.
  void Mix(std::uint64_t value) {
    trace_ = (trace_ ^ value) * 0xD6E8FEB86659FD93u;
    trace_ ^= trace_ >> 32;
  }
  std::uint64_t trace() const { return trace_; }

 private:
  struct Event {
    Id id = 0;  // 0: none is at this place
    Owner owner = 0;
    EventKind kind = EventKind::kWorld;
    Task task;
  };
  // One that was cancelled or dropped keeps its turn, in which nothing happens.
  struct Turn {
    SteadyTime when;
    SteadyTime due;  // before `when` if a pause came between
    Id id;
    bool operator<(const Turn& other) const {  // the next one is the greatest, as heaps have it
      if (when != other.when) return when > other.when;
      return due != other.due ? due > other.due : id > other.id;
    }
  };

  // An ID is the number of the event, and below that its place.
  static constexpr unsigned kPlaceBits = 24;
  static std::size_t PlaceOf(Id id) { return id & ((Id{1} << kPlaceBits) - 1); }
  bool IsPending(Id id) const {
    return PlaceOf(id) < events_.size() && events_[PlaceOf(id)].id == id;
  }
  Event Take(Id id);  // it must be pending
  void Push(const Turn& turn);

  SteadyTime now_{};
  Id next_number_ = 1;
  std::vector<Event> events_;
  std::vector<std::size_t> free_;  // places in events_
  std::vector<Turn> heap_;
  std::map<Owner, SteadyTime> paused_;
  std::uint64_t trace_ = 0x9E3779B97F4A7C15u;
};

}  // namespace etalon::sim
