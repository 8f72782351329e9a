#include "env/posix/read_pool.h"

#include <algorithm>
#include <utility>

#include "env/posix/thread_priority.h"

namespace etalon {

ThreadReadPool::~ThreadReadPool() {
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
  }
  for (Queue& queue : queues_) {
    queue.wake.notify_all();
    for (std::thread& thread : queue.threads) thread.join();
  }
}

void ThreadReadPool::Run(ReadPriority priority, Task job, Task done) {
  Queue& queue = queues_.at(std::to_underlying(priority));
  std::size_t needed = priority == ReadPriority::kForeground ? kThreads : kBackgroundThreads;
  {
    const std::lock_guard lock(mutex_);
    queue.reads.push_back({std::move(job), std::move(done)});
    needed = std::min(queue.running + queue.reads.size(), needed);
  }
  if (queue.threads.size() < needed) queue.threads.emplace_back([=, this] { Work(priority); });
  queue.wake.notify_one();
}

void ThreadReadPool::Work(ReadPriority priority) {
  if (priority == ReadPriority::kLow) LowerThreadPriority();
  Queue& queue = queues_.at(std::to_underlying(priority));
  std::unique_lock lock(mutex_);
  for (;;) {
    queue.wake.wait(lock, [&] { return stopped_ || !queue.reads.empty(); });
    if (stopped_) return;
    Read read = std::move(queue.reads.front());
    queue.reads.pop_front();
    ++queue.running;
    lock.unlock();
    read.job();
    core_.Post([finished = std::move(read)]() mutable { finished.done(); });
    lock.lock();
    --queue.running;
  }
}

}  // namespace etalon
