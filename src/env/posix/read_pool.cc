#include "env/posix/read_pool.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

namespace etalon {

ThreadReadPool::~ThreadReadPool() {
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
  }
  wake_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

void ThreadReadPool::Run(ReadPriority priority, Task job, Task done) {
  if (priority == ReadPriority::kLow) {
    constexpr int kLowNiceness = 10;
    if (!low_) low_ = std::make_unique<ThreadReadPool>(core_, kLowNiceness);
    return low_->Run(ReadPriority::kBackground, std::move(job), std::move(done));
  }
  std::size_t needed = 0;
  {
    const std::lock_guard lock(mutex_);
    auto& queue = priority == ReadPriority::kForeground ? foreground_ : background_;
    queue.push_back({std::move(job), std::move(done)});
    needed = std::min(running_ + Runnable(), kThreads);
  }
  if (threads_.size() < needed) threads_.emplace_back([this] { Work(); });
  wake_.notify_one();
}

std::size_t ThreadReadPool::Runnable() const {
  return foreground_.size() +
         std::min(background_.size(), kBackgroundThreads - running_background_);
}

void ThreadReadPool::Work() {
  // On Linux this changes only the calling thread. A failure is harmless.
  [[maybe_unused]] const int niceness = ::nice(niceness_);
  std::unique_lock lock(mutex_);
  for (;;) {
    wake_.wait(lock, [this] { return stopped_ || Runnable() > 0; });
    if (stopped_) return;
    // Background jobs go first within their share, so that a flood of calls cannot starve them.
    const bool background = !background_.empty() && running_background_ < kBackgroundThreads;
    auto& queue = background ? background_ : foreground_;
    Read read = std::move(queue.front());
    queue.pop_front();
    ++running_;
    running_background_ += background ? 1 : 0;
    lock.unlock();
    read.job();
    core_.Post([finished = std::move(read)]() mutable { finished.done(); });
    lock.lock();
    --running_;
    running_background_ -= background ? 1 : 0;
  }
}

}  // namespace etalon
