// A call with one request and one or more responses, which blocks the caller's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "etalon/client.h"
#include "retry.h"
#include "session.h"

namespace etalon::client::internal {

// The times after which a running watch reports an outage.
struct WatchLimits {
  // Without a response on an open stream. An idle one responds every 5 s.
  Clock::duration silence = std::chrono::seconds(30);
  Clock::duration outage = std::chrono::seconds(5);  // Without a stream.
};

class StreamingCall {
 public:
  // With `whole`, the time limit applies to the whole call. Otherwise it applies to each Read.
  // `method` is a name in the Store service.
  StreamingCall(Session* session, const std::string& method, const CallOptions& options,
                bool whole);
  // Cancels the call.
  ~StreamingCall();

  // Marks the call as a write. From the first Read on, the call maintains the request ID and
  // `renewable` of `request`, which outlives it.
  void MarkWrite(api::v1::MapCallRequest* request) { write_ = request; }
  bool is_unstarted_write() const { return write_ != nullptr && retry_.id() == nullptr; }
  // Reads the next response, or returns false after the last one. Each new attempt sends `request`,
  // so the caller keeps it pointing behind the responses that it has read.
  Result<bool> Read(const google::protobuf::MessageLite& request,
                    google::protobuf::MessageLite* response);
  // These two replace Read for a stream without an end. After kDeadlineExceeded, Listen may be
  // called again.
  std::optional<Error> ListenFirst(const google::protobuf::MessageLite& request,
                                   google::protobuf::MessageLite* response, TimePoint deadline);
  std::optional<Error> Listen(const google::protobuf::MessageLite& request,
                              google::protobuf::MessageLite* response, const WatchLimits& limits);
  // Lets the router end the call, once the caller knows that no response follows.
  void Finish();
  // The router has ended the stream with `renew`. The next Read opens another.
  void Renew();
  // Ends the call for a reason of the caller's, and returns the error to report.
  Error Abort(Error error) { return retry_.Final(std::move(error)); }

 private:
  class Attempt;

  // Sets the request ID's expiry just before a stream needs it, however slow the consumer is.
  void PrepareWrite();
  // Resumes the stream until a response arrives or the deadline of `retry_` has passed.
  std::optional<Error> Resume(const google::protobuf::MessageLite& request,
                              google::protobuf::MessageLite* response,
                              std::optional<Clock::duration> silence);
  // Reads from the current attempt, whose end is an error.
  std::optional<Error> Receive(google::protobuf::MessageLite* response, TimePoint deadline);
  void EndAttempt();
  const std::shared_ptr<Router>& NextRouter(const std::vector<std::shared_ptr<Router>>& routers);
  // Starts an attempt on the next router, or returns why there is none.
  std::optional<Error> Start(const google::protobuf::MessageLite& request);
  // Ends the attempt, if any, and waits until the next is due. Returns an error if there is none.
  std::optional<Error> Recover(const Error& error);

  Session* const session_;
  const std::string method_;
  const bool whole_;
  Retry retry_;
  api::v1::MapCallRequest* write_ = nullptr;
  bool renew_ = false;
  bool listening_ = false;  // A running watch outlasts the loss of all routers.
  // The call has left a router that seemed frozen. On a slow link every router seems so, as the
  // response to a probe queues behind a page. From then on, keep-alive detects a dead router.
  bool moved_ = false;
  std::unique_ptr<Attempt> attempt_;
  std::size_t turn_;
  std::size_t routers_ = 0;
  // Consecutive routers that did not connect or rejected the call, and the last such rejection.
  std::size_t unusable_ = 0;
  std::optional<Error> rejection_;
};

}  // namespace etalon::client::internal
