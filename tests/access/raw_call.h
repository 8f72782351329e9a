// A blocking call of any gRPC method, unary or streaming, in serialized messages.
#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/generic_stub.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace etalon::access_test {

struct CallOptions {
  std::map<std::string, std::string> metadata = {};
  // If set, the call waits for a connection instead of failing with the first attempt.
  bool wait_for_ready = true;
};

struct Outcome {
  grpc::StatusCode code = grpc::StatusCode::OK;
  std::string message;
  bool from_server = false;            // False if the client's library made up the status.
  std::vector<std::string> responses;  // Those that Read has not returned.
};

// The whole call has a deadline of one minute.
class RawCall {
 public:
  RawCall(const std::shared_ptr<grpc::Channel>& channel, const std::string& method,
          const CallOptions& options = {});
  ~RawCall();
  RawCall(const RawCall&) = delete;
  RawCall& operator=(const RawCall&) = delete;

  // Does nothing once the call has ended.
  void Write(const std::string& message);
  // Absent once the call has ended.
  std::optional<std::string> Read();
  // Half-closes the call and reads to its end. Call it at most once.
  Outcome Finish();

 private:
  // Waits for the only operation in flight, and returns whether it succeeded.
  bool Await();

  grpc::CompletionQueue queue_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream_;
  bool writable_ = false;
  bool finished_ = false;
};

// Sends one message and finishes.
Outcome CallOnce(const std::shared_ptr<grpc::Channel>& channel, const std::string& method,
                 const std::string& request, const CallOptions& options = {});

// The serialized request of `method`, a path such as "/etalon.v1.Admin/Info", from text format.
std::string RequestOf(const std::string& method, const std::string& text);

}  // namespace etalon::access_test
