// A router or storage wakes from a pause that has outlasted the request IDs of its buffered writes.
// The IDs have no expiry, so only dropping the writes keeps them from undoing later ones.
#include <arpa/inet.h>
#include <grpcpp/generic/generic_stub.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/address.h"
#include "env/posix/fd.h"
#include "etalon/api/v1/store.pb.h"
#include "rpc/channel.h"
#include "rpc/frames.h"
#include "tests/collection/calls.h"
#include "tests/collection/collection.h"

namespace etalon::e2e {
namespace {

// A call of any method whose request can be sent while the server is paused.
class BufferedCall {
 public:
  BufferedCall(const std::shared_ptr<grpc::Channel>& channel, const std::string& method) {
    context_.set_deadline(std::chrono::system_clock::now() + 2 * kPatience);
    stream_ = grpc::GenericStub(channel).PrepareCall(&context_, method, &queue_);
    stream_->StartCall(this);
    Await();
  }

  void AwaitAccepted() {
    stream_->ReadInitialMetadata(this);
    EXPECT_TRUE(Await());
  }
  void Send(const google::protobuf::MessageLite& request) {
    stream_->WriteLast(rpc::Encode(request), {}, this);
    Await();
  }
  grpc::StatusCode Finish() {
    grpc::ByteBuffer response;
    for (bool more = true; more; more = Await()) stream_->Read(&response, this);
    grpc::Status status;
    stream_->Finish(&status, this);
    Await();
    return status.error_code();
  }

 private:
  bool Await() {
    void* tag = nullptr;
    bool ok = false;
    return queue_.Next(&tag, &ok) && ok;
  }

  grpc::CompletionQueue queue_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> stream_;
};

// `payload` has fewer than 256 bytes.
std::string Http2Frame(char type, char flags, char stream, const std::string& payload) {
  return std::string{0, 0, static_cast<char>(payload.size()), type, flags, 0, 0, 0, stream} +
         payload;
}

// Sends Router.Call on a new connection without waiting for the server's settings, as a proxy may.
Fd CallWithoutHandshake(const std::string& address, const v1::ClientCall& call) {
  const auto sized = [](const std::string& text) { return static_cast<char>(text.size()) + text; };
  std::string headers;
  for (const auto& [name, value] : {std::pair(":method", "POST"),
                                    {":scheme", "http"},
                                    {":path", "/etalon.v1.Router/Call"},
                                    {":authority", "router"},
                                    {"te", "trailers"},
                                    {"content-type", "application/grpc"}}) {
    headers += '\0' + sized(name) + sized(value);
  }
  const std::string settings = Http2Frame(4, 0, 0, "");
  const std::string data =
      Http2Frame(0, 1, 1, std::string(4, '\0') + sized(call.SerializeAsString()));
  const std::string bytes =
      "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + settings + Http2Frame(1, 4, 1, headers) + data;
  Fd fd(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in server{};
  server.sin_family = AF_INET;
  server.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  server.sin_port = htons(SplitHostPort(address)->port);
  EXPECT_EQ(::connect(fd.get(), reinterpret_cast<sockaddr*>(&server), sizeof server), 0);
  EXPECT_EQ(::send(fd.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL), std::ssize(bytes));
  return fd;
}

bool IsClosedByPeer(const Fd& fd) {
  pollfd socket{.fd = fd.get(), .events = POLLRDHUP, .revents = 0};
  return ::poll(&socket, 1, 0) == 1;
}

// The parameter turns TLS on.
class StallTest : public ::testing::TestWithParam<bool> {
 protected:
  static constexpr char kCustomer[] = "customer";
  static constexpr std::uint32_t kTtlMillis = 2000;

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(collection_.Start());
    if (GetParam()) {
      const auto files = security::ReadFiles(collection_.dir() + "/secrets/t-user-admin");
      ASSERT_TRUE(files.ok()) << files.status().ToString();
      credentials_ =
          std::make_shared<security::ClientCredentials>(*security::ParseClientCredentials(*files));
    }
    healthy_ = std::make_unique<rpc::RouterClient>(collection_.routers().at(1).address, Addressee(),
                                                   credentials_);
    collection_.SignalOperator(SIGSTOP);  // It would replace the paused process.
  }
  void TearDown() override { collection_.SignalOperator(SIGCONT); }

  v1::RouteResponse RouteOf(const std::string& customer) {
    return healthy_->Route(GetCall(customer, "", "").target(), kPatience).value();
  }
  void Apply(const v1::ClientCall& call) {
    collection_.Await("a write succeeds", [&] { return healthy_->Call(call, kCallDeadline).ok(); });
  }
  // Writes "old" and then "new". Returns another attempt of the first write.
  v1::ClientCall Overwritten(const std::string& key) {
    keys_.push_back(key);
    v1::ClientCall old = WriteCall("put", kCustomer, "accounts", key, "old");
    SetRequest(&old, 7, keys_.size());
    old.mutable_request()->set_ttl_millis(kTtlMillis);
    Apply(old);
    Apply(WriteCall("put", kCustomer, "accounts", key, "new"));
    return old;
  }
  api::v1::WriteRequest TypedOverwritten(const std::string& key) {
    api::v1::WriteRequest put;
    put.mutable_request_id()->ParseFromString(Overwritten(key).request().SerializeAsString());
    put.mutable_sharding_key()->set_text(kCustomer);
    put.set_space("accounts");
    put.set_key(key);
    put.set_value("old");
    return put;
  }

  void Pause(const Process& process) {
    collection_.Signal(process, SIGSTOP);
    collection_.Await("the process has stopped", [&] {
      return ReadText("/proc/" + std::to_string(process.pid) + "/stat").find(") T ") !=
             std::string::npos;
    });
  }
  // The other shard tells the time: it rejects a repeated insert once it has forgotten the ID.
  void ResumeAfterTheTtl(const Process& process) {
    std::string other = "other";
    while (RouteOf(other).shard() == RouteOf(kCustomer).shard()) other += "x";
    v1::ClientCall insert = WriteCall("insert", other, "accounts", "timer", "");
    SetRequest(&insert, 8, 1);
    insert.mutable_request()->set_ttl_millis(kTtlMillis + 1500);
    collection_.Await("a later request ID is forgotten", [&] {
      return healthy_->Call(insert, kCallDeadline).status().reason() == Reason::kKeyExists;
    });
    collection_.Signal(process, SIGCONT);
  }
  void ExpectNothingUndone() {
    Apply(WriteCall("put", kCustomer, "accounts", "after the buffered writes", ""));
    for (const std::string& key : keys_) {
      const auto value = ReadGet(healthy_->Call(GetCall(kCustomer, "accounts", key), kPatience));
      ASSERT_TRUE(value.ok()) << value.status().ToString();
      EXPECT_EQ(*value, "new") << key;
    }
  }

  Collection collection_{Settings{
      .shards = 2, .replicas = 1, .buckets = 4, .more = GetParam() ? "  security: {}\n" : ""}};
  security::SharedCredentials credentials_;
  std::unique_ptr<rpc::RouterClient> healthy_;
  std::vector<std::string> keys_;
};

TEST_P(StallTest, ARouterDropsItsBufferedWrites) {
  const Process router = collection_.routers().front();
  v1::ClientFrame pipe;
  pipe.add_calls(Overwritten("Pipe").SerializeAsString());
  api::v1::BatchRequest batch;
  *batch.add_requests()->mutable_put() = TypedOverwritten("Batch");
  api::v1::BatchRequest new_batch;
  *new_batch.add_requests()->mutable_put() = TypedOverwritten("new Batch");
  const api::v1::WriteRequest put = TypedOverwritten("Put");
  const v1::ClientCall call = Overwritten("Call");
  const v1::ClientCall backlog = Overwritten("backlog");
  v1::MapCallRequest map;
  map.set_function("put");
  map.set_write(true);
  map.set_args(WriteCall("put", "", "customers", "mapped", "").args());

  // Each call has its own connection, so that closing one does not cover for the others.
  std::array<std::shared_ptr<grpc::Channel>, 6> channels;
  for (auto& channel : channels) {
    channel = rpc::MakeChannel(router.address, rpc::Limits(), {credentials_});
    ASSERT_TRUE(channel->WaitForConnected(std::chrono::system_clock::now() + kPatience));
  }
  std::list<BufferedCall> calls;
  calls.emplace_back(channels[0], "/etalon.v1.Router/Pipe").AwaitAccepted();
  calls.emplace_back(channels[1], "/etalon.api.v1.Store/Batch").AwaitAccepted();
  Pause(router);
  calls.front().Send(pipe);
  calls.back().Send(batch);
  calls.emplace_back(channels[2], "/etalon.api.v1.Store/Batch").Send(new_batch);
  calls.emplace_back(channels[3], "/etalon.api.v1.Store/Put").Send(put);
  calls.emplace_back(channels[4], "/etalon.v1.Router/Call").Send(call);
  calls.emplace_back(channels[5], "/etalon.v1.Router/MapCall").Send(map);
  const Fd socket = GetParam() ? Fd() : CallWithoutHandshake(router.address, backlog);
  ResumeAfterTheTtl(router);

  for (BufferedCall& buffered : calls) EXPECT_EQ(buffered.Finish(), grpc::StatusCode::UNAVAILABLE);
  if (socket) collection_.Await("the connection ends", [&] { return IsClosedByPeer(socket); });
  healthy_ = std::make_unique<rpc::RouterClient>(router.address, Addressee(), credentials_);
  ExpectNothingUndone();
  v1::ClientCall mapped = GetCall("", "customers", "mapped");
  mapped.mutable_target()->set_bucket(0);
  EXPECT_FALSE(ReadGet(healthy_->Call(mapped, kPatience)).value().has_value());
}

TEST_P(StallTest, AStorageDropsItsBufferedWrites) {
  const v1::ClientCall routed = Overwritten("Pipe");
  const v1::ClientCall old = Overwritten("Call");
  const v1::RouteResponse route = RouteOf(kCustomer);
  const Process storage = collection_.Find("t-" + route.shard_name() + "-0");
  v1::Call direct;
  direct.set_routing_value(route.routing_value());
  direct.set_sharding_key(kCustomer);
  direct.set_function(old.function());
  direct.set_args(old.args());
  *direct.mutable_request() = old.request();
  BufferedCall unary(
      rpc::MakeChannel(storage.address, rpc::Limits(), {credentials_, security::Role::kStorage}),
      "/etalon.v1.Storage/Call");

  Pause(storage);
  unary.Send(direct);
  EXPECT_FALSE(healthy_->Call(routed, std::chrono::seconds(1)).ok());
  ResumeAfterTheTtl(storage);
  EXPECT_NE(unary.Finish(), grpc::StatusCode::OK);
  ExpectNothingUndone();
}

INSTANTIATE_TEST_SUITE_P(Tls, StallTest, ::testing::Bool());

}  // namespace
}  // namespace etalon::e2e
