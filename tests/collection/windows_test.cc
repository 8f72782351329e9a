// The calls of one Batch stream do not crowd each other out.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <memory>
#include <string>

#include "etalon/api/v1/store.grpc.pb.h"
#include "rpc/channel.h"
#include "tests/collection/calls.h"
#include "tests/collection/collection.h"

namespace etalon::e2e {
namespace {

class WindowsTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NO_FATAL_FAILURE(collection_.Start()); }
  void TearDown() override { collection_.SignalOperator(SIGCONT); }

  void Connect() {
    store_ = api::v1::Store::NewStub(rpc::MakeChannel(collection_.routers().front().address));
    context_.set_deadline(std::chrono::system_clock::now() + 2 * kPatience);
    stream_ = store_->Batch(&context_);
  }

  // Sends `count` copies of a request for the customer's record in one message.
  template <class Call>
  void Send(int count, const std::string& customer, Call* (api::v1::Request::*field)(),
            Call call = {}) {
    call.mutable_sharding_key()->set_text(customer);
    call.set_space("accounts");
    call.set_key("k");
    api::v1::BatchRequest batch;
    for (int i = 0; i < count; ++i) {
      api::v1::Request& request = *batch.add_requests();
      request.set_timeout_millis(kPatience / std::chrono::milliseconds(1));
      *(request.*field)() = call;
    }
    EXPECT_TRUE(stream_->Write(batch));
  }

  Collection collection_{Settings{.shards = 2, .replicas = 1, .routers = 1, .buckets = 4}};
  std::unique_ptr<api::v1::Store::Stub> store_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::ClientReaderWriter<api::v1::BatchRequest, api::v1::BatchResponse>> stream_;
};

TEST_F(WindowsTest, AStoppedShardGetsOnlyAShare) {
  const std::string shard = collection_.ShardOf("stopped");
  std::string healthy = "healthy";
  while (collection_.ShardOf(healthy) == shard) healthy += "x";
  collection_.SignalOperator(SIGSTOP);
  collection_.Signal(collection_.Leader(shard), SIGSTOP);
  Connect();
  api::v1::WriteRequest put;
  put.set_value(std::string(100'000, 'v'));
  put.mutable_request_id()->set_client(7);
  Send(100, "stopped", &api::v1::Request::mutable_put, put);
  Send(1, healthy, &api::v1::Request::mutable_get);

  bool read = false;
  int returned = 0;
  // Half of the stream's 8 MiB holds 41 puts.
  for (api::v1::BatchResponse batch; !read || returned < 100 - 41;) {
    ASSERT_TRUE(stream_->Read(&batch));
    for (const api::v1::Response& response : batch.responses()) {
      read = read || response.has_get();
      if (response.has_get()) continue;
      ASSERT_THAT(response.error().message(), ::testing::HasSubstr("wait for shard " + shard));
      ++returned;
    }
  }
  EXPECT_THAT(collection_.router().Info(kPatience).value().alerts(),
              ::testing::Contains(::testing::Property(&v1::Alert::code, "WRITES_REJECTED")));
}

TEST_F(WindowsTest, ManyLargeReadsAllSucceed) {
  constexpr int kReads = 400;
  v1::ClientCall put = WriteCall("put", "large", "accounts", "k", std::string(kMiB, 'v'));
  SetRequest(&put, 7, 1);
  ASSERT_TRUE(collection_.router().Call(put, kPatience).ok());
  Connect();
  Send(kReads, "large", &api::v1::Request::mutable_get);
  api::v1::BatchResponse batch;
  for (int received = 0; received < kReads; received += batch.responses_size()) {
    ASSERT_TRUE(stream_->Read(&batch));
    for (const api::v1::Response& response : batch.responses()) {
      ASSERT_EQ(response.get().value().size(), kMiB) << response.error().message();
    }
    // The router stays only a little ahead of its client.
    const v1::RouterInfoResponse info = collection_.router().Info(kPatience).value();
    for (const v1::CallCounter& finished : info.calls()) {
      ASSERT_LT(finished.count(), static_cast<std::uint64_t>(received + kReads / 2));
    }
  }
}

}  // namespace
}  // namespace etalon::e2e
