#include "ctl/store_client.h"

#include <grpcpp/server_builder.h>
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "ctl/untyped_write.h"
#include "etalon/v1/services.grpc.pb.h"

namespace etalon::ctl {
namespace {

// Like a router of version 0.1.0, it has no typed API. Every record exists and has the value "v".
class UntypedRouter final : public v1::Router::Service {
 public:
  grpc::Status Info(grpc::ServerContext*, const v1::RouterInfoRequest*,
                    v1::RouterInfoResponse* info) override {
    info->set_topology_version(1);
    return grpc::Status::OK;
  }
  grpc::Status BucketId(grpc::ServerContext*, const v1::BucketIdRequest*,
                        v1::BucketIdResponse*) override {
    return grpc::Status::OK;
  }
  grpc::Status Call(grpc::ServerContext*, const v1::ClientCall* call,
                    v1::ClientReply* reply) override {
    *reply = Run(*call);
    return grpc::Status::OK;
  }
  grpc::Status Pipe(
      grpc::ServerContext*,
      grpc::ServerReaderWriter<v1::ClientReplyFrame, v1::ClientFrame>* stream) override {
    for (v1::ClientFrame frame; stream->Read(&frame);) {
      v1::ClientReplyFrame replies;
      for (const std::string& bytes : frame.calls()) {
        v1::ClientCall call;
        EXPECT_TRUE(call.ParseFromString(bytes));
        replies.add_replies(Run(call).SerializeAsString());
      }
      stream->Write(replies);
    }
    return grpc::Status::OK;
  }

  v1::ClientCall last() const {
    const std::lock_guard lock(mutex_);
    return last_;
  }

 private:
  v1::ClientReply Run(const v1::ClientCall& call) {
    const std::lock_guard lock(mutex_);
    last_ = call;
    v1::ClientReply reply;
    reply.set_id(call.id());
    v1::GetResult found;
    found.set_found(true);
    found.set_value("v");
    if (call.function() == "get") reply.set_result(found.SerializeAsString());
    if (call.function() == "insert") {
      reply.mutable_status()->set_code(grpc::ALREADY_EXISTS);
      reply.mutable_status()->set_reason(v1::REASON_KEY_EXISTS);
    }
    return reply;
  }

  mutable std::mutex mutex_;
  v1::ClientCall last_;
};

TEST(StoreClient, FallsBackToTheRouterServiceAndDoesNotWaitForARouterThatIsDown) {
  UntypedRouter router;
  int port = 0;
  grpc::ServerBuilder builder;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
  builder.RegisterService(&router);
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  auto target = Target::OpenRouters({"127.0.0.1:" + std::to_string(port)}, std::chrono::minutes(1));
  ASSERT_TRUE(target.ok()) << target.status().ToString();
  const auto open = [&] { return *StoreClient::Open(*target, StoreClient::Use::kInteractive); };
  const std::unique_ptr<StoreClient> store = open();

  v1::Target bucket;
  bucket.set_bucket(7);
  api::v1::Request get;
  *get.mutable_get()->mutable_sharding_key() = ToShardingKey(bucket);
  get.mutable_get()->mutable_read()->set_mode(ToReadMode(v1::MODE_BRE));
  const auto found = store->Execute(get);
  ASSERT_TRUE(found.ok()) << found.status().ToString();
  EXPECT_EQ(found->get().value(), "v");
  EXPECT_EQ(router.last().target().bucket(), 7u);
  EXPECT_EQ(router.last().mode(), v1::MODE_BRE);

  api::v1::Request insert;
  insert.mutable_insert()->mutable_sharding_key()->set_raw("\xff");
  EXPECT_EQ(store->Execute(insert).status().reason(), Reason::kKeyExists);
  for (const std::uint64_t sequence : {3, 4}) {
    const auto done = std::make_shared<std::promise<Status>>();
    store->Submit(insert, [done](const Status& status) { done->set_value(status); });
    EXPECT_EQ(done->get_future().get().reason(), Reason::kKeyExists);
    EXPECT_EQ(router.last().target().string_key(), "\xff");
    EXPECT_EQ(router.last().request().sequence(), sequence);
    EXPECT_NE(router.last().request().expires_at_millis(), 0u);
  }

  server->Shutdown(std::chrono::system_clock::now());
  const Status down = open()->Execute(insert).status();
  EXPECT_EQ(down.code(), Code::kUnavailable);
  EXPECT_EQ(down.reason(), Reason::kUnreachableReplicaset);
}

TEST(Target, AsksAnotherRouterWhenOneHasStopped) {
  std::array<UntypedRouter, 3> routers;
  std::vector<std::unique_ptr<grpc::Server>> servers;
  std::vector<std::string> addresses;
  for (UntypedRouter& router : routers) {
    int port = 0;
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    builder.RegisterService(&router);
    servers.push_back(builder.BuildAndStart());
    addresses.push_back("127.0.0.1:" + std::to_string(port));
  }
  auto target = Target::OpenRouters(addresses, std::chrono::minutes(1));
  ASSERT_TRUE(target.ok()) << target.status().ToString();

  servers[0]->Shutdown(std::chrono::system_clock::now());
  EXPECT_EQ(target->BucketOf({}).status().code(), Code::kOk);

  servers[1]->Shutdown(std::chrono::system_clock::now());
  v1::ClientCall get;
  get.set_function("get");
  EXPECT_EQ(CallRouter(*target, get).status().code(), Code::kOk);
  EXPECT_EQ(routers[2].last().function(), "get");

  servers[2]->Shutdown(std::chrono::system_clock::now());
  EXPECT_EQ(target->BucketOf({}).status().reason(), Reason::kUnreachableReplicaset);
}

TEST(UntypedWrite, EndsBeforeItsIdAndRaisesTheExpiryUnlessItIsARepeat) {
  const Duration timeout = std::chrono::hours(1);
  v1::ClientCall call;
  *call.mutable_request() = ExpiringRequestId(1, 1, timeout);
  const std::uint64_t shard_time = call.request().expires_at_millis() + 1;
  int attempts = 0;
  const auto send = [&](const v1::ClientCall& attempt, Duration left) -> Result<std::string> {
    ++attempts;
    EXPECT_LE(left, std::chrono::seconds(595));
    if (attempt.request().expires_at_millis() > shard_time) return std::string();
    Hint hint;
    hint.number = shard_time;
    return Status(Code::kFailedPrecondition, Reason::kRequestExpired, "expired", hint);
  };
  EXPECT_TRUE(RunUntypedWrite(call, timeout, /*repeat=*/false, send).ok());
  EXPECT_EQ(RunUntypedWrite(call, timeout, true, send).status().reason(), Reason::kOutcomeUnknown);
  call.mutable_request()->set_expires_at_millis(1);
  EXPECT_EQ(RunUntypedWrite(call, timeout, true, send).status().reason(), Reason::kOutcomeUnknown);
  EXPECT_EQ(attempts, 3);
}

}  // namespace
}  // namespace etalon::ctl
