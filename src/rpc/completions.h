// What gRPC has done for this process, run by the process's own loop: one thread does the I/O, the
// work and the I/O that follows from it. A second thread that polls would cost a switch for every
// message, so nothing in a storage or a router uses the callback or the blocking API of gRPC.
#pragma once

#include <grpcpp/alarm.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/server_builder.h>

#include <atomic>
#include <memory>
#include <vector>

#include "common/unique_function.h"
#include "env/posix/loop_executor.h"

namespace etalon::rpc {

// Somebody who waits for the end of an operation.
class Completion {
 public:
  virtual void Done(bool ok) = 0;
  // What gRPC is given for it.
  void* tag() { return this; }

 protected:
  ~Completion() = default;
};

// One that calls a method of its owner.
template <class Owner, void (Owner::*kMethod)(bool ok)>
class Tag final : public Completion {
 public:
  explicit Tag(Owner* owner) : owner_(owner) {}
  void Done(bool ok) override { (owner_->*kMethod)(ok); }

 private:
  Owner* const owner_;
};

// The queue of one server. gRPC wants a server to be built by who made its queue.
struct ServerQueue {
  grpc::ServerBuilder builder;
  const std::unique_ptr<grpc::ServerCompletionQueue> queue = builder.AddCompletionQueue();
  // Calls that are not over, and servers that take new ones: who may yet ask something of gRPC.
  std::atomic<int> users = 0;
  // Begun when the loop has done all it can and looks for events again. On the loop; they post
  // nothing there.
  std::vector<UniqueFunction<void()>> last;
};

class Completions final : public LoopWaiter {
 public:
  Completions() = default;
  // Waits for the ends of all calls: they and the servers that use it must have ended, or been
  // cancelled.
  ~Completions() override;

  void Wait(SteadyTime until) override;
  void Wake() override;

  // For the calls that this process makes, too.
  ServerQueue& main() { return main_; }
  // For a server that is asked now and then: it is looked at each 50 ms once this was called.
  ServerQueue& probes() {
    if (!probed_.exchange(true)) Wake();  // the loop may wait for main() alone, and for long
    return probes_;
  }

 private:
  void Woken(bool) { waking_ = false; }

  ServerQueue main_;
  ServerQueue probes_;
  std::atomic<bool> probed_ = false;
  std::atomic<bool> waking_ = false;
  grpc::Alarm alarm_;
  Tag<Completions, &Completions::Woken> woken_{this};
};

// The thread that a process's streams and calls live on.
struct Loop {
  Executor& executor;  // waits in `completions`
  Completions& completions;
};

}  // namespace etalon::rpc
