#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <thread>
#include <unordered_map>
#include <utility>

#include "env/clock.h"
#include "env/executor.h"

namespace etalon {

// What a loop waits in while it has nothing to do, and looks into on each of its turns. One that
// does I/O runs from within Wait, on the loop's thread, what came of it.
class LoopWaiter {
 public:
  virtual ~LoopWaiter() = default;
  // Until `until` (SteadyTime::min(): not at all) or Wake. May end early.
  virtual void Wait(SteadyTime until) = 0;
  // Ends the Wait that is under way, or the next one. Any thread.
  virtual void Wake() = 0;
};

// A condition variable.
class PlainWaiter final : public LoopWaiter {
 public:
  void Wait(SteadyTime until) override;
  void Wake() override;

 private:
  std::mutex mutex_;
  std::condition_variable wake_;
  bool woken_ = false;
};

// The loop of one thread: whoever calls Run. Tasks that are posted run in the order of posting,
// timers that are due before them.
//
// Threads: Post and Stop from any; PostAt and Cancel from tasks, or while Run does not run. What
// did not run when the executor is destroyed is destroyed with it.
class LoopExecutor final : public Executor {
 public:
  // `clock` must be that of CLOCK_MONOTONIC. `waiter`, if given, must outlive the executor.
  explicit LoopExecutor(const Clock& clock, LoopWaiter* waiter = nullptr)
      : clock_(clock), waiter_(waiter == nullptr ? plain_ : *waiter) {}
  ~LoopExecutor() override;

  void Post(Task task) override;
  TimerId PostAt(SteadyTime when, Task task) override;
  void Cancel(TimerId timer) override;

  // Runs tasks until Stop; may be called again. What is posted but did not run stays.
  void Run();
  // The loop ends after the task that runs. Before Run: the next Run ends at once.
  void Stop();

 private:
  using Key = std::pair<SteadyTime, TimerId>;

  void RunDueTimers();
  void RunReady();
  void TakePosted();  // under mutex_
  // Until when there is nothing to do; from now on who posts wakes the loop.
  SteadyTime BeginWait();
  // Moves what was posted to ready_. False after Stop.
  bool EndWait();
  // `lock` is of mutex_.
  void WakeIfAsleep(std::unique_lock<std::mutex> lock);

  const Clock& clock_;
  PlainWaiter plain_;
  LoopWaiter& waiter_;
  std::mutex mutex_;
  std::deque<Task> posted_;         // guarded by mutex_, as the next two
  bool asleep_ = false;             // in Wait, and not woken yet
  std::thread::id thread_;          // that runs the loop
  std::atomic<bool> stop_ = false;  // set under mutex_

  std::deque<Task> ready_;
  std::map<Key, Task> timers_;
  std::unordered_map<TimerId, SteadyTime> when_;  // for Cancel; never walked through
  TimerId next_timer_ = 1;
};

}  // namespace etalon
