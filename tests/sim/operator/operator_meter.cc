#include "sim/operator/operator_meter.h"

#include <gperftools/nallocx.h>

#include <algorithm>
#include <cstdlib>
#include <new>
#include <string>
#include <utility>

#include "sim/operator/bench_support.h"

namespace etalon::sim {
namespace {

// Precedes each block.
struct alignas(std::max_align_t) BlockHeader {
  std::size_t charged;  // to the operator
};

constinit Account running = Account::kCluster;
constinit Duration running_since{};
constinit OperatorUsage usage;

Account SwitchTo(Account account) {
  if (account == running) return running;
  const Duration now = WorkTime::Worked();
  if (running == Account::kOperator) usage.cpu += now - running_since;
  running_since = now;
  return std::exchange(running, account);
}

void* Allocate(std::size_t bytes) {
  auto* header = static_cast<BlockHeader*>(std::malloc(sizeof(BlockHeader) + bytes));
  if (header == nullptr) std::abort();
  header->charged = running == Account::kOperator ? nallocx(bytes, 0) : 0;
  usage.heap += header->charged;
  usage.peak_heap = std::max(usage.peak_heap, usage.heap);
  return header + 1;
}

// If this were inlined, g++ would warn that it frees what operator new has returned.
[[gnu::noinline]] void Free(void* block) {
  if (block == nullptr) return;
  BlockHeader* header = static_cast<BlockHeader*>(block) - 1;
  usage.heap -= header->charged;
  std::free(header);
}

Task Metered(Task task) {
  return [task = std::move(task)]() mutable {
    const ChargeTo charge(Account::kOperator);
    task();
  };
}

class MeteredWatch final : public kube::WatchHandle, public kube::WatchSink {
 public:
  explicit MeteredWatch(kube::WatchSink& sink) : sink_(sink) {}

  void OnLine(std::string line) override {
    const ChargeTo charge(Account::kOperator);
    sink_.OnLine(line);  // The copy is the operator's.
  }
  void OnEnd(kube::HttpOutcome outcome) override {
    const ChargeTo charge(Account::kOperator);
    sink_.OnEnd(std::move(outcome));
  }

  std::unique_ptr<kube::WatchHandle> inner;

 private:
  kube::WatchSink& sink_;
};

}  // namespace

ChargeTo::ChargeTo(Account account) : outer_(SwitchTo(account)) {}
ChargeTo::~ChargeTo() { SwitchTo(outer_); }

OperatorUsage TakeOperatorUsage() {
  return std::exchange(usage, {.heap = usage.heap, .peak_heap = usage.heap});
}

void MeteredExecutor::Post(Task task) { inner_.Post(Metered(std::move(task))); }

Executor::TimerId MeteredExecutor::PostAt(SteadyTime when, Task task) {
  return inner_.PostAt(when, Metered(std::move(task)));
}

void MeteredTransport::Call(kube::HttpRequest request,
                            UniqueFunction<void(kube::HttpOutcome)> done) {
  inner_.Call(std::move(request),
              [done = std::move(done)](const kube::HttpOutcome& outcome) mutable {
                const ChargeTo charge(Account::kOperator);
                done(outcome);  // The copy is the operator's.
              });
}

std::unique_ptr<kube::WatchHandle> MeteredTransport::Watch(kube::HttpRequest request,
                                                           std::size_t max_line, Duration idle,
                                                           kube::WatchSink& sink) {
  auto watch = std::make_unique<MeteredWatch>(sink);
  watch->inner = inner_.Watch(std::move(request), max_line, idle, *watch);
  return watch;
}

}  // namespace etalon::sim

// tcmalloc defines every form by itself, so none may be left out. The forms for over-aligned types
// remain tcmalloc's and are not counted.
void* operator new(std::size_t bytes) { return etalon::sim::Allocate(bytes); }
void* operator new[](std::size_t bytes) { return etalon::sim::Allocate(bytes); }
void* operator new(std::size_t bytes, const std::nothrow_t&) noexcept {
  return etalon::sim::Allocate(bytes);
}
void* operator new[](std::size_t bytes, const std::nothrow_t&) noexcept {
  return etalon::sim::Allocate(bytes);
}
void operator delete(void* block) noexcept { etalon::sim::Free(block); }
void operator delete[](void* block) noexcept { etalon::sim::Free(block); }
void operator delete(void* block, std::size_t) noexcept { etalon::sim::Free(block); }
void operator delete[](void* block, std::size_t) noexcept { etalon::sim::Free(block); }
void operator delete(void* block, const std::nothrow_t&) noexcept { etalon::sim::Free(block); }
void operator delete[](void* block, const std::nothrow_t&) noexcept { etalon::sim::Free(block); }
