// The typed API on real routers and storages, through generated stubs alone.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "etalon/api/v1/store.grpc.pb.h"
#include "rpc/channel.h"
#include "rpc/client/router_pipe.h"
#include "tests/collection/calls.h"
#include "tests/collection/collection.h"

namespace etalon::e2e {
namespace {

using api::v1::Store;

constexpr char kApiTestModule[] = R"lua(
local m = {}
m.add = etalon.read_write(function(tx, n)
  if n < 0 then return nil, { code = "NEGATIVE", message = "cannot add " .. n } end
  local sum = tonumber(tx.space.accounts:get("sum") or "0") + n
  tx.space.accounts:put("sum", tostring(sum))
  return sum
end)
m.total = etalon.read_only(function(tx)
  local total = 0
  for _, value in tx.space.accounts:scan() do total = total + tonumber(value) end
  return total
end)
m.double = etalon.read_write(function(tx)
  local rows = {}
  for key, value, owner in tx.space.accounts:scan() do rows[#rows + 1] = { key, value, owner } end
  for _, row in ipairs(rows) do
    tx.space.accounts:of(row[3]):put(row[1], tostring(2 * tonumber(row[2])))
  end
  return #rows
end)
return m
)lua";

// Whether the status has this code, and this text in its details.
testing::AssertionResult FailsWith(const grpc::Status& status, grpc::StatusCode code,
                                   const std::string& detail) {
  if (status.error_code() == code && status.error_details().find(detail) != std::string::npos) {
    return testing::AssertionSuccess();
  }
  return testing::AssertionFailure() << status.error_code() << ": " << status.error_details();
}

template <class Request>
Request RequestFor(const std::string& sharding_key) {
  Request request;
  request.mutable_sharding_key()->set_raw(sharding_key);
  return request;
}

template <class Request>
Request RecordRequest(const std::string& sharding_key, const std::string& key) {
  auto request = RequestFor<Request>(sharding_key);
  request.set_space("accounts");
  request.set_key(key);
  return request;
}

// One router's Store, with a deadline on every call.
class TypedRouter {
 public:
  explicit TypedRouter(const Process& router)
      : channel_(rpc::MakeChannel(router.address)), stub_(channel_) {}

  template <class Request, class Response>
  grpc::Status Call(grpc::Status (Store::Stub::*method)(grpc::ClientContext*, const Request&,
                                                        Response*),
                    const Request& request, Response* response = nullptr) {
    Response unused;
    return (stub_.*method)(Context().get(), request, response != nullptr ? response : &unused);
  }

  // Appends the messages of a server stream.
  template <class Request, class Response>
  grpc::Status Stream(std::unique_ptr<grpc::ClientReader<Response>> (Store::Stub::*method)(
                          grpc::ClientContext*, const Request&),
                      const Request& request, std::vector<Response>* messages) {
    const auto context = Context();
    const auto reader = (stub_.*method)(context.get(), request);
    for (Response message; reader->Read(&message);) {
      EXPECT_LT(message.ByteSizeLong(), 4 * kMiB);
      messages->push_back(message);
    }
    return reader->Finish();
  }

  // Returns the responses by ID.
  std::map<std::uint64_t, api::v1::Response> Batch(const api::v1::BatchRequest& batch) {
    const auto context = Context();
    const auto stream = stub_.Batch(context.get());
    EXPECT_TRUE(stream->Write(batch));
    EXPECT_TRUE(stream->WritesDone());
    std::map<std::uint64_t, api::v1::Response> responses;
    for (api::v1::BatchResponse message; stream->Read(&message);) {
      for (const api::v1::Response& one : message.responses()) responses[one.id()] = one;
    }
    EXPECT_TRUE(stream->Finish().ok());
    return responses;
  }

  // Opens a Batch stream and waits until the router asks to replace it.
  bool AwaitClosing() {
    const auto context = Context();
    const auto stream = stub_.Batch(context.get());
    api::v1::BatchResponse message;
    return stream->Read(&message) && message.closing() && stream->WritesDone() &&
           stream->Finish().ok();
  }

  grpc::Channel& channel() { return *channel_; }

 private:
  static std::unique_ptr<grpc::ClientContext> Context() {
    auto context = std::make_unique<grpc::ClientContext>();
    context->set_deadline(std::chrono::system_clock::now() + kPatience);
    return context;
  }

  std::shared_ptr<grpc::Channel> channel_;
  Store::Stub stub_;
};

TEST(TypedApi, ReadsAndWritesRecords) {
  Collection collection({.replicas = 1, .routers = 1});
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  TypedRouter router(collection.routers().at(0));
  const std::string binary("\xff\0", 2);
  auto write = RecordRequest<api::v1::WriteRequest>(binary, binary);
  write.set_value(std::string(kMiB, '\xfe'));
  EXPECT_TRUE(
      FailsWith(router.Call(&Store::Stub::Update, write), grpc::NOT_FOUND, "KEY_NOT_FOUND"));
  write.mutable_request_id()->set_client(7);
  for (int attempt = 0; attempt < 2; ++attempt) {
    EXPECT_TRUE(router.Call(&Store::Stub::Insert, write).ok());
  }
  write.clear_request_id();
  EXPECT_TRUE(
      FailsWith(router.Call(&Store::Stub::Insert, write), grpc::ALREADY_EXISTS, "KEY_EXISTS"));
  api::v1::GetResponse got;
  const auto get = RecordRequest<api::v1::GetRequest>(binary, binary);
  ASSERT_TRUE(router.Call(&Store::Stub::Get, get, &got).ok());
  EXPECT_TRUE(got.found() && got.value() == write.value());

  write.mutable_value()->push_back('x');
  EXPECT_TRUE(
      FailsWith(router.Call(&Store::Stub::Put, write), grpc::INVALID_ARGUMENT, "TOO_LARGE"));
  write.clear_value();
  write.set_space("nowhere");
  EXPECT_TRUE(FailsWith(router.Call(&Store::Stub::Put, write), grpc::NOT_FOUND, "UNKNOWN_SPACE"));

  api::v1::BatchRequest batch;
  api::v1::TxnRequest& txn = *batch.add_requests()->mutable_txn();
  txn = RequestFor<api::v1::TxnRequest>(binary);
  for (const std::string& key : {binary, std::string("absent")}) {
    api::v1::Condition& condition = *txn.add_conditions();
    condition.set_space("accounts");
    condition.set_key(key);
    condition.set_exists(true);
  }
  txn.add_mutations()->set_space("accounts");
  txn.mutable_mutations(0)->set_put("");
  EXPECT_EQ(router.Batch(batch).at(0).error().metadata().at("condition"), "1");
  txn.mutable_conditions(1)->set_exists(false);
  EXPECT_TRUE(router.Call(&Store::Stub::Txn, txn).ok());
  EXPECT_TRUE(
      router.Call(&Store::Stub::Delete, RecordRequest<api::v1::DeleteRequest>(binary, binary))
          .ok());

  api::v1::BatchGetRequest gets;
  *gets.add_requests() = get;
  *gets.add_requests() = RecordRequest<api::v1::GetRequest>(binary, "");
  api::v1::BatchGetResponse all;
  ASSERT_TRUE(router.Call(&Store::Stub::BatchGet, gets, &all).ok());
  EXPECT_EQ(all.ShortDebugString(), "responses { } responses { found: true }");
}

TEST(TypedApi, MutatesAndReadsPages) {
  constexpr std::uint64_t kYear2100 = 4'102'444'800'000;
  Collection collection({.replicas = 1, .routers = 1, .spaces = {"accounts, ttl: {}"}});
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  TypedRouter router(collection.routers().at(0));
  auto mutate = RequestFor<api::v1::MutateRequest>("c");
  for (const char* key : {"", "a", "\xff"}) {
    api::v1::Change& change = *mutate.add_changes();
    change.set_space("accounts");
    change.set_key(key);
    change.set_put("v");
    change.mutable_expiry()->set_at_millis(kYear2100);
  }
  ASSERT_EQ(router.Call(&Store::Stub::Mutate, mutate).error_message(), "");
  api::v1::GetResponse got;
  ASSERT_TRUE(
      router.Call(&Store::Stub::Get, RecordRequest<api::v1::GetRequest>("c", "a"), &got).ok());
  EXPECT_EQ(got.expires_at_millis(), kYear2100);
  std::vector<api::v1::ScanResponse> scanned;
  ASSERT_TRUE(
      router.Stream(&Store::Stub::Scan, RequestFor<api::v1::ScanRequest>("c"), &scanned).ok());
  EXPECT_EQ(scanned.at(0).records().at(0).expires_at_millis(), kYear2100);

  auto request = RequestFor<api::v1::ScanPageRequest>("c");
  request.set_space("accounts");
  request.set_reverse(true);
  request.set_limit(2);
  api::v1::ScanPageResponse page;
  ASSERT_TRUE(router.Call(&Store::Stub::ScanPage, request, &page).ok());
  ASSERT_EQ(page.records_size(), 2);
  EXPECT_EQ(page.records(0).key(), "\xff");
  api::v1::BatchRequest batch;
  api::v1::Request& call = *batch.add_requests();
  *call.mutable_scan_page() = request;
  call.mutable_scan_page()->set_page_token(page.next_page_token());
  EXPECT_EQ(router.Batch(batch).at(0).ShortDebugString(),
            R"(scan_page { records { value: "v" expires_at_millis: 4102444800000 } })");

  mutate.mutable_changes(1)->set_previous(api::v1::PREVIOUS_VALUE);
  mutate.add_changes()->set_delete_all(true);
  *call.mutable_mutate() = mutate;
  EXPECT_EQ(router.Batch(batch).at(0).ShortDebugString(),
            "mutate { previous { " + got.ShortDebugString() + " } }");
  *call.mutable_scan_page() = request;
  EXPECT_EQ(router.Batch(batch).at(0).ShortDebugString(), "scan_page { }");
}

TEST(TypedApi, AScanResumesOnAnotherRouterWhileShardsChange) {
  Collection collection({.shards = 2, .replicas = 1, .rebalance = true});
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  // An idle blocking client would delay the restart of its router, so each call has its own.
  const auto router = [&](std::size_t number) {
    return std::make_unique<TypedRouter>(collection.routers().at(number));
  };
  // One customer has more records than a page, and another has several messages of bytes.
  std::map<std::pair<std::string, std::string>, std::size_t> written;
  for (int i = 0; i < 600; ++i) written[{CollidingKey("c", i), "k"}] = i;
  for (int i = 0; i < 1200; ++i) written[{"many", std::to_string(1000 + i)}] = 1;
  for (int i = 0; i < 6; ++i) written[{"\xff", std::to_string(i)}] = kMiB;
  api::v1::BatchRequest batch;
  for (const auto& [name, size] : written) {
    api::v1::Request& request = *batch.add_requests();
    request.set_id(batch.requests_size());
    *request.mutable_put() = RecordRequest<api::v1::WriteRequest>(name.first, name.second);
    request.mutable_put()->set_value(std::string(size, 'v'));
  }
  for (const auto& [id, response] : router(0)->Batch(batch)) {
    ASSERT_TRUE(response.has_write()) << response.DebugString();
  }

  auto range = RequestFor<api::v1::ScanRequest>("many");
  range.set_space("accounts");
  range.set_start("1050");
  range.set_end("2150");
  std::vector<api::v1::ScanResponse> pages;
  ASSERT_TRUE(router(0)->Stream(&Store::Stub::Scan, range, &pages).ok());
  int next = 1050;
  for (const api::v1::ScanResponse& page : pages) {
    for (const api::v1::Record& record : page.records()) {
      ASSERT_EQ(record.key(), std::to_string(next++));
    }
  }
  EXPECT_EQ(next, 2150);

  api::v1::ScanRequest scan;
  std::map<std::pair<std::string, std::string>, std::size_t> read;
  for (std::size_t step = 0; step == 0 || !scan.resume_token().empty(); ++step) {
    if (step == 2) {
      collection.Change([](Settings* settings) { settings->shards = 3; });
      ASSERT_TRUE(collection.Await("the new shard has buckets", [&] {
        const auto routes =
            rpc::RouterClient(collection.routers().at(0).address).DescribeCollection(kCallDeadline);
        return routes.ok() && routes->shards_num() == 3;
      }));
    }
    const std::size_t goal = std::min<std::size_t>(read.size() + 333, written.size());
    // The operator restarts the routers when the shards change.
    ASSERT_TRUE(collection.Await("a router finishes the scan", [&] {
      scan.set_limit(std::max<std::size_t>(goal - read.size(), 1));
      pages.clear();
      const grpc::Status status = router(step % 2)->Stream(&Store::Stub::Scan, scan, &pages);
      for (const api::v1::ScanResponse& page : pages) {
        for (const api::v1::Record& record : page.records()) {
          const std::string owner = record.sharding_key().text() + record.sharding_key().raw();
          EXPECT_TRUE(read.emplace(std::pair(owner, record.key()), record.value().size()).second);
        }
        scan.set_resume_token(page.resume_token());
      }
      return status.ok() || (!pages.empty() && read.size() == goal);
    }));
    ASSERT_EQ(read.size(), goal);
  }
  EXPECT_TRUE(read == written);
}

TEST(TypedApi, RunsStoredFunctions) {
  Collection collection({.shards = 2,
                         .replicas = 1,
                         .routers = 1,
                         .buckets = 50,
                         .more = "  functionsConfigMapRef: {name: functions}\n"});
  const std::string modules = collection.dir() + "/../functions";
  std::filesystem::create_directory(modules);
  std::ofstream(modules + "/m.lua") << kApiTestModule;
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  TypedRouter router(collection.routers().at(0));
  for (int i = 1; i <= 20; ++i) {
    auto call = RequestFor<api::v1::CallRequest>("customer-" + std::to_string(i));
    call.set_function("m.add");
    call.set_args_json(std::to_string(i));
    api::v1::CallResponse response;
    const grpc::Status status = router.Call(&Store::Stub::Call, call, &response);
    ASSERT_TRUE(status.ok()) << status.error_message();
    EXPECT_EQ(response.result_json(), std::to_string(i));
    call.set_args_json("-1");
    EXPECT_TRUE(
        FailsWith(router.Call(&Store::Stub::Call, call), grpc::FAILED_PRECONDITION, "NEGATIVE"));
  }

  std::vector<api::v1::MapCallResponse> messages;
  // Returns the sum of the results.
  const auto map = [&](const api::v1::MapCallRequest& request) {
    messages.clear();
    const grpc::Status status = router.Stream(&Store::Stub::MapCall, request, &messages);
    EXPECT_TRUE(status.ok()) << status.error_message();
    std::uint32_t bucket = 0;
    int sum = 0;
    for (const api::v1::MapCallResponse& message : messages) {
      for (const api::v1::MapResult& result : message.results()) {
        EXPECT_EQ(result.bucket(), bucket++);
        sum += std::stoi(result.result_json());
      }
    }
    EXPECT_EQ(bucket, 50u);
    return sum;
  };
  api::v1::MapCallRequest total;
  total.set_function("m.total");
  EXPECT_EQ(map(total), 210);

  api::v1::MapCallRequest twice;
  twice.set_function("m.double");
  EXPECT_EQ(router.Stream(&Store::Stub::MapCall, twice, &messages).error_code(),
            grpc::INVALID_ARGUMENT);
  twice.set_write(true);
  twice.mutable_request_id()->set_client(7);
  for (int attempt = 0; attempt < 2; ++attempt) EXPECT_EQ(map(twice), 20);
  EXPECT_EQ(map(total), 420);

  total.set_function("m.missing");
  EXPECT_TRUE(FailsWith(router.Stream(&Store::Stub::MapCall, total, &messages), grpc::UNIMPLEMENTED,
                        "UNKNOWN_FUNCTION"));
}

// The writes have no request ID, so their clients cannot retry them.
TEST(TypedApi, TheConnectionAgeFailsNoCallOfRouter) {
  Collection collection(
      {.replicas = 1, .routers = 1, .environment = {"ETALON_MAX_CONNECTION_AGE_SECONDS=1"}});
  ASSERT_NO_FATAL_FAILURE(collection.Start());
  const Process process = collection.routers().at(0);
  rpc::RouterPipe pipe(process.address, 1);
  const auto piped_write = [&] {
    const auto done = std::make_shared<std::promise<Status>>();
    ETALON_RETURN_IF_ERROR(
        pipe.Call(WriteCall("put", "piped", "accounts", "k", "v"), kCallDeadline,
                  [done](const Status& status, const std::string&) { done->set_value(status); }));
    return done->get_future().get();
  };
  // Calls that share a connection can start just when the router retires it.
  std::atomic<int> unary_writes = 0;
  std::vector<std::jthread> writers;
  for (int connection = 0; connection < 4; ++connection) {
    const auto client = std::make_shared<rpc::RouterClient>(process.address);
    for (int i = 0; i < 3; ++i) {
      writers.emplace_back([client, &unary_writes](const std::stop_token& stop) {
        for (; !stop.stop_requested(); ++unary_writes) {
          const Status status =
              client->Call(WriteCall("put", "unary", "accounts", "k", "v"), kPatience).status();
          ASSERT_TRUE(status.ok()) << status.ToString();
        }
      });
    }
  }
  for (int age = 0; age < 4; ++age) {
    const Status status = piped_write();
    EXPECT_TRUE(status.ok()) << status.ToString();
    TypedRouter router(process);
    ASSERT_TRUE(router.AwaitClosing());
    ASSERT_TRUE(collection.Await("the connection is retired", [&] {
      router.channel().WaitForStateChange(
          GRPC_CHANNEL_READY, std::chrono::system_clock::now() + std::chrono::milliseconds(100));
      return router.channel().GetState(false) == GRPC_CHANNEL_IDLE;
    }));
  }
  writers.clear();
  EXPECT_GT(unary_writes, 0);
  EXPECT_TRUE(piped_write().ok());
  EXPECT_EQ(pipe.counters().streams_broken, 0u);
  EXPECT_TRUE(pipe.Stop(kPatience));
}

}  // namespace
}  // namespace etalon::e2e
