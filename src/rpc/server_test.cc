#include "rpc/server.h"

#include <gtest/gtest.h>

#include <string>

#include "rpc/channel.h"
#include "rpc/stream_pool.h"
#include "rpc/testing/pipe_service.h"
#include "rpc/testing/process.h"

namespace etalon::rpc {
namespace {

using testing::Local;
using testing::PipeService;
using testing::Process;
using testing::RawClient;
using testing::RawUnary;

constexpr char kHealth[] = "/grpc.health.v1.Health/Check";

class ServerTest : public ::testing::Test {
 protected:
  void SetUp() override {
    process_.OnCore([] {});  // the loop runs, and goes to wait
    auto server =
        Server::Start({.listen = "127.0.0.1:0", .health_listen = "127.0.0.1:0", .limits = {}},
                      process_.endpoint()->loop(), {&service_});
    ASSERT_TRUE(server.ok()) << server.status().ToString();
    server_ = std::move(server).value();
  }
  void TearDown() override { server_->Stop(std::chrono::seconds(5)); }

  // HealthCheckResponse.status: 1 = SERVING, 2 = NOT_SERVING.
  int Health(int port) {
    std::string response;
    const grpc::Status status = RawUnary(Local(port), kHealth, "", &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    return response.size() == 2 && response[0] == 8 ? response[1] : -1;
  }

  Process process_{"a"};
  PipeService service_{process_.endpoint()};
  std::unique_ptr<Server> server_;
};

TEST_F(ServerTest, HealthAnswersOnBothPorts) {
  for (const int port : {server_->port(), server_->health_port()}) EXPECT_EQ(Health(port), 2);
  server_->SetServing(true);
  for (const int port : {server_->port(), server_->health_port()}) EXPECT_EQ(Health(port), 1);
  server_->SetServing(false);
  for (const int port : {server_->port(), server_->health_port()}) EXPECT_EQ(Health(port), 2);
}

// Pods listen on 0.0.0.0, and a kubelet probes them at their address of either family.
TEST(ServerOnIpv6, HealthAnswers) {
  for (const char* listen : {"[::1]:0", "0.0.0.0:0"}) {
    Process process("a");
    process.OnCore([] {});
    PipeService service(process.endpoint());
    auto server = Server::Start({.listen = listen, .health_listen = listen, .limits = {}},
                                process.endpoint()->loop(), {&service});
    if (!server.ok() && listen[0] == '[') GTEST_SKIP() << server.status().ToString();
    ASSERT_TRUE(server.ok()) << server.status().ToString();
    std::string response;
    const std::string address = "[::1]:" + std::to_string((*server)->health_port());
    EXPECT_TRUE(RawUnary(address, kHealth, "", &response).ok()) << listen;
    (*server)->Stop(std::chrono::seconds(5));
  }
}

TEST_F(ServerTest, TheHealthPortServesNothingElse) {
  RawClient client(Local(server_->health_port()), GrpcTransport::kStoragePipe);
  EXPECT_EQ(client.Finish().error_code(), grpc::StatusCode::UNIMPLEMENTED);
}

TEST_F(ServerTest, ReflectionNamesTheServices) {
  RawClient client(Local(server_->port()),
                   "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo");
  ASSERT_TRUE(client.Write(std::string("\x3a\x01*")));  // list_services = "*"
  std::string response;
  ASSERT_TRUE(client.Read(&response));
  EXPECT_NE(response.find("etalon.v1.Storage"), std::string::npos);
  EXPECT_NE(response.find("grpc.health.v1.Health"), std::string::npos);
}

TEST_F(ServerTest, APortInUseIsRefused) {
  for (const auto& [listen, health] :
       {std::pair(server_->port(), 0), std::pair(0, server_->port())}) {
    Process other("b");
    PipeService service(other.endpoint());
    const auto second =
        Server::Start({.listen = Local(listen), .health_listen = Local(health), .limits = {}},
                      other.endpoint()->loop(), {&service});
    ASSERT_FALSE(second.ok());
    EXPECT_EQ(second.status().code(), Code::kUnavailable);
    EXPECT_NE(second.status().message().find(Local(server_->port())), std::string::npos);
  }
}

// It is at its address again in no time; whoever waits longer leaves its callers without a way.
TEST_F(ServerTest, AStreamThatTheServerClosesIsOpenedAgainAtOnce) {
  const auto pool = std::make_shared<StreamPool>();
  const auto channel = MakeChannel(Local(server_->port()), Limits());
  int opened = 0;
  const Link::Opener open = [&] {
    ++opened;
    return pool->Open({.loop = process_.endpoint()->loop(),
                       .channel = channel,
                       .method = GrpcTransport::kStoragePipe,
                       .metadata = {},
                       .queue_bound = 1u << 20,
                       .limits = {},
                       .counters = std::make_shared<Counters>(),
                       .on_frame = [](const Frame&, UniqueFunction<void()> handled) { handled(); },
                       .on_end = [](const std::shared_ptr<OutgoingStream>&, const Status&) {}});
  };
  Random random(1);
  Link link;
  SteadyTime now{};
  const auto stream = link.Get(now, random, open);
  ASSERT_TRUE(testing::Eventually([&] { return stream->established(); }));
  now += std::chrono::hours(1);
  EXPECT_EQ(link.Get(now, random, open), stream);
  process_.endpoint()->BeginClose();
  ASSERT_TRUE(testing::Eventually([&] { return stream->peer_closes(); }));
  EXPECT_EQ(link.Get(now, random, open), nullptr);
  EXPECT_NE(link.Get(now + std::chrono::milliseconds(50), random, open), nullptr);
  EXPECT_EQ(opened, 2);
  EXPECT_TRUE(pool->Stop(std::chrono::seconds(5)));
}

TEST_F(ServerTest, NewStreamsAreRefusedWhileItStops) {
  process_.endpoint()->BeginClose();
  RawClient client(Local(server_->port()), GrpcTransport::kStoragePipe);
  EXPECT_EQ(client.Finish().error_code(), grpc::StatusCode::UNAVAILABLE);
}

}  // namespace
}  // namespace etalon::rpc
