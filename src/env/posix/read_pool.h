#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "env/executor.h"
#include "env/read_pool.h"

namespace etalon {

// A ReadPool of threads, which are started when they are first needed.
class ThreadReadPool final : public ReadPool {
 public:
  // The number of threads is the queue depth that the disk sees, and is unrelated to the cores.
  static constexpr std::size_t kThreads = 64;
  static constexpr std::size_t kBackgroundThreads = 4;

  // `core` outlives the pool. `niceness` is added to that of its threads.
  explicit ThreadReadPool(Executor& core, int niceness = 0) : core_(core), niceness_(niceness) {}
  // Waits for the running jobs and drops the others.
  ~ThreadReadPool() override;

  void Run(ReadPriority priority, Task job, Task done) override;

 private:
  struct Read {
    Task job;
    Task done;
  };

  void Work();
  // The number of queued jobs that may start now. Requires mutex_.
  std::size_t Runnable() const;

  Executor& core_;
  const int niceness_;
  // A thread cannot raise its priority again, so kLow has a pool of its own. Core executor only.
  std::unique_ptr<ThreadReadPool> low_;
  std::vector<std::thread> threads_;  // Core executor only.

  std::mutex mutex_;  // Guards everything below.
  std::condition_variable wake_;
  std::deque<Read> foreground_;
  std::deque<Read> background_;
  std::size_t running_ = 0;
  std::size_t running_background_ = 0;
  bool stopped_ = false;
};

}  // namespace etalon
