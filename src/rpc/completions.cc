#include "rpc/completions.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace etalon::rpc {
namespace {

// In one turn: tasks and timers want theirs too.
constexpr int kMostInATurn = 256;
constexpr std::chrono::milliseconds kProbesEvery{50};

gpr_timespec ToGpr(SteadyTime time) {
  if (time == SteadyTime::max()) return gpr_inf_future(GPR_CLOCK_MONOTONIC);
  if (time == SteadyTime::min()) return gpr_inf_past(GPR_CLOCK_MONOTONIC);
  gpr_timespec out = gpr_time_from_nanos(
      std::chrono::duration_cast<std::chrono::nanoseconds>(time.time_since_epoch()).count(),
      GPR_TIMESPAN);
  out.clock_type = GPR_CLOCK_MONOTONIC;
  return out;
}

// Runs what there is; the first of it is waited for. Returns how much that was.
int RunEvents(ServerQueue& server, SteadyTime until) {
  for (auto& begin : std::exchange(server.last, {})) begin();
  grpc::CompletionQueue& queue = *server.queue;
  void* tag = nullptr;
  bool ok = false;
  gpr_timespec deadline = ToGpr(until);
  for (int i = 0; i < kMostInATurn; ++i) {
    if (queue.AsyncNext(&tag, &ok, deadline) != grpc::CompletionQueue::GOT_EVENT) return i;
    static_cast<Completion*>(tag)->Done(ok);
    deadline = gpr_inf_past(GPR_CLOCK_MONOTONIC);
  }
  return kMostInATurn;
}

}  // namespace

Completions::~Completions() {
  for (ServerQueue* server : {&main_, &probes_}) {
    // What its users are told makes them begin something else, which a queue that shuts down does
    // not bear.
    while (server->users > 0) RunEvents(*server, SteadyTime::max());
    server->queue->Shutdown();
    void* tag = nullptr;
    for (bool ok = false; server->queue->Next(&tag, &ok);) static_cast<Completion*>(tag)->Done(ok);
  }
}

void Completions::Wait(SteadyTime until) {
  if (probed_) {
    const SteadyTime now(std::chrono::steady_clock::now().time_since_epoch());
    until = std::min(until, now + kProbesEvery);
    RunEvents(probes_, SteadyTime::min());
  }
  RunEvents(main_, until);
}

void Completions::Wake() {
  if (waking_.exchange(true)) return;
  alarm_.Set(main_.queue.get(), gpr_inf_past(GPR_CLOCK_MONOTONIC), woken_.tag());
}

}  // namespace etalon::rpc
