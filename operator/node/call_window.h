// Limits the calls that are in flight, so that neither the operator's memory nor the timeout of a
// call depends on how many processes are called.
//
// Threads: everything on the executor.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <string>
#include <utility>

#include "env/task_scope.h"
#include "operator/node/admin_port.h"

namespace etalon::controller {

// An immutable message that many waiting calls can hold without copying it.
template <class Message>
class SharedMessage {
 public:
  explicit SharedMessage(Message message)
      : message_(std::make_shared<const Message>(std::move(message))),
        bytes_(message_->ByteSizeLong()) {}

  const Message& get() const { return *message_; }
  std::size_t bytes() const { return bytes_; }  // on the wire

 private:
  std::shared_ptr<const Message> message_;
  std::size_t bytes_;
};
using SharedRequest = SharedMessage<v1::AdminRequest>;

struct Callee {
  std::string address;
  Addressee addressee;
};

struct WindowLimits {
  std::size_t calls = 1;
  // On the wire. A call that is larger on its own is sent when no other is in flight.
  std::size_t bytes = std::size_t{4} << 20;
};

// Passes calls to the port in their order, as the limits allow. A call's message is copied, and its
// timeout starts, when it is sent. The owner bounds the number of waiting calls. Once the window is
// destroyed, waiting calls are dropped and no `done` runs.
class CallWindow {
 public:
  CallWindow(AdminPort& port, WindowLimits limits) : port_(port), limits_(limits) {}
  CallWindow(const CallWindow&) = delete;
  CallWindow& operator=(const CallWindow&) = delete;

  void AskStorage(Callee storage, SharedRequest request, Duration timeout,
                  UniqueFunction<void(Result<v1::AdminResponse>)> done);
  // A router's response lists every storage, so `response_bytes` counts against the limit.
  void AskRouter(Callee router, std::string zone, std::size_t response_bytes, Duration timeout,
                 UniqueFunction<void(Result<v1::RouterInfoResponse>)> done);
  void PushTopology(Callee router, SharedMessage<v1::Topology> topology, Duration timeout,
                    UniqueFunction<void(Status)> done);

 private:
  struct Waiting {
    std::size_t bytes;
    UniqueFunction<void()> send;
  };

  // Calls `send` when there is space, with the callback that it must pass to the port.
  template <class Outcome, class Send>
  void Enqueue(std::size_t bytes, UniqueFunction<void(Outcome)> done, Send send);
  void SendWhatFits();

  AdminPort& port_;
  const WindowLimits limits_;
  std::list<Waiting> waiting_;  // Unlike a deque, it takes no memory in an idle collection.
  std::size_t calls_in_flight_ = 0;
  std::size_t bytes_in_flight_ = 0;
  TaskScope tasks_;
};

}  // namespace etalon::controller
