#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <utility>

#include "common/unique_function.h"
#include "env/executor.h"

namespace etalon::controller {

// Runs jobs, a few at a time, and then `done`. If a job drops its `finished`, `done` never runs.
class JobBatch : public std::enable_shared_from_this<JobBatch> {
 public:
  using Job = UniqueFunction<void(Task finished)>;
  static constexpr std::size_t kParallelJobs = 8;

  static void Run(std::deque<Job> jobs, Task done) {
    std::make_shared<JobBatch>(std::move(jobs), std::move(done))->StartMore();
  }
  JobBatch(std::deque<Job> jobs, Task done) : jobs_(std::move(jobs)), done_(std::move(done)) {}

 private:
  void StartMore() {
    // A job may finish from within its start, which must not recurse.
    if (std::exchange(starting_, true)) return;
    while (!jobs_.empty() && running_ < kParallelJobs) {
      Job job = std::move(jobs_.front());
      jobs_.pop_front();
      ++running_;
      job([self = shared_from_this()] {
        --self->running_;
        self->StartMore();
      });
    }
    starting_ = false;
    if (running_ == 0) done_();
  }

  std::deque<Job> jobs_;
  Task done_;
  std::size_t running_ = 0;
  bool starting_ = false;
};

}  // namespace etalon::controller
