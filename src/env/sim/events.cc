#include "env/sim/events.h"

#include <algorithm>
#include <utility>

#include "common/check.h"

namespace etalon::sim {

namespace {
constexpr std::size_t kFewTurns = 1000;
}  // namespace

Events::Id Events::Schedule(SteadyTime when, Owner owner, EventKind kind, Task task) {
  if (free_.empty()) {
    ETALON_CHECK(events_.size() < std::size_t{1} << kPlaceBits, "too many events wait");
    free_.push_back(events_.size());
    events_.emplace_back();
  }
  const std::size_t place = free_.back();
  free_.pop_back();
  const Id id = next_number_++ << kPlaceBits | place;
  events_[place] = {id, owner, kind, std::move(task)};
  const SteadyTime at = std::max(when, now_);
  Push({at, at, id});
  return id;
}

void Events::Push(const Turn& turn) {
  heap_.push_back(turn);
  std::push_heap(heap_.begin(), heap_.end());
}

Events::Event Events::Take(Id id) {
  free_.push_back(PlaceOf(id));
  return std::exchange(events_[PlaceOf(id)], {});
}

void Events::Cancel(Id id) {
  // Callers pass 0 for a timer that they never set, and a free place has that ID too.
  if (id == 0 || !IsPending(id)) return;
  const Event event = Take(id);  // destroyed last: see Drop
  // Most timers are cancelled long before their turn.
  const std::size_t pending = events_.size() - free_.size();
  if (heap_.size() < kFewTurns + 2 * pending) return;
  std::erase_if(heap_, [this](const Turn& turn) { return !IsPending(turn.id); });
  std::make_heap(heap_.begin(), heap_.end());
}

void Events::Drop(Owner owner) {
  std::vector<Event> dropped;  // destroyed last: what a task owns may cancel others when it goes
  for (const Event& event : events_) {
    if (event.id != 0 && event.owner == owner) dropped.push_back(Take(event.id));
  }
  paused_.erase(owner);
}

void Events::Pause(Owner owner, SteadyTime until) {
  SteadyTime& pause = paused_[owner];
  pause = std::max(pause, until);
}

void Events::MoveTimers(Owner owner, const std::function<SteadyTime(SteadyTime)>& moved) {
  for (Turn& turn : heap_) {
    if (!IsPending(turn.id)) continue;
    const Event& event = events_[PlaceOf(turn.id)];
    if (event.owner != owner || event.kind != EventKind::kTimer) continue;
    turn.due = moved(turn.due);
    turn.when = std::max(now_, turn.due);
  }
  std::make_heap(heap_.begin(), heap_.end());
}

bool Events::RunOne(SteadyTime limit) {
  while (!heap_.empty() && heap_.front().when <= limit) {
    std::pop_heap(heap_.begin(), heap_.end());
    Turn turn = heap_.back();
    heap_.pop_back();
    if (!IsPending(turn.id)) continue;
    if (!paused_.empty()) {
      const auto pause = paused_.find(events_[PlaceOf(turn.id)].owner);
      if (pause != paused_.end() && turn.when < pause->second) {
        turn.when = pause->second;
        Push(turn);
        continue;
      }
      if (pause != paused_.end()) paused_.erase(pause);
    }
    now_ = turn.when;
    Event event = Take(turn.id);
    Mix(static_cast<std::uint64_t>(now_.time_since_epoch().count()));
    Mix(static_cast<std::uint64_t>(event.kind) << 32 | event.owner);
    event.task();
    return true;
  }
  now_ = std::max(now_, limit);
  return false;
}

}  // namespace etalon::sim
