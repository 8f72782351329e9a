#pragma once

#include <array>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <mutex>
#include <thread>
#include <vector>

#include "env/executor.h"
#include "env/read_pool.h"

namespace etalon {

// A ReadPool of threads, which are started when they are first needed. A thread cannot raise its
// CPU priority again, so each ReadPriority has threads of its own.
class ThreadReadPool final : public ReadPool {
 public:
  // The number of threads is the queue depth that the disk sees, and is unrelated to the cores.
  static constexpr std::size_t kThreads = 64;
  static constexpr std::size_t kBackgroundThreads = 4;

  // `core` outlives the pool.
  explicit ThreadReadPool(Executor& core) : core_(core) {}
  // Waits for the running jobs and drops the others.
  ~ThreadReadPool() override;

  void Run(ReadPriority priority, Task job, Task done) override;

 private:
  struct Read {
    Task job;
    Task done;
  };
  struct Queue {
    std::vector<std::thread> threads;  // Core executor only.
    std::condition_variable wake;
    std::deque<Read> reads;
    std::size_t running = 0;
  };

  void Work(ReadPriority priority);

  Executor& core_;
  std::mutex mutex_;             // Guards everything below.
  std::array<Queue, 3> queues_;  // By priority.
  bool stopped_ = false;
};

}  // namespace etalon
