// Runs reads that may wait for the disk, so that the core executor does not.
#pragma once

#include <cstdint>
#include <utility>

#include "env/executor.h"

namespace etalon {

enum class ReadPriority : std::uint8_t {
  kForeground,  // A call waits for it.
  kBackground,  // A bulk read. Only a few run at a time.
  kLow,         // A bulk read that also runs at a low CPU priority.
};

// Jobs run concurrently and complete in any order. The pool does not limit the number of queued
// jobs: each caller bounds its own.
class ReadPool {
 public:
  virtual ~ReadPool() = default;

  // Runs `job` on another thread and then `done` on the core executor, never within this call. Both
  // are destroyed on the core executor, so they may own objects that belong to it. `job` must own
  // everything that it uses, and `done` must check that its owner still exists. If the pool ends
  // first, they may not run. Core executor only.
  virtual void Run(ReadPriority priority, Task job, Task done) = 0;
};

// Runs each job as a task of the executor, for disks whose reads never wait.
class InlineReadPool final : public ReadPool {
 public:
  explicit InlineReadPool(Executor& core) : core_(core) {}

  void Run(ReadPriority /*priority*/, Task job, Task done) override {
    core_.Post(std::move(job));
    core_.Post(std::move(done));
  }

 private:
  Executor& core_;
};

}  // namespace etalon
