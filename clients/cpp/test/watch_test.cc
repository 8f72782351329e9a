// Watches of the change feed: resuming, outages, errors and confirmations.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "fake_router.h"
#include "watcher.h"

namespace etalon::client::testing {
namespace {

using ::testing::ElementsAre;

api::WatchResponse Batch(const std::string& token, bool confirm = false) {
  api::WatchResponse response;
  response.set_resume_token(token);
  response.set_confirm(confirm);
  return response;
}

class Watches : public ::testing::Test {
 protected:
  struct Script {
    std::vector<api::WatchResponse> responses;
    std::optional<grpc::Status> end = std::nullopt;  // Without it, the stream stays open.
  };

  Watches() {
    router_.on_watch = [this](const api::WatchRequest& request, auto* writer) {
      std::unique_lock lock(mutex_);
      tokens_.push_back(request.resume_token());
      const Script script = scripts_.front();
      if (scripts_.size() > 1) scripts_.erase(scripts_.begin());
      lock.unlock();
      for (const api::WatchResponse& response : script.responses) writer->Write(response);
      if (script.end) return *script.end;
      lock.lock();
      changed_.wait(lock, [&] { return over_; });
      return grpc::Status::OK;
    };
    router_.on_confirm_watch = [this](const api::WatchRequest& request, auto*) {
      const std::lock_guard lock(mutex_);
      confirmed_.push_back(request.consumer() + " " + request.resume_token());
      return WithErrorInfo(grpc::FAILED_PRECONDITION, "CURSOR_EXPIRED");
    };
    router_.Start();
  }

  ~Watches() override { Stop(); }

  void Stop() {
    {
      const std::lock_guard lock(mutex_);
      over_ = true;
    }
    changed_.notify_all();
    router_.Stop();
  }

  // Each stream takes the next script, and the last one repeats.
  void Play(std::vector<Script> scripts) {
    const std::lock_guard lock(mutex_);
    scripts_ = std::move(scripts);
    tokens_.clear();
  }

  std::vector<std::string> Tokens() {
    const std::lock_guard lock(mutex_);
    return tokens_;
  }

  Cursor<ChangeBatch> WatchWith(const internal::WatchLimits& limits) {
    const std::vector<internal::HostPort> routers = {{"127.0.0.1", std::to_string(router_.port())}};
    return OpenWatch(
        std::make_shared<internal::Dispatcher>(routers, Options{.wait_for_router = false}), {}, {},
        limits);
  }

  static std::string Next(Cursor<ChangeBatch>& watch) {
    const ChangeBatch* batch = watch.Next();
    if (batch == nullptr) return watch.error() ? watch.error()->ToString() : "the end";
    return batch->outage ? "outage at " + batch->token : batch->token;
  }

  static std::string NextAfterOutage(Cursor<ChangeBatch>& watch) {
    std::string next = Next(watch);
    while (next.starts_with("outage")) next = Next(watch);
    return next;
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  bool over_ = false;
  std::vector<Script> scripts_;
  std::vector<std::string> tokens_;
  std::vector<std::string> confirmed_;
  FakeRouter router_;
  const std::unique_ptr<Client> client_ = MustConnect({router_.address()});
};

TEST_F(Watches, EachChangeHasItsShardingKey) {
  api::WatchResponse response = Batch("2");
  response.add_unavailable_shards("shard-1");
  response.add_dropped_spaces("old");
  api::ChangeEvent* event = response.add_events();
  event->set_time_millis(1000);
  event->add_sharding_keys()->set_text("a");
  event->add_sharding_keys()->set_routing_value(7);
  event->add_changes()->set_put(std::string(std::size_t{10} << 20, 'v'));
  event->add_changes()->set_delete_(true);
  event->mutable_changes(1)->set_sharding_key_index(1);
  api::WatchResponse unreadable = response;
  unreadable.mutable_events(0)->mutable_changes(0)->clear_action();
  Play({{{Batch("1"), response, unreadable}}});

  auto watch = client_->Watch({});
  EXPECT_EQ(Next(watch), "1");
  const ChangeBatch* batch = watch.Next();
  ASSERT_NE(batch, nullptr);
  EXPECT_THAT(batch->unavailable_shards, ElementsAre("shard-1"));
  EXPECT_THAT(batch->dropped_spaces, ElementsAre("old"));
  EXPECT_EQ(batch->events.at(0).time_millis, 1000);
  const std::vector<Change>& changes = batch->events.at(0).changes;
  EXPECT_EQ(changes.at(0).sharding_key.text(), "a");
  EXPECT_EQ(changes.at(0).record.put().size(), std::size_t{10} << 20);
  EXPECT_EQ(changes.at(1).sharding_key.routing_value(), 7);
  EXPECT_THAT(Next(watch), ::testing::HasSubstr("upgrade the client"));
}

TEST_F(Watches, ResumeFromTheLastToken) {
  Play({{{Batch("1")}, grpc::Status(grpc::UNAVAILABLE, "")},
        {{}, WithErrorInfo(grpc::RESOURCE_EXHAUSTED, "OVERLOADED")},
        {{Batch("2")}, grpc::Status(grpc::RESOURCE_EXHAUSTED, "")},
        {{Batch("3")}, grpc::Status::OK},
        {{Batch("4")}}});
  auto watch = client_->Watch({});
  for (const char* token : {"1", "2", "3", "4"}) EXPECT_EQ(Next(watch), token);
  EXPECT_THAT(Tokens(), ElementsAre("", "1", "1", "2", "3"));
}

TEST_F(Watches, EndWithErrorsThatDiffer) {
  const std::vector<std::pair<grpc::Status, ErrorType>> cases = {
      {WithErrorInfo(grpc::FAILED_PRECONDITION, "CURSOR_EXPIRED"), ErrorType::kCursorExpired},
      {WithErrorInfo(grpc::FAILED_PRECONDITION, "HISTORY_CHANGED"), ErrorType::kHistoryChanged},
      {WithErrorInfo(grpc::FAILED_PRECONDITION, "CHANGES_DISABLED"), ErrorType::kChangesDisabled},
      {WithErrorInfo(grpc::NOT_FOUND, "UNKNOWN_SPACE"), ErrorType::kUnknownSpace},
      {WithErrorInfo(grpc::INVALID_ARGUMENT, "MALFORMED"), ErrorType::kInvalidArgument},
      {{grpc::PERMISSION_DENIED, ""}, ErrorType::kPermissionDenied},
      {{grpc::UNIMPLEMENTED, ""}, ErrorType::kOther}};
  for (const auto& [status, type] : cases) {
    Play({{{Batch("1")}, status}});
    auto watch = client_->Watch({});
    EXPECT_EQ(Next(watch), "1");
    ASSERT_EQ(watch.Next(), nullptr);
    const Error error = watch.error().value_or(Error());
    EXPECT_EQ(error.type, type);
    EXPECT_EQ(error.code, status.error_code());
    EXPECT_THAT(Tokens(), ElementsAre(""));
  }
}

TEST_F(Watches, OnlyTheFirstBatchHasATimeout) {
  Play({{{}, grpc::Status(grpc::UNAVAILABLE, "")}});
  auto impatient = client_->Watch({}, {.timeout = std::chrono::milliseconds(50)});
  EXPECT_THAT(Next(impatient), ::testing::StartsWith("DEADLINE_EXCEEDED"));

  Stop();
  router_.Start();
  Play({{{Batch("1")}, grpc::Status(grpc::UNAVAILABLE, "")}});
  auto watch = WatchWith({.outage = std::chrono::milliseconds(100)});
  EXPECT_EQ(Next(watch), "1");
  Stop();
  EXPECT_EQ(Next(watch), "outage at 1");
  EXPECT_EQ(Next(watch), "outage at 1");
  Play({{{Batch("2")}}});
  router_.Start();
  EXPECT_EQ(NextAfterOutage(watch), "2");
  EXPECT_EQ(Tokens().at(0), "1");
}

TEST_F(Watches, SilenceCountsOnlyWhileTheApplicationWaits) {
  Play({{{Batch("1"), Batch("2")}}, {{Batch("later")}}, {{Batch("3")}}});
  const internal::WatchLimits limits = {.silence = std::chrono::milliseconds(300)};
  auto watch = WatchWith(limits);
  EXPECT_EQ(Next(watch), "1");
  // The application is busy until a later watch has reached the limit.
  auto later = WatchWith(limits);
  EXPECT_EQ(Next(later), "later");
  EXPECT_EQ(Next(later), "outage at later");
  EXPECT_EQ(Next(watch), "2");
  EXPECT_EQ(Next(watch), "outage at 2");
  EXPECT_EQ(NextAfterOutage(watch), "3");
  EXPECT_EQ(Tokens().at(2), "2");
}

TEST_F(Watches, ConfirmWhenTheNextBatchIsRequested) {
  Play({{{Batch("1"), Batch("2", true), Batch("3", true)}}});
  api::WatchRequest request;
  request.set_consumer("index");
  {
    auto watch = client_->Watch(request);
    for (const bool confirms : {false, true, true}) {
      const ChangeBatch* batch = watch.Next();
      ASSERT_NE(batch, nullptr);
      EXPECT_EQ(batch->confirms, confirms);
    }
  }
  const std::lock_guard lock(mutex_);
  EXPECT_THAT(confirmed_, ElementsAre("index 2"));
}

TEST_F(Watches, CloseEndsAWait) {
  Play({{{Batch("1")}}});
  auto watch = client_->Watch({});
  EXPECT_EQ(Next(watch), "1");
  auto next = std::async(std::launch::async, [&] { return Next(watch); });
  EXPECT_EQ(next.wait_for(std::chrono::milliseconds(20)), std::future_status::timeout);
  client_->Close();
  EXPECT_EQ(next.get(), "CANCELLED: the client is closed");
}

}  // namespace
}  // namespace etalon::client::testing
