#include "router/node/scheduler.h"

#include <utility>

namespace etalon::router {

Scheduler::Scheduler(Executor& core, std::function<void()> on_timer, std::function<void()> on_flush)
    : core_(core), on_timer_(std::move(on_timer)), on_flush_(std::move(on_flush)) {}

Scheduler::~Scheduler() {
  if (timer_ != 0) core_.Cancel(timer_);
}

void Scheduler::Arm(SteadyTime next) {
  // A timer that is early does no harm: most of them are, since most calls are answered in time.
  if (next >= armed_) return;
  if (timer_ != 0) core_.Cancel(timer_);
  armed_ = next;
  timer_ = core_.PostAt(next, tasks_.Bind([this] {
    timer_ = 0;
    armed_ = SteadyTime::max();
    on_timer_();
  }));
}

void Scheduler::PostFlush() {
  flush_posted_ = true;
  core_.Post(tasks_.Bind([this] {
    flush_posted_ = false;
    on_flush_();
  }));
}

}  // namespace etalon::router
