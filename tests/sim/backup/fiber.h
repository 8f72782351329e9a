// Runs blocking code beside a simulated world, on a stack of its own. It runs only within the
// world's events, so several such programs overlap and a seed still determines everything.
#pragma once

#include <ucontext.h>

#include <cstddef>
#include <functional>

#include "env/sim/world.h"
#include "env/task_scope.h"

namespace etalon::sim {

class Fiber {
 public:
  // `body` starts in the next event. It must have returned before the fiber is destroyed.
  Fiber(SimWorld& world, std::function<void()> body);
  ~Fiber();
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  // Only the body may call these two. The function ends the next wait early, and no later one.
  std::function<void()> Waker();
  // Returns at once after Kill.
  void Wait(Duration limit);

  // Runs the body to its end. Whatever it calls must fail once it is killed.
  void Kill();
  bool killed() const { return killed_; }
  bool finished() const { return finished_; }

 private:
  // One side of a switch, with what the sanitizers need to follow it.
  struct Context {
    ucontext_t registers = {};
    const void* stack = nullptr;
    std::size_t stack_bytes = 0;
    void* tsan_fiber = nullptr;
  };

  static void Enter();
  static void Switch(Context& from, Context& to);
  void Resume();

  SimWorld& world_;
  const std::function<void()> body_;
  Context own_;
  Context outside_;
  TaskScope wakers_;
  bool killed_ = false;
  bool finished_ = false;
};

}  // namespace etalon::sim
