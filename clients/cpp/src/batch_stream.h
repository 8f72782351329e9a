// One Store.Batch stream to one router. Only the thread that polls its completion queue uses it.
#pragma once

#include <grpcpp/generic/generic_stub.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "etalon/client.h"
#include "retry.h"
#include "session.h"

namespace etalon::client::internal {

// A single call, from Submit until its callback.
struct PendingCall {
  PendingCall(api::v1::Response::OutcomeCase outcome, TimePoint deadline, Client::Callback callback)
      : expected(outcome), retry(deadline), done(std::move(callback)) {}

  std::string body;  // The serialized Request, without the id and timeout of an attempt.
  api::v1::Response::OutcomeCase expected;
  Retry retry;
  Client::Callback done;
  std::size_t bytes = 0;   // What it counts for in the dispatcher's bounds.
  bool set_aside = false;  // It has backed off, and no longer counts as in flight.
  bool moved = false;      // It has left a router that seemed frozen.
};
using CallPtr = std::unique_ptr<PendingCall>;

class BatchStream {
 public:
  class Observer {
   public:
    virtual ~Observer() = default;
    virtual void OnResponse(CallPtr call, api::v1::Response& response) = 0;
    // The router has asked for a new stream. This one has begun to drain.
    virtual void OnClosing(BatchStream& stream) = 0;
    // No operation is pending any more, so the observer may destroy the stream.
    virtual void OnEnd(BatchStream& stream, const Error& error) = 0;
  };

  // The tags on the completion queue point to these.
  struct Event {
    BatchStream* stream;
    void (BatchStream::*handler)(bool ok);

    void Run(bool ok) const { (stream->*handler)(ok); }
  };

  // With a `secret`, the stream takes calls only after the router has responded to an empty
  // request. Otherwise a rejected stream would look like one that ended after it executed calls.
  BatchStream(Session* session, std::shared_ptr<Router> router, SharedSecret secret,
              grpc::CompletionQueue* queue, Observer* observer);

  const std::shared_ptr<grpc::Channel>& channel() const { return channel_; }
  RouterHealth& health() const { return router_->health(); }
  bool has_calls() const { return !calls_.empty(); }
  bool connected() const { return connected_; }
  bool accepted() const { return accepted_; }
  bool ready() const { return secret_ ? accepted_ : connected_; }
  bool responded() const { return responded_; }
  bool draining() const { return drain_start_ != TimePoint::max(); }
  bool writable() const { return ready() && !writing_ && !broken_ && !draining(); }

  // Sends one BatchRequest with up to `max_calls` calls from the front of `queue`. It stops before
  // a call that may not be sent any more, which the first one must not be. Requires writable().
  void Send(std::deque<CallPtr>* queue, std::size_t max_calls, TimePoint now);
  // Sends an empty request, to which a router responds at once. It does nothing if the stream is
  // not writable or has received nothing since its last probe.
  void Probe();
  // Half-closes the stream. Calls that were sent still get responses.
  void Drain();
  void Cancel();
  // Cancels a drained stream that the router has not ended in time.
  void CancelIfDrained(TimePoint now);

  // Removes the calls without a response whose deadline is not after `time`.
  std::vector<CallPtr> TakeCalls(TimePoint time = TimePoint::max());
  // Removes the calls that may be retried on another router. Each call moves only once, so that one
  // with a large value cannot alternate between slow links.
  std::vector<CallPtr> TakeMovableCalls(TimePoint now);

 private:
  void WriteEmptyRequest();
  void Write(const std::string& batch);
  void OnStarted(bool ok);
  void OnWritten(bool ok);
  void OnRead(bool ok);
  void OnFinished(bool ok);
  void HalfCloseIfDue();
  void Finish();
  void EndIfDone();

  Session* const session_;
  const std::shared_ptr<Router> router_;
  const SharedSecret secret_;
  const std::shared_ptr<grpc::Channel> channel_;
  Observer* const observer_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream_;
  Event started_event_{this, &BatchStream::OnStarted};
  Event written_event_{this, &BatchStream::OnWritten};
  Event read_event_{this, &BatchStream::OnRead};
  Event finished_event_{this, &BatchStream::OnFinished};

  grpc::ByteBuffer incoming_;
  grpc::Status status_;
  std::unordered_map<std::uint64_t, CallPtr> calls_;
  TimePoint earliest_deadline_ = TimePoint::max();  // A lower bound for `calls_`.
  std::uint64_t last_id_ = 0;
  TimePoint drain_start_ = TimePoint::max();
  bool connected_ = false;
  bool accepted_ = false;   // The router has responded to any request.
  bool responded_ = false;  // The router has responded to a call.
  bool probed_ = false;
  bool writing_ = false;
  bool half_closed_ = false;
  bool broken_ = false;
  bool unparsable_ = false;
  bool finished_ = false;
};

}  // namespace etalon::client::internal
