#include "env/posix/loop_executor.h"

#include <chrono>

namespace etalon {
namespace {

// What came makes tasks, which post others. Looking for more between them would cost a system call
// each time; but timers and I/O have their turn all the same.
constexpr int kRounds = 8;

}  // namespace

// Tasks may own what posts or cancels when it goes: they are destroyed while the members are whole.
LoopExecutor::~LoopExecutor() {
  const auto timers = std::exchange(timers_, {});
  const auto ready = std::exchange(ready_, {});
  std::deque<Task> posted;
  {
    const std::lock_guard lock(mutex_);
    posted.swap(posted_);
  }
}

void LoopExecutor::Post(Task task) {
  std::unique_lock lock(mutex_);
  posted_.push_back(std::move(task));
  WakeIfAsleep(std::move(lock));
}

void LoopExecutor::WakeIfAsleep(std::unique_lock<std::mutex> lock) {
  const bool asleep = std::exchange(asleep_, false);
  // From within Wait, the loop's own thread is awake.
  const bool wake = asleep && thread_ != std::this_thread::get_id();
  lock.unlock();
  if (wake) waiter_.Wake();
}

Executor::TimerId LoopExecutor::PostAt(SteadyTime when, Task task) {
  const TimerId id = next_timer_++;
  timers_.emplace(Key{when, id}, std::move(task));
  when_.emplace(id, when);
  return id;
}

void LoopExecutor::Cancel(TimerId timer) {
  const auto it = when_.find(timer);
  if (it == when_.end()) return;
  const auto task =
      timers_.extract(Key{it->second, timer});  // destroyed last: it may cancel others
  when_.erase(it);
}

void LoopExecutor::Run() {
  for (;;) {
    waiter_.Wait(BeginWait());
    if (!EndWait()) return;
    RunDueTimers();
    RunReady();
  }
}

void LoopExecutor::RunDueTimers() {
  const SteadyTime now = clock_.Now();
  while (!stop_ && !timers_.empty() && timers_.begin()->first.first <= now) {
    auto timer = timers_.extract(timers_.begin());
    when_.erase(timer.key().second);
    timer.mapped()();
  }
}

void LoopExecutor::RunReady() {
  for (int round = 0; round < kRounds; ++round) {
    while (!stop_ && !ready_.empty()) {
      Task task = std::move(ready_.front());
      ready_.pop_front();
      task();
    }
    const std::lock_guard lock(mutex_);
    if (posted_.empty()) return;
    TakePosted();
  }
}

void LoopExecutor::TakePosted() {
  while (!posted_.empty()) {
    ready_.push_back(std::move(posted_.front()));
    posted_.pop_front();
  }
}

SteadyTime LoopExecutor::BeginWait() {
  const std::lock_guard lock(mutex_);
  thread_ = std::this_thread::get_id();
  if (stop_ || !posted_.empty() || !ready_.empty()) return SteadyTime::min();
  asleep_ = true;
  return timers_.empty() ? SteadyTime::max() : timers_.begin()->first.first;
}

bool LoopExecutor::EndWait() {
  const std::lock_guard lock(mutex_);
  asleep_ = false;
  if (stop_) {
    stop_ = false;
    return false;
  }
  TakePosted();
  return true;
}

void LoopExecutor::Stop() {
  std::unique_lock lock(mutex_);
  stop_ = true;
  WakeIfAsleep(std::move(lock));
}

void PlainWaiter::Wait(SteadyTime until) {
  if (until == SteadyTime::min()) return;
  std::unique_lock lock(mutex_);
  const auto woken = [this] { return woken_; };
  if (until == SteadyTime::max()) {
    wake_.wait(lock, woken);
  } else {
    // steady_clock is CLOCK_MONOTONIC too. A wait that ends early only looks again.
    wake_.wait_until(lock, std::chrono::steady_clock::time_point(until.time_since_epoch()), woken);
  }
  woken_ = false;
}

void PlainWaiter::Wake() {
  {
    const std::lock_guard lock(mutex_);
    woken_ = true;
  }
  wake_.notify_one();
}

}  // namespace etalon
