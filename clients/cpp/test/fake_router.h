// A scripted Store service in the test's own process.
#pragma once

#include <grpcpp/server.h>
#include <sys/types.h>

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "etalon/api/v1/store.grpc.pb.h"
#include "etalon/client.h"

namespace etalon::client::testing {

namespace api = ::etalon::api::v1;

api::Response Success(const api::Request& request);
api::Response Failure(grpc::StatusCode code, const std::string& reason);
// A status with this reason, and with the code "MINE" in its metadata.
grpc::Status WithErrorInfo(grpc::StatusCode code, const std::string& reason);

// An ID without an expiry that this process has not used.
api::RequestId BareId(std::uint32_t ttl_millis = 0);
// Waits for a child process.
int ExitStatusOf(pid_t child);

std::unique_ptr<Client> MustConnect(const std::vector<std::string>& addresses,
                                    Options options = {});

// Set the handlers before Start. A method without a handler is UNIMPLEMENTED.
class FakeRouter {
 public:
  using Stream = grpc::ServerReaderWriter<api::BatchResponse, api::BatchRequest>;

  // Reserves a port, on which connections are refused until Start. Port 0 picks a free one.
  explicit FakeRouter(std::string host = "127.0.0.1", int port = 0);
  ~FakeRouter();

  // Null credentials mean plaintext.
  void Start(std::shared_ptr<grpc::ServerCredentials> credentials = nullptr);
  // Breaks all streams.
  void Stop();
  int port() const { return port_; }
  std::string address() const { return host_ + ":" + std::to_string(port_); }

  // Reads the next batch and records it.
  bool Read(Stream* stream, api::BatchRequest* batch);
  // Responds to each request with `respond`, until the client ends the stream.
  grpc::Status Serve(Stream* stream);

  std::vector<api::BatchRequest> batches() const;
  std::vector<api::Request> requests() const;
  // Fails the test if that many requests do not arrive.
  void AwaitRequests(std::size_t count);

  // Returns nullopt to leave the request without a response.
  std::function<std::optional<api::Response>(const api::Request&)> respond = Success;
  std::function<grpc::Status(grpc::ServerContext*, Stream*)> on_batch =
      [this](grpc::ServerContext*, Stream* stream) { return Serve(stream); };
  std::function<grpc::Status(const api::BatchGetRequest&, api::BatchGetResponse*)> on_batch_get;
  std::function<grpc::Status(const api::ScanRequest&, grpc::ServerWriter<api::ScanResponse>*)>
      on_scan;
  std::function<grpc::Status(const api::MapCallRequest&, grpc::ServerWriter<api::MapCallResponse>*)>
      on_map_call;
  std::function<grpc::Status(const api::WatchRequest&, grpc::ServerWriter<api::WatchResponse>*)>
      on_watch;
  std::function<grpc::Status(const api::WatchRequest&, api::ConfirmWatchResponse*)>
      on_confirm_watch;
  // The gRPC deadline of the latest map call, for its handler.
  std::chrono::system_clock::time_point map_call_deadline;

 private:
  class Service;

  const std::string host_;
  int port_;
  const int reservation_;
  std::unique_ptr<Service> service_;
  std::unique_ptr<grpc::Server> server_;

  mutable std::mutex mutex_;
  std::condition_variable arrived_;
  std::vector<api::BatchRequest> batches_;
  std::size_t request_count_ = 0;
};

}  // namespace etalon::client::testing
