#include "fake_router.h"

#include <arpa/inet.h>
#include <grpcpp/server_builder.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <utility>

namespace etalon::client::testing {

namespace {

// A length-delimited protobuf field of fewer than 128 bytes.
std::string ShortField(int number, const std::string& value) {
  return std::string{static_cast<char>(number << 3 | 2), static_cast<char>(value.size())} + value;
}

}  // namespace

grpc::Status WithErrorInfo(grpc::StatusCode code, const std::string& reason) {
  const std::string info = ShortField(1, reason) + ShortField(2, "etalon.dev") +
                           ShortField(3, ShortField(1, "code") + ShortField(2, "MINE"));
  const std::string any =
      ShortField(1, "type.googleapis.com/google.rpc.ErrorInfo") + ShortField(2, info);
  return {code, "scripted", ShortField(3, any)};
}

api::Response Success(const api::Request& request) {
  api::Response response;
  if (request.has_get()) {
    response.mutable_get()->set_found(true);
    response.mutable_get()->set_value(request.get().key());
  } else if (request.has_function()) {
    response.mutable_function()->set_result_json(request.function().args_json());
  } else if (request.has_mutate()) {
    response.mutable_mutate();
  } else {
    response.mutable_write();
  }
  return response;
}

api::Response Failure(grpc::StatusCode code, const std::string& reason) {
  api::Response response;
  response.mutable_error()->set_code(code);
  response.mutable_error()->set_reason(reason);
  response.mutable_error()->set_message("scripted");
  return response;
}

api::RequestId BareId(std::uint32_t ttl_millis) {
  static std::uint64_t sequence = 0;
  api::RequestId id;
  id.set_client(1);
  id.set_sequence(++sequence);
  id.set_ttl_millis(ttl_millis);
  return id;
}

int ExitStatusOf(pid_t child) {
  int status = -1;
  EXPECT_EQ(waitpid(child, &status, 0), child);
  return status;
}

std::unique_ptr<Client> MustConnect(const std::vector<std::string>& addresses, Options options) {
  return *Client::Connect(addresses, std::move(options));
}

class FakeRouter::Service final : public api::Store::Service {
 public:
  explicit Service(FakeRouter* router) : router_(router) {}

  grpc::Status Batch(grpc::ServerContext* context, Stream* stream) override {
    return Run(router_->on_batch, context, stream);
  }
  grpc::Status BatchGet(grpc::ServerContext*, const api::BatchGetRequest* request,
                        api::BatchGetResponse* response) override {
    return Run(router_->on_batch_get, *request, response);
  }
  grpc::Status Scan(grpc::ServerContext*, const api::ScanRequest* request,
                    grpc::ServerWriter<api::ScanResponse>* writer) override {
    return Run(router_->on_scan, *request, writer);
  }
  grpc::Status MapCall(grpc::ServerContext* context, const api::MapCallRequest* request,
                       grpc::ServerWriter<api::MapCallResponse>* writer) override {
    router_->map_call_deadline = context->deadline();
    return Run(router_->on_map_call, *request, writer);
  }
  grpc::Status Watch(grpc::ServerContext*, const api::WatchRequest* request,
                     grpc::ServerWriter<api::WatchResponse>* writer) override {
    return Run(router_->on_watch, *request, writer);
  }
  grpc::Status ConfirmWatch(grpc::ServerContext*, const api::WatchRequest* request,
                            api::ConfirmWatchResponse* response) override {
    return Run(router_->on_confirm_watch, *request, response);
  }

 private:
  template <class Handler, class Input, class Output>
  static grpc::Status Run(const Handler& handler, const Input& input, Output* output) {
    return handler ? handler(input, output) : grpc::Status(grpc::UNIMPLEMENTED, "");
  }

  FakeRouter* const router_;
};

FakeRouter::FakeRouter(std::string host, int port)
    : host_(std::move(host)), port_(port), reservation_(socket(AF_INET, SOCK_STREAM, 0)) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<std::uint16_t>(port));
  inet_pton(AF_INET, host_.c_str(), &address.sin_addr);
  auto* generic = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  EXPECT_EQ(bind(reservation_, generic, size), 0);
  EXPECT_EQ(getsockname(reservation_, generic, &size), 0);
  port_ = ntohs(address.sin_port);
  // The server shares the port with this socket, which never listens.
  const int on = 1;
  EXPECT_EQ(setsockopt(reservation_, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on), 0);
}

FakeRouter::~FakeRouter() {
  Stop();
  close(reservation_);
}

void FakeRouter::Start(std::shared_ptr<grpc::ServerCredentials> credentials) {
  if (!credentials) credentials = grpc::InsecureServerCredentials();
  service_ = std::make_unique<Service>(this);
  grpc::ServerBuilder builder;
  builder.AddListeningPort(address(), std::move(credentials));
  builder.SetMaxReceiveMessageSize(64 << 20);
  builder.RegisterService(service_.get());
  server_ = builder.BuildAndStart();
  ASSERT_NE(server_, nullptr);
}

void FakeRouter::Stop() {
  if (server_) server_->Shutdown(std::chrono::system_clock::now());
  server_.reset();
}

bool FakeRouter::Read(Stream* stream, api::BatchRequest* batch) {
  if (!stream->Read(batch)) return false;
  const std::lock_guard lock(mutex_);
  batches_.push_back(*batch);
  request_count_ += batch->requests_size();
  arrived_.notify_all();
  return true;
}

grpc::Status FakeRouter::Serve(Stream* stream) {
  for (api::BatchRequest batch; Read(stream, &batch);) {
    api::BatchResponse responses;
    for (const api::Request& request : batch.requests()) {
      if (std::optional<api::Response> response = respond(request)) {
        response->set_id(request.id());
        *responses.add_responses() = *std::move(response);
      }
    }
    stream->Write(responses);
  }
  return grpc::Status::OK;
}

std::vector<api::BatchRequest> FakeRouter::batches() const {
  const std::lock_guard lock(mutex_);
  return batches_;
}

std::vector<api::Request> FakeRouter::requests() const {
  std::vector<api::Request> all;
  for (const api::BatchRequest& batch : batches())
    all.insert(all.end(), batch.requests().begin(), batch.requests().end());
  return all;
}

void FakeRouter::AwaitRequests(std::size_t count) {
  std::unique_lock lock(mutex_);
  ASSERT_TRUE(
      arrived_.wait_for(lock, std::chrono::seconds(60), [&] { return request_count_ >= count; }));
}

}  // namespace etalon::client::testing
