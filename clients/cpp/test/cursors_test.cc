// Scans, map calls and batch reads: resuming, errors and closing.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "fake_router.h"

namespace etalon::client::testing {
namespace {

using ::testing::ElementsAre;

api::ScanResponse Page(const std::vector<std::string>& keys, const std::string& token) {
  api::ScanResponse page;
  for (const std::string& key : keys) page.add_records()->set_key(key);
  page.set_resume_token(token);
  return page;
}

std::vector<std::string> KeysOf(Cursor<api::Record>& cursor) {
  std::vector<std::string> keys;
  for (const api::Record& record : cursor) keys.push_back(record.key());
  return keys;
}

class Cursors : public ::testing::Test {
 protected:
  ~Cursors() override {
    released_.set_value();
    router_.Stop();
  }

  // Makes a scan return one page and then nothing until the test ends.
  void StallScans() {
    router_.on_scan = [release = released_.get_future().share()](const auto&, auto* writer) {
      writer->Write(Page({"a"}, "more"));
      release.wait();
      return grpc::Status::OK;
    };
  }

  std::promise<void> released_;
  FakeRouter router_;
  std::unique_ptr<Client> client_ = MustConnect({router_.address()});
};

TEST_F(Cursors, AScanResumesAfterItsLastPageWithTheRestOfItsLimit) {
  std::vector<std::string> seen;
  router_.on_scan = [&](const api::ScanRequest& request, auto* writer) {
    seen.push_back(request.resume_token() + "/" + std::to_string(request.limit()));
    if (seen.size() == 2) return grpc::Status(grpc::CANCELLED, "stopping");
    if (seen.size() == 3) {
      writer->Write(Page({"c"}, "after-c"));
      return grpc::Status(grpc::UNAVAILABLE, "the limit is reached, so this is not retried");
    }
    writer->Write(Page({"a", "b"}, "after-b"));
    writer->Write(Page({}, "gap"));
    return WithErrorInfo(grpc::UNAVAILABLE, "NON_MASTER");
  };
  router_.Start();
  api::ScanRequest request;
  request.set_limit(3);
  auto scan = client_->Scan(request);
  EXPECT_THAT(KeysOf(scan), ElementsAre("a", "b", "c"));
  EXPECT_FALSE(scan.error());
  EXPECT_EQ(scan.Next(), nullptr);
  router_.Stop();
  EXPECT_THAT(seen, ElementsAre("/3", "gap/1", "gap/1"));
  EXPECT_EQ(client_->retries(), 2u);
}

TEST_F(Cursors, AScanDoesNotStartAgainAfterItsLastPage) {
  router_.on_scan = [](const auto&, auto* writer) {
    writer->Write(Page({"a"}, ""));
    return grpc::Status(grpc::UNAVAILABLE, "broken before the status");
  };
  router_.Start();
  FakeRouter down;
  client_ = MustConnect({down.address(), router_.address()});
  for (int turn = 0; turn < 2; ++turn) {
    auto scan = client_->Scan("alice", "s");
    EXPECT_THAT(KeysOf(scan), ElementsAre("a"));
    EXPECT_FALSE(scan.error());
  }
}

TEST_F(Cursors, ErrorsComeFromTheStatusDetails) {
  router_.on_scan = [](const auto&, auto*) {
    return WithErrorInfo(grpc::NOT_FOUND, "UNKNOWN_SPACE");
  };
  router_.Start();
  auto scan = client_->Scan("alice", "s");
  EXPECT_EQ(scan.Next(), nullptr);
  EXPECT_EQ(scan.error().value().type, ErrorType::kUnknownSpace);
  EXPECT_EQ(scan.error().value().function_code(), "MINE");

  auto map = client_->MapCall({});
  EXPECT_EQ(map.Next(), nullptr);
  EXPECT_THAT(map.error().value().message, ::testing::HasSubstr("0.2.0 or later"));

  auto invalid = client_->Scan("alice", "\xff");
  EXPECT_EQ(invalid.Next(), nullptr);
  EXPECT_EQ(invalid.error().value().type, ErrorType::kInvalidArgument);
}

TEST_F(Cursors, AScanWithoutProgressTimesOut) {
  StallScans();
  router_.Start();
  client_ = MustConnect({router_.address()}, {.timeout = std::chrono::milliseconds(100)});
  auto scan = client_->Scan("alice", "s");
  KeysOf(scan);
  EXPECT_EQ(scan.error().value().type, ErrorType::kDeadlineExceeded);
}

TEST_F(Cursors, CloseEndsAWaitingScanAndACursorMayOutliveItsClient) {
  StallScans();
  router_.Start();
  auto waiting = client_->Scan("alice", "s");
  auto abandoned = client_->Scan("alice", "s");
  ASSERT_NE(waiting.Next(), nullptr);
  ASSERT_NE(abandoned.Next(), nullptr);
  auto next = std::async(std::launch::async, [&] { return waiting.Next(); });
  client_.reset();
  EXPECT_EQ(next.get(), nullptr);
  EXPECT_EQ(waiting.error().value().code, grpc::CANCELLED);
}

TEST_F(Cursors, AWritingMapCallResumesWithItsRequestId) {
  std::vector<api::MapCallRequest> seen;
  router_.on_map_call = [&](const api::MapCallRequest& request, auto* writer) {
    seen.push_back(request);
    if (seen.size() == 3) return WithErrorInfo(grpc::RESOURCE_EXHAUSTED, "DISK_FULL");
    api::MapCallResponse page;
    page.add_results()->set_bucket(static_cast<std::uint32_t>(seen.size()));
    page.set_resume_token(std::to_string(seen.size()));
    writer->Write(page);
    return grpc::Status(grpc::UNAVAILABLE, "stopping");
  };
  router_.Start();
  api::MapCallRequest request;
  request.set_write(true);
  auto results = client_->MapCall(request);
  std::vector<std::uint32_t> buckets;
  for (const api::MapResult& result : results) buckets.push_back(result.bucket());
  EXPECT_THAT(buckets, ElementsAre(1, 2));
  EXPECT_EQ(results.error().value().type, ErrorType::kOutcomeUnknown);
  router_.Stop();
  ASSERT_EQ(seen.size(), 3u);
  EXPECT_NE(seen[0].request_id().client(), 0u);
  EXPECT_EQ(seen[2].request_id().SerializeAsString(), seen[0].request_id().SerializeAsString());
  EXPECT_EQ(seen[2].resume_token(), "2");
}

TEST_F(Cursors, AFailedWritingMapCallIsInDoubtUnlessItWasInvalid) {
  // The arguments name the status code, and the function whether a page precedes it.
  router_.on_map_call = [](const api::MapCallRequest& request, auto* writer) {
    api::MapCallResponse page;
    page.set_resume_token("more");
    if (request.function() == "page") writer->Write(page);
    return WithErrorInfo(static_cast<grpc::StatusCode>(std::stoi(request.args_json())), "SCRIPTED");
  };
  router_.Start();
  const auto in_doubt = [&](const std::string& function, grpc::StatusCode code, bool write) {
    api::MapCallRequest request;
    request.set_function(function);
    request.set_args_json(std::to_string(code));
    request.set_write(write);
    auto results = client_->MapCall(request);
    EXPECT_EQ(results.Next(), nullptr);
    return results.error().value().type == ErrorType::kOutcomeUnknown;
  };
  EXPECT_TRUE(in_doubt("none", grpc::RESOURCE_EXHAUSTED, true));
  EXPECT_FALSE(in_doubt("none", grpc::RESOURCE_EXHAUSTED, false));
  for (const auto code : {grpc::INVALID_ARGUMENT, grpc::OUT_OF_RANGE, grpc::UNIMPLEMENTED}) {
    EXPECT_FALSE(in_doubt("none", code, true)) << code;
    EXPECT_TRUE(in_doubt("page", code, true)) << code;
  }
}

TEST_F(Cursors, AReopenedWritingMapCallEndsBeforeItsRequestIdExpires) {
  std::vector<std::chrono::system_clock::duration> time_left;
  router_.on_map_call = [&](const auto&, auto* writer) {
    time_left.push_back(router_.map_call_deadline - std::chrono::system_clock::now());
    if (time_left.size() == 1) return WithErrorInfo(grpc::RESOURCE_EXHAUSTED, "OVERLOADED");
    writer->Write(api::MapCallResponse());
    return grpc::Status::OK;
  };
  router_.Start();
  api::MapCallRequest request;
  request.set_write(true);
  const api::RequestId id = BareId(60'000);
  auto results = client_->MapCall(request, {.request_id = id});
  EXPECT_EQ(results.Next(), nullptr);
  EXPECT_FALSE(results.error());
  router_.Stop();
  ASSERT_EQ(time_left.size(), 2u);
  EXPECT_TRUE(time_left[0] > std::chrono::seconds(60));
  EXPECT_TRUE(time_left[1] < std::chrono::seconds(56));  // gRPC rounds a timeout up.
}

TEST_F(Cursors, AMapWriteRenewsItsIdUntilAStreamFailsAndThenCannotBeRepeated) {
  std::vector<api::MapCallRequest> seen;
  router_.on_map_call = [&](const api::MapCallRequest& request, auto* writer) {
    seen.push_back(request);
    if (seen.size() == 3) return grpc::Status(grpc::UNAVAILABLE, "stopping");
    if (seen.size() > 3) return WithErrorInfo(grpc::FAILED_PRECONDITION, "REQUEST_EXPIRED");
    EXPECT_GT(router_.map_call_deadline, std::chrono::system_clock::now() + std::chrono::hours(1));
    api::MapCallResponse page;
    if (seen.size() == 1) page.add_results();
    page.set_resume_token(std::to_string(seen.size()));
    page.set_renew(true);
    std::this_thread::sleep_for(std::chrono::milliseconds(1));  // The next expiry differs.
    writer->Write(page);
    return grpc::Status::OK;
  };
  router_.Start();
  const api::RequestId id = BareId();
  const MapWriteResult written = client_->MapWrite(Buckets::All(), "m.f", "", {.request_id = id});
  EXPECT_EQ(written.results.size(), 1u);
  for (const api::RequestId& again : {id, written.error.value().request_id.value()}) {
    EXPECT_EQ(
        client_->MapWrite(Buckets::All(), "m.f", "", {.request_id = again}).error.value().type,
        ErrorType::kOutcomeUnknown);
  }
  router_.Stop();
  ASSERT_EQ(seen.size(), 4u);
  for (std::size_t i = 0; i < seen.size(); ++i) {
    EXPECT_EQ(seen[i].renewable(), i < 3);
    EXPECT_EQ(seen[i].request_id().sequence(), id.sequence());
  }
  EXPECT_GT(seen[1].request_id().expires_at_millis(), seen[0].request_id().expires_at_millis());
  EXPECT_EQ(seen[3].request_id().expires_at_millis(), seen[2].request_id().expires_at_millis());
  EXPECT_EQ(seen[3].resume_token(), "2");
}

TEST_F(Cursors, OnlyAMapWriteThatMayOutlastItsIdIsRenewable) {
  std::vector<bool> renewable;
  router_.on_map_call = [&](const api::MapCallRequest& request, auto* writer) {
    renewable.push_back(request.renewable());
    writer->Write(api::MapCallResponse());
    return grpc::Status::OK;
  };
  router_.Start();
  for (const int timeout : {200, 700}) {
    const CallOptions options{.timeout = std::chrono::seconds(timeout),
                              .request_id = BareId(300'000)};
    EXPECT_FALSE(client_->MapWrite(Buckets::All(), "m.f", "", options).error);
  }
  router_.Stop();
  EXPECT_THAT(renewable, ElementsAre(false, true));
}

TEST_F(Cursors, SafeFormsSelectOnlyWhatTheyNameAndOldFormsWarnOnce) {
  router_.on_map_call = [](const api::MapCallRequest& request, auto* writer) {
    api::MapCallResponse page;
    page.add_results()->set_bucket(request.buckets_size());
    writer->Write(page);
    return grpc::Status::OK;
  };
  router_.Start();
  ::testing::internal::CaptureStderr();
  const MapWriteResult none = client_->MapWrite(Buckets::Only({}), "m.f");
  EXPECT_TRUE(none.results.empty() && !none.error);
  EXPECT_EQ(client_->MapRead(Buckets::Only({}), "m.f").Next(), nullptr);
  EXPECT_EQ(client_->MapWrite(Buckets::Only({4, 7}), "m.f").results.at(0).bucket(), 2u);
  EXPECT_NE(client_->MapRead(Buckets::All(), "m.f").Next(), nullptr);
  client_->ScanAll("s");
  EXPECT_THAT(::testing::internal::GetCapturedStderr(),
              ::testing::Not(::testing::HasSubstr("etalon: warning")));

  const auto use_old_forms = [&] {
    ::testing::internal::CaptureStderr();
    api::MapCallRequest request;
    request.set_write(true);
    client_->MapCall(request);
    client_->Scan({});
    return ::testing::internal::GetCapturedStderr();
  };
  EXPECT_THAT(use_old_forms(), ::testing::ContainsRegex("all buckets.*never read.*ScanAll"));
  EXPECT_EQ(use_old_forms(), "");
}

TEST_F(Cursors, AScanLeavesAFrozenRouter) {
  StallScans();
  router_.respond = [](const api::Request&) { return std::nullopt; };
  router_.Start();
  FakeRouter healthy;
  healthy.on_scan = [](const api::ScanRequest& request, auto* writer) {
    writer->Write(Page({"after " + request.resume_token()}, ""));
    return grpc::Status::OK;
  };
  client_ = MustConnect({router_.address(), healthy.address()});
  auto scan = client_->ScanAll("s");
  ASSERT_NE(scan.Next(), nullptr);
  healthy.Start();
  EXPECT_THAT(KeysOf(scan), ElementsAre("after more"));
  for (int turn = 0; turn < 2; ++turn) {
    auto next = client_->ScanAll("s");
    EXPECT_THAT(KeysOf(next), ElementsAre("after "));
  }
}

TEST_F(Cursors, InTheChildOfAForkCursorsAndConnectFailWithTheRemedy) {
  auto scan = client_->Scan("alice", "s");
  const pid_t child = fork();
  if (child == 0) {
    alarm(60);
    const auto again = Client::Connect({router_.address()});
    const bool failed = scan.Next() == nullptr && !again.ok() &&
                        again.error().message.find("after fork()") != std::string::npos;
    _exit(failed ? 0 : 1);
  }
  EXPECT_EQ(ExitStatusOf(child), 0);
}

TEST_F(Cursors, BatchGetRetriesAndTellsMissingFromEmpty) {
  int attempts = 0;
  router_.on_batch_get = [&](const api::BatchGetRequest&, api::BatchGetResponse* response) {
    if (++attempts == 1) return WithErrorInfo(grpc::RESOURCE_EXHAUSTED, "OVERLOADED");
    response->add_responses()->set_found(true);
    response->add_responses();
    return grpc::Status::OK;
  };
  router_.Start();
  EXPECT_THAT(*client_->BatchGet(std::vector<api::GetRequest>(2)),
              ElementsAre(std::string(), std::nullopt));
  EXPECT_EQ(client_->BatchGet(std::vector<api::GetRequest>(3)).error().code, grpc::INTERNAL);
}

}  // namespace
}  // namespace etalon::client::testing
