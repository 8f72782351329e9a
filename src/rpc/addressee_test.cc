// Streams reach only the process that they are meant for.
#include "rpc/addressee.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "rpc/testing/pipe_service.h"
#include "rpc/testing/process.h"

namespace etalon::rpc {
namespace {

class AddresseeTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto server = Server::Start({.listen = testing::Local(0),
                                 .health_listen = "",
                                 .limits = {},
                                 .self = {CollectionId(7), DeploymentNamed("shop"), "s-0"}},
                                storage_.endpoint()->loop(), {&service_});
    ASSERT_TRUE(server.ok()) << server.status().ToString();
    server_ = *std::move(server);
  }
  void TearDown() override {
    storage_.endpoint()->BeginClose();
    if (server_) server_->Stop(Duration::zero());
  }

  static std::unique_ptr<testing::Process> Client(std::uint64_t collection, const char* ns) {
    return std::make_unique<testing::Process>(GrpcTransport::Options{
        "router", GrpcTransport::kStoragePipe, CollectionId(collection), DeploymentNamed(ns)});
  }
  // Sends `text` to the node `name`, which the client believes to be at the server's address.
  void Send(testing::Process& client, const std::string& name, const std::string& text) {
    client.SetAddress(name, testing::Local(server_->port()));
    ASSERT_EQ(client.Send(name, Lane::kControl, text), SendResult::kQueued);
  }

  testing::Process storage_{"s-0"};
  testing::PipeService service_{storage_.endpoint()};
  std::unique_ptr<Server> server_;
};

TEST_F(AddresseeTest, OtherCollectionsCopiesAndOtherReplicasAreRejected) {
  const struct {
    std::uint64_t collection;
    const char* ns;
    const char* name;
  } strangers[] = {{8, "shop", "s-0"}, {7, "staging", "s-0"}, {7, "shop", "s-\xff\n"}};
  for (const auto& stranger : strangers) {
    const auto client = Client(stranger.collection, stranger.ns);
    Send(*client, stranger.name, "misdirected");
    EXPECT_TRUE(testing::Eventually([&] { return client->counters().streams_broken > 0; }));
  }
  const auto member = Client(7, "shop");
  Send(*member, "s-0", "welcome");
  const auto received = storage_.Wait(1);
  ASSERT_EQ(received.size(), 1u);
  EXPECT_EQ(received.front().bytes, "welcome");
}

TEST_F(AddresseeTest, ACallerThatStatesNothingIsAccepted) {
  testing::RawClient released(testing::Local(server_->port()), GrpcTransport::kStoragePipe);
  EXPECT_TRUE(released.AwaitAccepted());
  released.WritesDone();
  EXPECT_TRUE(released.Finish().ok());
}

TEST_F(AddresseeTest, APodInAnotherNamespaceIsNotDialed) {
  const auto copy = Client(7, "staging");
  copy->SetAddress("s-0", "s-0.orders-storages.shop.svc.localhost:7100");
  EXPECT_EQ(copy->Send("s-0", Lane::kControl, "vote for me"), SendResult::kUnknown);
}

}  // namespace
}  // namespace etalon::rpc
