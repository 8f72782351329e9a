#include "operator/node/call_window.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace etalon::controller {
namespace {

using ::testing::ElementsAre;

constexpr Duration kCallTimeout = std::chrono::milliseconds(700);

// Holds each call until the test fails it.
class HoldingPort final : public AdminPort {
 public:
  void AskStorage(const std::string& address, const Addressee&, v1::AdminRequest, Duration timeout,
                  UniqueFunction<void(Result<v1::AdminResponse>)> done) override {
    Hold(address, timeout, std::move(done));
  }
  void AskRouter(const std::string& address, const Addressee&, const std::string&, Duration timeout,
                 UniqueFunction<void(Result<v1::RouterInfoResponse>)> done) override {
    Hold(address, timeout, std::move(done));
  }
  void PushTopology(const std::string& address, const Addressee&, v1::Topology, Duration timeout,
                    UniqueFunction<void(Status)> done) override {
    Hold(address, timeout, std::move(done));
  }

  void Fail(const std::string& address) {
    held_.extract(address).mapped()(DeadlineExceeded(address));
  }

  std::vector<std::string> sent;

 private:
  void Hold(const std::string& address, Duration timeout, UniqueFunction<void(Status)> done) {
    EXPECT_EQ(timeout, kCallTimeout) << "waiting must not shorten the timeout";
    sent.push_back(address);
    held_.emplace(address, std::move(done));
  }

  std::map<std::string, UniqueFunction<void(Status)>> held_;
};

class CallWindowTest : public ::testing::Test {
 protected:
  void Ask(const std::string& address, std::size_t bytes = 0) {
    v1::AdminRequest request;
    request.mutable_transfer_leader()->set_to(std::string(bytes, 'x'));
    window_->AskStorage(
        {address, {}}, SharedRequest(std::move(request)), kCallTimeout,
        [this](const Result<v1::AdminResponse>& r) { done_.push_back(r.status().message()); });
  }

  HoldingPort port_;
  std::optional<CallWindow> window_{std::in_place, port_, WindowLimits{.calls = 3, .bytes = 1000}};
  std::vector<std::string> done_;
};

TEST_F(CallWindowTest, LimitsTheNumberOfCalls) {
  for (const char* address : {"a", "b", "c", "d", "e"}) Ask(address);
  EXPECT_THAT(port_.sent, ElementsAre("a", "b", "c"));
  port_.Fail("b");
  EXPECT_THAT(port_.sent, ElementsAre("a", "b", "c", "d"));
  EXPECT_THAT(done_, ElementsAre("b"));
}

TEST_F(CallWindowTest, LimitsBytesAndKeepsTheOrder) {
  Ask("a", 600);
  Ask("b", 600);
  Ask("c");
  EXPECT_THAT(port_.sent, ElementsAre("a"));
  port_.Fail("a");
  EXPECT_THAT(port_.sent, ElementsAre("a", "b", "c"));
}

TEST_F(CallWindowTest, SendsAnOversizedCallAlone) {
  Ask("a");
  Ask("b", 5000);
  Ask("c");
  port_.Fail("a");
  EXPECT_THAT(port_.sent, ElementsAre("a", "b"));
  port_.Fail("b");
  EXPECT_THAT(port_.sent, ElementsAre("a", "b", "c"));
}

TEST_F(CallWindowTest, CountsRouterResponsesAndPushedTopologies) {
  v1::Topology topology;
  topology.set_collection_name(std::string(600, 'x'));
  window_->PushTopology({"a", {}}, SharedMessage(std::move(topology)), kCallTimeout,
                        [this](const Status& status) { done_.push_back(status.message()); });
  window_->AskRouter({"b", {}}, "", 600, kCallTimeout,
                     [](const Result<v1::RouterInfoResponse>&) {});
  EXPECT_THAT(port_.sent, ElementsAre("a"));
  port_.Fail("a");
  EXPECT_THAT(port_.sent, ElementsAre("a", "b"));
  EXPECT_THAT(done_, ElementsAre("a"));
}

TEST_F(CallWindowTest, DoesNothingOnceDestroyed) {
  for (const char* address : {"a", "b", "c", "d"}) Ask(address);
  window_.reset();
  port_.Fail("a");
  EXPECT_THAT(port_.sent, ElementsAre("a", "b", "c"));
  EXPECT_THAT(done_, ElementsAre());
}

}  // namespace
}  // namespace etalon::controller
