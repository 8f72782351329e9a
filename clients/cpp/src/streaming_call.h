// A call with one request and one or more responses, which blocks the caller's thread.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "etalon/client.h"
#include "retry.h"
#include "session.h"

namespace etalon::client::internal {

class StreamingCall {
 public:
  // With `whole`, the time limit applies to the whole call. Otherwise it applies to each Read.
  // `method` is a name in the Store service.
  StreamingCall(Session* session, const std::string& method, const CallOptions& options,
                bool whole);
  // Cancels the call.
  ~StreamingCall();

  // Marks the call as a write and completes its request ID.
  void MarkWrite(const CallOptions& options, api::v1::RequestId* id);
  // Reads the next response, or returns false after the last one. Each new attempt sends `request`,
  // so the caller keeps it pointing behind the responses that it has read.
  Result<bool> Read(const google::protobuf::MessageLite& request,
                    google::protobuf::MessageLite* response);
  // Lets the router end the call, once the caller knows that no response follows.
  void Finish();

 private:
  class Attempt;

  // Starts an attempt on the next router, or returns why there is none.
  std::optional<Error> Start(const google::protobuf::MessageLite& request);
  // Ends the attempt, if any, and waits until the next is due. Returns an error if there is none.
  std::optional<Error> Recover(const Error& error);

  Session* const session_;
  const std::string method_;
  const bool whole_;
  Retry retry_;
  std::unique_ptr<Attempt> attempt_;
  std::size_t turn_;
  std::size_t routers_ = 0;
  // Consecutive routers that did not connect or rejected the call, and the last such rejection.
  std::size_t unusable_ = 0;
  std::optional<Error> rejection_;
};

}  // namespace etalon::client::internal
