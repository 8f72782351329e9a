// Sends single calls on one Batch stream per router, and retries them. Only the client's thread
// uses it.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "batch_stream.h"
#include "session.h"

namespace etalon::client::internal {

class Balancer final : private BatchStream::Observer {
 public:
  // Receives each call once, with its outcome. It must not call the balancer.
  using Completion = std::function<void(CallPtr, Result<api::v1::Response>)>;
  // Receives a call each time that it backs off. It must not call the balancer either.
  using BackoffListener = std::function<void(PendingCall&)>;

  Balancer(Session* session, grpc::CompletionQueue* queue, Completion completion,
           BackoffListener on_backoff);

  void Add(CallPtr call);
  // Reads the session's list of routers again.
  void UpdateRouters();
  // Does all work that is due. Returns when to call it again if no event comes first.
  TimePoint Advance();
  // Fails all calls and cancels all streams.
  void Close();
  // Whether a stream still expects events from the completion queue.
  bool has_streams() const { return !streams_.empty(); }

 private:
  struct Link {
    std::shared_ptr<Router> router;
    BatchStream* stream = nullptr;  // The one that takes new calls.
    SharedSecret secret = nullptr;  // Of the last stream.
    Backoff backoff = {};
    TimePoint reopen = {};
    // Why the last stream did not connect or was rejected.
    std::optional<Error> failure = std::nullopt;
  };

  void OnResponse(CallPtr call, api::v1::Response& response) override;
  void OnClosing(BatchStream& stream) override;
  void OnEnd(BatchStream& stream, const Error& error) override;

  // Stops using `stream` for new calls. Returns its link, or null if it had none any more.
  Link* Detach(const BatchStream& stream);
  // Drains the streams that use an earlier version of the Secret.
  void FollowSecret();
  // Returns when the next link may be reopened.
  TimePoint OpenStreams(TimePoint now);
  // Updates the routers' health, and sends the probes that are due.
  void CheckHealth(TimePoint now);
  void LeaveFrozenRouters(TimePoint now);
  bool NeedsSweep() const;
  void SendQueued();
  // Expires calls until the first one may be sent. Returns the time at which that was so.
  TimePoint ExpireFront(std::deque<CallPtr>* queue);
  void FailQueued(const Error& error);
  // Fails the queued calls if no router is usable and waiting for one is pointless or unwanted.
  void FailQueuedIfHopeless();
  void ExpireCalls(TimePoint now);
  void RetryWithNewExpiry(CallPtr call, const Error& error);
  void RetryLater(CallPtr call, const Error& error);
  void Expire(CallPtr call);
  void Fail(CallPtr call, const Error& error);
  void Complete(CallPtr call, Result<api::v1::Response> result);

  Session* const session_;
  grpc::CompletionQueue* const queue_;
  const Completion completion_;
  const BackoffListener on_backoff_;

  std::vector<Link> links_;
  std::optional<Error> lookup_failure_;
  std::vector<std::unique_ptr<BatchStream>> streams_;  // Includes those that are draining.
  std::size_t turn_;

  // Batches of new calls and of retries take turns, so that neither starves the other.
  std::deque<CallPtr> queued_;
  std::deque<CallPtr> retries_;
  bool retries_next_ = false;
  std::multimap<TimePoint, CallPtr> delayed_;
  std::size_t calls_ = 0;  // Queued, delayed or sent.
  TimePoint next_sweep_ = {};
};

}  // namespace etalon::client::internal
