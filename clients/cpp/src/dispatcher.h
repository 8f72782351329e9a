// Owns the client's thread, and passes single calls to it within the bounds on calls in flight.
#pragma once

#include <grpcpp/alarm.h>
#include <grpcpp/completion_queue.h>

#include <condition_variable>
#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "balancer.h"
#include "session.h"

namespace etalon::client::internal {

// Thread-safe. Submit, Execute and Close behave as those of Client.
class Dispatcher {
 public:
  Dispatcher(std::vector<HostPort> addresses, Options options, Lookup lookup = SystemLookup,
             std::shared_ptr<SecretWatcher> secrets = nullptr);
  ~Dispatcher() { Close(); }

  Session& session() { return session_; }
  // An error if the calling thread must not wait for a call.
  std::optional<Error> CheckMayBlock() const;

  void Submit(api::v1::Request request, const CallOptions& options, Client::Callback done);
  Result<api::v1::Response> Execute(api::v1::Request request, const CallOptions& options);
  void Close();

 private:
  struct Load {
    void Add(const PendingCall& call);
    void Remove(const PendingCall& call);

    std::size_t calls = 0;
    std::size_t bytes = 0;
  };

  // Moves `call` to the inbox, or returns why not.
  std::optional<Error> Admit(CallPtr& call);
  // Frees the place of a call that backs off, so that a failed shard cannot fill the bounds.
  void SetAside(PendingCall& call);
  void Complete(CallPtr call, Result<api::v1::Response> result);
  void OnRoutersChange();
  // Requires the mutex.
  void Wake();
  void Run();
  // Waits for one event until `deadline`, and handles it.
  void Poll(TimePoint deadline);

  grpc::CompletionQueue queue_;
  grpc::Alarm alarm_;

  std::mutex mutex_;
  std::condition_variable released_;
  std::vector<CallPtr> inbox_;
  Load in_flight_;
  Load set_aside_;
  bool alarm_set_ = false;
  bool waiting_ = false;  // The thread has nothing to do until an event wakes it.
  bool routers_changed_ = false;
  bool closed_ = false;

  Session session_;  // After the members that OnRoutersChange uses.
  Balancer balancer_;
  std::once_flag joined_;
  std::thread thread_;
};

}  // namespace etalon::client::internal
