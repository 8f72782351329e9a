#include "router/node/scheduler.h"

#include <utility>

namespace etalon::router {

Scheduler::Scheduler(Executor& core, std::function<void()> on_timer, std::function<void()> on_flush)
    : core_(core),
      on_timer_(std::move(on_timer)),
      on_flush_(std::move(on_flush)),
      self_(std::make_shared<Scheduler*>(this)) {}

Scheduler::~Scheduler() {
  *self_ = nullptr;
  if (timer_ != 0) core_.Cancel(timer_);
}

void Scheduler::Arm(SteadyTime next) {
  // A timer that is early does no harm: most of them are, since most calls are answered in time.
  if (next >= armed_) return;
  if (timer_ != 0) core_.Cancel(timer_);
  armed_ = next;
  timer_ = core_.PostAt(next, [self = self_] {
    if (*self == nullptr) return;
    (*self)->timer_ = 0;
    (*self)->armed_ = SteadyTime::max();
    (*self)->on_timer_();
  });
}

void Scheduler::PostFlush() {
  flush_posted_ = true;
  core_.Post([self = self_] {
    if (*self == nullptr) return;
    (*self)->flush_posted_ = false;
    (*self)->on_flush_();
  });
}

}  // namespace etalon::router
