#include "sim/backup/fiber.h"

#include <sys/mman.h>

#include <utility>

#include "common/check.h"

// These are null unless the program is linked with their sanitizer.
// NOLINTBEGIN
extern "C" {
[[gnu::weak]] void __sanitizer_start_switch_fiber(void** saved, const void* stack, size_t bytes);
[[gnu::weak]] void __sanitizer_finish_switch_fiber(void* saved, const void** stack, size_t* bytes);
[[gnu::weak]] void* __tsan_get_current_fiber();
[[gnu::weak]] void* __tsan_create_fiber(unsigned flags);
[[gnu::weak]] void __tsan_destroy_fiber(void* fiber);
[[gnu::weak]] void __tsan_switch_to_fiber(void* fiber, unsigned flags);
}
// NOLINTEND

namespace etalon::sim {
namespace {

constexpr std::size_t kFiberStackBytes = std::size_t{8} << 20U;

// makecontext cannot pass a pointer.
Fiber*& ResumedFiber() {
  static Fiber* fiber = nullptr;  // NOLINT(cppcoreguidelines-avoid-non-const-global-variables)
  return fiber;
}

}  // namespace

Fiber::Fiber(SimWorld& world, std::function<void()> body) : world_(world), body_(std::move(body)) {
  void* stack = mmap(nullptr, kFiberStackBytes, PROT_READ | PROT_WRITE,
                     MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
  ETALON_CHECK(stack != MAP_FAILED && getcontext(&own_.registers) == 0, "a fiber has no stack");
  own_.stack = own_.registers.uc_stack.ss_sp = stack;
  own_.stack_bytes = own_.registers.uc_stack.ss_size = kFiberStackBytes;
  makecontext(&own_.registers, &Fiber::Enter, 0);
  if (__tsan_create_fiber != nullptr) own_.tsan_fiber = __tsan_create_fiber(0);
  Waker()();
}

Fiber::~Fiber() {
  ETALON_CHECK(finished_, "a fiber is destroyed while it runs");
  if (__tsan_destroy_fiber != nullptr) __tsan_destroy_fiber(own_.tsan_fiber);
  munmap(const_cast<void*>(own_.stack), kFiberStackBytes);  // NOLINT(*-const-cast)
}

void Fiber::Enter() {
  Fiber& fiber = *ResumedFiber();
  if (__sanitizer_finish_switch_fiber != nullptr) {
    __sanitizer_finish_switch_fiber(nullptr, &fiber.outside_.stack, &fiber.outside_.stack_bytes);
  }
  fiber.body_();
  fiber.finished_ = true;
  Switch(fiber.own_, fiber.outside_);
}

void Fiber::Switch(Context& from, Context& to) {
  void* saved = nullptr;
  if (__tsan_switch_to_fiber != nullptr) {
    from.tsan_fiber = __tsan_get_current_fiber();
    __tsan_switch_to_fiber(to.tsan_fiber, 0);
  }
  if (__sanitizer_start_switch_fiber != nullptr) {
    __sanitizer_start_switch_fiber(&saved, to.stack, to.stack_bytes);
  }
  swapcontext(&from.registers, &to.registers);
  if (__sanitizer_finish_switch_fiber != nullptr) {
    __sanitizer_finish_switch_fiber(saved, nullptr, nullptr);
  }
}

void Fiber::Resume() {
  wakers_.CancelAll();
  ResumedFiber() = this;
  if (!finished_) Switch(outside_, own_);
}

// The body continues in an event of its own, because the caller may be in the middle of one.
std::function<void()> Fiber::Waker() {
  return wakers_.Bind(
      [this] { world_.After(Duration::zero(), wakers_.Bind([this] { Resume(); })); });
}

void Fiber::Wait(Duration limit) {
  if (killed_) return;
  world_.After(limit, Waker());
  Switch(own_, outside_);
}

void Fiber::Kill() {
  killed_ = true;
  Resume();
}

}  // namespace etalon::sim
