#include "router/service/store_service.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "etalon/api/v1/store.grpc.pb.h"
#include "etalon/v1/peer.pb.h"
#include "proto/elements.h"
#include "proto/wire.h"
#include "router/service/call_stream.h"
#include "rpc/channel.h"
#include "rpc/server.h"
#include "rpc/testing/pipe_service.h"
#include "rpc/testing/process.h"

namespace etalon::router {
namespace {

using api::v1::BatchRequest;
using api::v1::BatchResponse;
using rpc::testing::Eventually;
using rpc::testing::kPatience;
using rpc::testing::Process;
using rpc::testing::RawClient;
using ::testing::HasSubstr;

constexpr std::size_t kLargeResult = std::size_t{1} << 20;

// Only its wall time moves, as when a machine is suspended. Its timers never fire, so a stall is
// noticed by the reader or not at all.
struct SuspendedClock : Clock {
  SteadyTime Now() const override { return start; }
  UnixTime WallNow() const override { return wall; }
  void Suspend() { wall += std::chrono::minutes(1); }

  SteadyTime start = PosixClock().Now() + std::chrono::hours(1);
  UnixTime wall;
};

// Serves Store with a node that decides by the sharding key:
//   "hold"   answers after Release
//   "fail"   FUNCTION_FAILED with a very long message and code
//   "large"  results of 1 MiB, and a scan that never ends
// A map call has one bucket, with a result of 1 MiB.
class StoreServiceTest : public ::testing::Test {
 protected:
  void Start(const StoreServiceOptions& options = {}, const rpc::Limits& limits = {}) {
    process_ = std::make_unique<Process>("router-0", rpc::GrpcTransport::kStoragePipe, limits);
    process_->endpoint()->SetRejectionWatcher(
        [this](auto limit) { rejections_.emplace_back(limit); });
    process_->on_message = [this](const Process::Message& message) { OnMessage(message); };
    service_ = std::make_unique<StoreService>(process_->endpoint(), Random(1), options);
    auto server =
        rpc::Server::Start({.listen = "127.0.0.1:0", .health_listen = "", .limits = limits},
                           process_->endpoint()->loop(), {service_.get()});
    ASSERT_TRUE(server.ok()) << server.status().ToString();
    server_ = *std::move(server);
    address_ = rpc::testing::Local(server_->port());
    stub_ = api::v1::Store::NewStub(rpc::MakeChannel(address_));
  }
  void TearDown() override {
    if (server_) server_->Stop(Duration::zero());
    server_.reset();
    process_.reset();
  }

  std::vector<v1::ClientCall> calls() {
    std::vector<v1::ClientCall> copy;
    process_->OnCore([&] { copy = calls_; });
    return copy;
  }
  void Release() {
    process_->OnCore([this] {
      for (const auto& [to, bytes] : std::exchange(held_, {})) {
        process_->net().Send(to, Lane::kControl, bytes);
      }
    });
  }

  template <class Request>
  static Request For(const std::string& key) {
    Request request;
    request.mutable_sharding_key()->set_text(key);
    return request;
  }
  static std::unique_ptr<grpc::ClientContext> Context(Duration timeout = kPatience) {
    auto context = std::make_unique<grpc::ClientContext>();
    context->set_deadline(std::chrono::system_clock::now() + timeout);
    return context;
  }
  grpc::Status Put(const std::string& key, Duration timeout = kPatience) {
    api::v1::WriteResponse response;
    return stub_->Put(Context(timeout).get(), For<api::v1::WriteRequest>(key), &response);
  }
  static void AddGet(BatchRequest* batch, std::uint64_t id, const std::string& key) {
    api::v1::Request& request = *batch->add_requests();
    request.set_id(id);
    *request.mutable_get() = For<api::v1::GetRequest>(key);
  }
  // Sends one message on a Batch stream and returns all responses by ID.
  std::multimap<std::uint64_t, api::v1::Response> RunBatch(const std::string& message) {
    RawClient client(address_, "/etalon.api.v1.Store/Batch");
    EXPECT_TRUE(client.Write(message));
    client.WritesDone();
    std::multimap<std::uint64_t, api::v1::Response> responses;
    for (std::string bytes; client.Read(&bytes);) {
      BatchResponse batch;
      EXPECT_TRUE(batch.ParseFromString(bytes));
      for (const api::v1::Response& one : batch.responses()) responses.emplace(one.id(), one);
    }
    EXPECT_TRUE(client.Finish().ok());
    return responses;
  }
  std::unique_ptr<RawClient> OpenScan(const std::string& key) {
    auto client = std::make_unique<RawClient>(address_, "/etalon.api.v1.Store/Scan");
    EXPECT_TRUE(client->Write(For<api::v1::ScanRequest>(key).SerializeAsString()));
    return client;
  }
  grpc::Status BatchGet(const std::vector<std::string>& keys) {
    api::v1::BatchGetRequest request;
    for (const std::string& key : keys) *request.add_requests() = For<api::v1::GetRequest>(key);
    api::v1::BatchGetResponse response;
    return stub_->BatchGet(Context().get(), request, &response);
  }
  // Client 0 means no request ID.
  grpc::Status WriteMap(std::uint64_t client, std::uint32_t ttl_millis = 0) {
    api::v1::MapCallRequest request;
    request.set_function("m.f");
    request.set_write(true);
    request.mutable_request_id()->set_client(client);
    request.mutable_request_id()->set_ttl_millis(ttl_millis);
    const auto context = Context(std::chrono::seconds(100));
    const auto stream = stub_->MapCall(context.get(), request);
    for (api::v1::MapCallResponse page; stream->Read(&page);) continue;
    return stream->Finish();
  }

  void WatchForStalls() {
    process_->OnCore([this] {
      process_->endpoint()->WatchForStalls(clock_, [this] {
        server_->MarkConnectionsStale();
        process_->net().DropQueued();
      });
    });
  }
  // Tells the sender of the latest held call that so many of its calls are parked.
  void Park(std::size_t count) {
    process_->OnCore(
        [&] { process_->endpoint()->Find(held_.back().first)->SetParked(count, 0, "s0"); });
  }
  std::vector<std::string> rejections() {
    std::vector<std::string> copy;
    process_->OnCore([&] { copy = rejections_; });
    return copy;
  }

  SuspendedClock clock_;  // Used on the loop.
  std::unique_ptr<Process> process_;
  std::unique_ptr<rpc::Server> server_;
  std::string address_;
  std::unique_ptr<api::v1::Store::Stub> stub_;

 private:
  void OnMessage(const Process::Message& message) {
    v1::NodeMessage in;
    ASSERT_TRUE(in.ParseFromString(message.bytes));
    if (in.has_client_request()) {
      v1::ClientRequest request;
      ASSERT_TRUE(request.ParseFromString(in.client_request()));
      v1::ClientResponse response;
      response.set_id(request.id());
      if (request.has_bucket_id()) {
        response.mutable_bucket_id()->set_modulus(1);
      } else if (request.has_map_call()) {
        response.mutable_map_call()->add_results()->set_result(std::string(kLargeResult, '1'));
        const std::uint32_t timeout = request.map_call().timeout_millis();
        request.mutable_call()->set_timeout_millis(timeout);  // For calls().
      } else {
        *response.mutable_call() = ReplyTo(request.call());
      }
      v1::NodeMessage out;
      out.set_client_reply(response.SerializeAsString());
      return Answer(message.from, request.call(), out);
    }
    ForEachElement(in.client_calls(), v1::ClientFrame::kCallsFieldNumber, [&](auto bytes) {
      v1::ClientCall call;
      ASSERT_TRUE(call.ParseFromString(std::string(bytes)));
      v1::NodeMessage out;
      out.mutable_client_replies()->set_call_bytes(bytes.size());
      AddElement(out.mutable_client_replies()->mutable_frame(),
                 v1::ClientReplyFrame::kRepliesFieldNumber, ReplyTo(call).SerializeAsString());
      Answer(message.from, call, out);
    });
  }

  static v1::ClientReply ReplyTo(const v1::ClientCall& call) {
    v1::ClientReply reply;
    reply.set_id(call.id());
    const std::string& key = call.target().string_key();
    const std::string value = key == "large" ? std::string(kLargeResult, '1') : key;
    if (key == "fail") {
      std::string text;
      for (int i = 0; i < 10'000; ++i) text += "é";
      *reply.mutable_status() = ToProto(
          FailedPrecondition(Reason::kFunctionFailed, text, {.text = text, .traceback = text}));
    } else if (call.function() == "get") {
      v1::GetResult result;
      result.set_value(value);
      reply.set_result(result.SerializeAsString());
    } else if (call.function() == "scan") {
      v1::ScanResult page;
      page.add_records()->set_value(value);
      if (key == "large") page.set_cursor("more");
      reply.set_result(page.SerializeAsString());
    } else {
      reply.set_result(value);
    }
    return reply;
  }

  void Answer(const NodeName& to, const v1::ClientCall& call, const v1::NodeMessage& message) {
    calls_.push_back(call);
    if (call.target().string_key() == "hold") {
      held_.emplace_back(to, message.SerializeAsString());
    } else {
      process_->net().Send(to, Lane::kControl, message.SerializeAsString());
    }
  }

  std::unique_ptr<StoreService> service_;
  std::vector<std::string> rejections_;                 // Used on the loop.
  std::vector<v1::ClientCall> calls_;                   // Used on the loop.
  std::vector<std::pair<NodeName, std::string>> held_;  // Used on the loop.
};

TEST_F(StoreServiceTest, TheLongestErrorFitsDefaultTrailers) {
  Start();
  const grpc::Status status = Put("fail");
  EXPECT_EQ(status.error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  EXPECT_THAT(status.error_message(), ::testing::EndsWith("é..."));
  EXPECT_THAT(status.error_details(), HasSubstr("FUNCTION_FAILED"));
}

TEST_F(StoreServiceTest, TheServicesOwnFailuresHaveDetails) {
  Start({}, {.unary_calls = 0});
  EXPECT_THAT(Put("a").error_details(), HasSubstr("OVERLOADED"));
  for (const std::string method : {"Put", "Scan", "BatchGet", "MapCall", "Batch"}) {
    RawClient client(address_, "/etalon.api.v1.Store/" + method);
    client.Write("\xff");
    const grpc::Status status = client.Finish();
    EXPECT_EQ(status.error_code(), grpc::StatusCode::INVALID_ARGUMENT) << method;
    EXPECT_THAT(status.error_details(), HasSubstr("MALFORMED")) << method;
  }
  EXPECT_TRUE(calls().empty());
}

TEST_F(StoreServiceTest, TheDeadlineBoundsTheNodesTimeout) {
  Start();
  api::v1::WriteResponse response;
  grpc::ClientContext unlimited;
  ASSERT_TRUE(stub_->Put(&unlimited, For<api::v1::WriteRequest>("a"), &response).ok());
  EXPECT_EQ(calls().back().timeout_millis(), 10'000u);
  ASSERT_TRUE(Put("a", std::chrono::seconds(100)).ok());
  EXPECT_GT(calls().back().timeout_millis(), 10'000u);
  EXPECT_LT(calls().back().timeout_millis(), 100'000u);

  BatchRequest batch;
  for (const std::uint32_t timeout : {0, 50, 1'000'000}) {
    AddGet(&batch, timeout, "a");
    batch.mutable_requests()->rbegin()->set_timeout_millis(timeout);
  }
  const auto context = Context(std::chrono::seconds(100));
  const auto stream = stub_->Batch(context.get());
  ASSERT_TRUE(stream->Write(batch));
  ASSERT_TRUE(Eventually([&] { return calls().size() == 5; }));
  EXPECT_EQ(calls()[2].timeout_millis(), 10'000u);
  EXPECT_EQ(calls()[3].timeout_millis(), 50u);
  EXPECT_LT(calls()[4].timeout_millis(), 100'000u);
}

TEST_F(StoreServiceTest, EachPageOfAScanHasATimeout) {
  Start();
  grpc::ClientContext unlimited;
  const auto long_deadline = Context(std::chrono::hours(1));
  for (grpc::ClientContext* context : {&unlimited, long_deadline.get()}) {
    api::v1::ScanResponse page;
    ASSERT_TRUE(stub_->Scan(context, For<api::v1::ScanRequest>("a"))->Read(&page));
    EXPECT_EQ(calls().back().timeout_millis(), context == &unlimited ? 10'000u : 60'000u);
  }
}

TEST_F(StoreServiceTest, AWriteThatTheNodeDoesNotAnswerHasAnUnknownOutcome) {
  Start();
  // Without a deadline of their own, the calls get the service's status and not the client's.
  auto read = std::async(std::launch::async, [&] {
    grpc::ClientContext context;
    api::v1::GetResponse response;
    return stub_->Get(&context, For<api::v1::GetRequest>("hold"), &response);
  });
  grpc::ClientContext context;
  api::v1::WriteResponse response;
  const grpc::Status write = stub_->Put(&context, For<api::v1::WriteRequest>("hold"), &response);
  EXPECT_EQ(write.error_code(), grpc::StatusCode::DEADLINE_EXCEEDED);
  EXPECT_THAT(write.error_details(), HasSubstr("OUTCOME_UNKNOWN"));
  EXPECT_THAT(read.get().error_details(), HasSubstr("DEADLINE_PASSED"));
}

TEST_F(StoreServiceTest, ABadRequestFailsAlone) {
  Start();
  BatchRequest batch;
  AddGet(&batch, 1, "one");
  batch.add_requests()->set_id(2);
  AddGet(&batch, 3, "fail");
  AddGet(&batch, 4, "twice");
  AddGet(&batch, 4, "twice");
  std::string message = batch.SerializeAsString();
  AddElement(&message, BatchRequest::kRequestsFieldNumber, "\x08\x05\xff");
  const auto responses = RunBatch(message);
  ASSERT_EQ(responses.size(), 6u);
  EXPECT_EQ(responses.find(1)->second.get().value(), "one");
  EXPECT_EQ(responses.find(2)->second.error().reason(), "MALFORMED");
  EXPECT_EQ(responses.find(3)->second.error().reason(), "FUNCTION_FAILED");
  EXPECT_EQ(responses.count(4), 2u);
  EXPECT_EQ(responses.find(5)->second.error().reason(), "MALFORMED");
}

TEST_F(StoreServiceTest, ResultsThatOverflowTheQueueFailAlone) {
  Start({}, {.reply_queue = 4 * kLargeResult});
  BatchRequest batch;
  for (std::uint64_t id = 0; id < 10; ++id) AddGet(&batch, id, "large");
  api::v1::Request& call = *batch.add_requests();
  call.set_id(10);
  *call.mutable_function() = For<api::v1::CallRequest>("large");
  call.mutable_function()->set_function("m.f");
  AddGet(&batch, 11, "small");
  const auto responses = RunBatch(batch.SerializeAsString());
  ASSERT_EQ(responses.size(), 12u);
  EXPECT_EQ(responses.find(0)->second.get().value().size(), kLargeResult);
  EXPECT_EQ(responses.find(9)->second.error().reason(), "OVERLOADED");
  EXPECT_EQ(responses.find(10)->second.error().reason(), "OUTCOME_UNKNOWN");
  EXPECT_EQ(responses.find(11)->second.get().value(), "small");
}

TEST_F(StoreServiceTest, ABatchStreamIsNotReadWhileTooManyCallsAreUnanswered) {
  Start({}, {.client_calls = 10});
  const auto context = Context();
  const auto stream = stub_->Batch(context.get());
  BatchRequest batch;
  for (std::uint64_t id = 0; id < 10; ++id) AddGet(&batch, id, "hold");
  for (int i = 0; i < 3; ++i) ASSERT_TRUE(stream->Write(batch));
  for (std::size_t expected = 10; expected <= 30; expected += 10) {
    // Each call on the same connection arrives after the stream's messages.
    const std::size_t puts = expected / 10;
    ASSERT_TRUE(Put("a").ok());
    ASSERT_TRUE(Eventually([&] { return calls().size() >= expected + puts; }));
    EXPECT_EQ(calls().size(), expected + puts);
    Release();
  }
}

TEST_F(StoreServiceTest, UnexpectedlyLargeResultsBorrowFromTheReserve) {
  const auto reserve = std::make_shared<ReplyReserve>(ReplyReserve{8 * kLargeResult});
  Start({.reply_reserve = reserve}, {.reply_queue = 4 * kLargeResult});
  BatchRequest batch;
  for (std::uint64_t id = 0; id < 11; ++id) AddGet(&batch, id, "large");
  const auto responses = RunBatch(batch.SerializeAsString());
  ASSERT_EQ(responses.size(), 11u);
  for (const auto& [id, response] : responses) EXPECT_EQ(response.has_error(), id == 10) << id;
  EXPECT_THAT(rejections(), ::testing::ElementsAre(HasSubstr("unread responses")));
  process_->OnCore([&] { EXPECT_EQ(reserve->free_bytes, 8 * kLargeResult); });
}

TEST_F(StoreServiceTest, ParkedCallsFreeTheirPlaces) {
  Start({.max_paged_calls = 1}, {.client_calls = 1, .unary_calls = 1});
  auto unary = std::async(std::launch::async, [&] { return Put("hold"); });
  ASSERT_TRUE(Eventually([&] { return calls().size() == 1; }));
  EXPECT_FALSE(Put("a").ok());
  Park(1);
  EXPECT_TRUE(Put("a").ok());

  const auto scan = OpenScan("hold");
  ASSERT_TRUE(Eventually([&] { return calls().size() == 3; }));
  Park(1);
  EXPECT_TRUE(OpenScan("a")->Finish().ok());
  Park(0);
  EXPECT_FALSE(OpenScan("a")->Finish().ok());
  EXPECT_THAT(rejections(), ::testing::ElementsAre(HasSubstr("unary"), HasSubstr("Scan")));

  RawClient stream(address_, "/etalon.api.v1.Store/Batch");
  BatchRequest batch;
  AddGet(&batch, 1, "hold");
  for (std::size_t sent = 1; sent <= 3; ++sent) {
    ASSERT_TRUE(stream.Write(batch.SerializeAsString()));
    ASSERT_TRUE(Eventually([&] { return calls().size() == 4 + sent; }));
    Park(sent);
  }
  Release();
  EXPECT_TRUE(unary.get().ok());
}

TEST_F(StoreServiceTest, AfterAStallAnOldConnectionServesReadsButNoWrites) {
  Start();
  WatchForStalls();
  for (const bool map : {false, true}) {
    ASSERT_TRUE(Eventually([&] { return Put("a").ok(); }));
    process_->OnCore([this] { clock_.Suspend(); });
    EXPECT_TRUE(BatchGet({"a"}).ok());
    EXPECT_EQ((map ? WriteMap(7) : Put("late")).error_code(), grpc::StatusCode::UNAVAILABLE);
  }
  for (const v1::ClientCall& call : calls()) EXPECT_NE(call.target().string_key(), "late");
}

TEST_F(StoreServiceTest, AFrameThatWasReadBeforeAStallIsNoticedIsDropped) {
  Start();
  WatchForStalls();
  RawClient stream(address_, "/etalon.api.v1.Store/Batch");
  ASSERT_TRUE(stream.AwaitAccepted());
  process_->OnCore([this] { clock_.Suspend(); });
  BatchRequest batch;
  *batch.add_requests()->mutable_put() = For<api::v1::WriteRequest>("late");
  stream.Write(batch.SerializeAsString());
  EXPECT_EQ(stream.Finish().error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_TRUE(calls().empty());
}

TEST_F(StoreServiceTest, AStallDropsTheFramesThatAreQueuedForAStorage) {
  Start();
  WatchForStalls();
  Process storage("storage");
  rpc::testing::PipeService pipe(storage.endpoint());
  auto server = rpc::Server::Start({.listen = "127.0.0.1:0", .health_listen = "", .limits = {}},
                                   storage.endpoint()->loop(), {&pipe});
  ASSERT_TRUE(server.ok());
  process_->SetAddress("storage", rpc::testing::Local((*server)->port()));
  process_->Send("storage", Lane::kControl, "before");
  storage.Wait(1);
  process_->OnCore([this] {
    process_->net().Send("storage", Lane::kControl, "late");
    clock_.Suspend();
  });
  process_->OnCore([this] { EXPECT_EQ(process_->endpoint()->PollStalls(), 1u); });
  EXPECT_TRUE(Eventually(
      [&] { return process_->Send("storage", Lane::kControl, "after") == SendResult::kQueued; }));
  EXPECT_EQ(storage.Wait(2).back().bytes, "after");
  (*server)->Stop(Duration::zero());
}

TEST_F(StoreServiceTest, AnOldBatchStreamIsAskedToCloseAndDrains) {
  Start({.max_stream_age = std::chrono::milliseconds(50)});
  const auto context = Context();
  const auto stream = stub_->Batch(context.get());
  BatchResponse response;
  ASSERT_TRUE(stream->Read(&response));
  EXPECT_TRUE(response.closing());
  // The client may have sent this before it saw `closing`.
  BatchRequest batch;
  AddGet(&batch, 1, "hold");
  ASSERT_TRUE(stream->Write(batch));
  ASSERT_TRUE(stream->WritesDone());
  ASSERT_TRUE(Eventually([&] { return calls().size() == 1; }));
  Release();
  ASSERT_TRUE(stream->Read(&response));
  EXPECT_EQ(response.responses(0).get().value(), "hold");
  EXPECT_TRUE(stream->Finish().ok());
}

TEST_F(StoreServiceTest, ScansAreBoundedAndACancelledOneFreesItsPlace) {
  Start({.max_paged_calls = 1});
  const auto first = OpenScan("hold");
  ASSERT_TRUE(Eventually([&] { return calls().size() == 1; }));
  EXPECT_THAT(OpenScan("a")->Finish().error_details(), HasSubstr("OVERLOADED"));
  first->Cancel();
  EXPECT_TRUE(Eventually([&] { return OpenScan("a")->Finish().ok(); }));
  Release();
}

TEST_F(StoreServiceTest, PagedCallsShareOneMemoryLimit) {
  Start({.max_paged_bytes = 5 * kLargeResult / 2});
  auto holder = std::async(std::launch::async, [&] {
    return BatchGet({"large", "large", "hold"});
  });
  ASSERT_TRUE(Eventually([&] { return calls().size() == 3; }));
  EXPECT_TRUE(BatchGet({"small"}).ok());
  EXPECT_THAT(BatchGet({"large"}).error_details(), HasSubstr("OVERLOADED"));
  EXPECT_THAT(OpenScan("large")->Finish().error_details(), HasSubstr("OVERLOADED"));
  EXPECT_EQ(WriteMap(7).error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
  EXPECT_THAT(WriteMap(0).error_details(), HasSubstr("OUTCOME_UNKNOWN"));
  Release();
  EXPECT_TRUE(holder.get().ok());
  // Calls that have ended, in either way, hold nothing.
  EXPECT_TRUE(BatchGet({"large", "large"}).ok());
}

TEST_F(StoreServiceTest, AWritingWindowEndsBeforeItsRequestIdExpires) {
  Start();
  const std::map<std::uint32_t, std::uint32_t> timeouts = {
      {0, 55'000}, {1, 1}, {6'000, 3'000}, {20'000, 15'000}, {600'000, 60'000}};
  for (const auto& [ttl, timeout] : timeouts) {
    ASSERT_TRUE(WriteMap(7, ttl).ok());
    EXPECT_EQ(calls().back().timeout_millis(), timeout) << ttl;
  }
}

TEST_F(StoreServiceTest, AScanThatIsNotReadEnds) {
  Start({.max_paged_calls = 1, .max_stall = std::chrono::milliseconds(1)});
  const auto unread = OpenScan("large");
  ASSERT_TRUE(Eventually([&] { return !calls().empty(); }));
  ASSERT_TRUE(Eventually([&] { return OpenScan("a")->Finish().ok(); }));
  EXPECT_EQ(unread->Finish().error_code(), grpc::StatusCode::UNAVAILABLE);
}

TEST_F(StoreServiceTest, AScanWithoutARequestEnds) {
  Start({}, {.request_wait = std::chrono::milliseconds(1)});
  RawClient client(address_, "/etalon.api.v1.Store/Scan");
  EXPECT_EQ(client.Finish().error_code(), grpc::StatusCode::DEADLINE_EXCEEDED);
}

TEST_F(StoreServiceTest, AStopEndsScansButFinishesBatchGets) {
  Start();
  const auto waiting = OpenScan("hold");
  auto gets = std::async(std::launch::async, [&] {
    api::v1::BatchGetRequest request;
    *request.add_requests() = For<api::v1::GetRequest>("hold");
    api::v1::BatchGetResponse response;
    return stub_->BatchGet(Context().get(), request, &response);
  });
  ASSERT_TRUE(Eventually([&] { return calls().size() == 2; }));
  const auto unread = OpenScan("large");
  ASSERT_TRUE(Eventually([&] { return calls().size() > 3; }));

  process_->endpoint()->BeginClose();
  EXPECT_THAT(waiting->Finish().error_details(), HasSubstr("IS_DISABLED"));
  EXPECT_EQ(OpenScan("a")->Finish().error_code(), grpc::StatusCode::UNAVAILABLE);
  Release();
  EXPECT_TRUE(gets.get().ok());
  // If the scan held up the server, it would end at its own deadline, with another code.
  std::exchange(server_, nullptr)->Stop(2 * kPatience);
  EXPECT_EQ(unread->Finish().error_code(), grpc::StatusCode::UNAVAILABLE);
}

}  // namespace
}  // namespace etalon::router
