#include "router/node/slow_call_log.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "router/testing/cluster.h"
#include "router/testing/maps.h"

namespace etalon::router {
namespace {

using std::chrono::milliseconds;

class SlowLines final : public Logger {
 public:
  using Line = std::map<std::string, std::string>;

  void Log(LogLevel /*level*/, std::string_view event,
           std::initializer_list<LogField> fields) override {
    if (!event.starts_with("slow_")) return;
    Line& line = lines.emplace_back(Line{{"event", std::string(event)}});
    for (const LogField& field : fields) line.emplace(field.name, field.value);
  }

  std::vector<Line> lines;
};

class NamedClients final : public Clients {
 public:
  std::string User(const NodeName& /*client*/) override { return user; }

  std::string user = "alice";
};

class SlowCallLogTest : public ::testing::Test {
 protected:
  void Start(Duration threshold = Options().slow_call) {
    testing::ClusterOptions options{.router_log = &log_};
    options.router.clients = clients_;
    options.router.slow_call = threshold;
    c_ = std::make_unique<testing::Cluster>(options);
    c_->Start();
  }
  // The leader of shard 0 replies to what it has received only after `delay`.
  void ReplyAfter(Duration delay) {
    c_->leader(0).hold_replies = true;
    c_->world.RunFor(delay);
    c_->leader(0).hold_replies = false;
    c_->leader(0).Release();
    c_->world.RunFor(milliseconds(20));
  }
  int Number(const std::string& field) const { return std::stoi(log_.lines.back().at(field)); }

  SlowLines log_;
  const std::shared_ptr<NamedClients> clients_ = std::make_shared<NamedClients>();
  std::unique_ptr<testing::Cluster> c_;
};

TEST_F(SlowCallLogTest, ALineNamesTheCallAndSplitsItsTime) {
  Start();
  v1::TxnArgs args;
  args.add_conditions()->set_space("accounts");
  v1::Mutation& mutation = *args.add_mutations();
  mutation.set_space("orders\n");
  mutation.set_key("secret key");
  mutation.set_put("secret value");
  v1::ClientCall call = c_->Make("txn", 2);
  call.set_args(args.SerializeAsString());
  c_->leader(0).refuse = [](const v1::Call&) {
    return Status(Code::kFailedPrecondition, Reason::kConditionFailed, "secret key differs");
  };
  c_->leader(0).timing.emplace().set_commit_micros(400'000);
  c_->leader(0).timing->set_move_micros(100'000);
  c_->SendCall(call);
  ReplyAfter(milliseconds(700));

  ASSERT_EQ(log_.lines.size(), 1);
  const SlowLines::Line expected = {{"event", "slow_call"},   {"operation", "txn"},
                                    {"function", ""},         {"space", "accounts,orders\\x0a"},
                                    {"bucket", "2"},          {"shard", "s0"},
                                    {"storage", "s0-2"},      {"user", "alice"},
                                    {"attempts", "1"},        {"code", "FAILED_PRECONDITION"},
                                    {"commit_millis", "400"}, {"move_millis", "100"},
                                    {"router_millis", "0"},   {"omitted", "0"}};
  for (const auto& [name, value] : expected) EXPECT_EQ(log_.lines[0][name], value) << name;
  EXPECT_NEAR(Number("millis"), 700, 20);
  EXPECT_NEAR(Number("transit_millis"), 200, 20);
  for (const auto& [name, value] : log_.lines[0]) {
    EXPECT_EQ(value.find("secret"), std::string::npos) << name;
  }
}

TEST_F(SlowCallLogTest, ACallThatTimesOutKeepsItsUserAndShowsWhyItWaited) {
  Start();
  c_->leader(0).refuse = [](const v1::Call&) { return ResourceExhausted("busy"); };
  const std::uint64_t id = c_->SendCall(c_->Make("shop.checkout", 0, v1::MODE_RW, 2000));
  c_->world.RunFor(milliseconds(100));
  clients_->user.clear();  // The client has gone.
  c_->Await(id);

  ASSERT_EQ(log_.lines.size(), 1);
  EXPECT_EQ(log_.lines[0]["operation"], "stored");
  EXPECT_EQ(log_.lines[0]["function"], "shop.checkout");
  EXPECT_EQ(log_.lines[0]["user"], "alice");
  EXPECT_EQ(log_.lines[0]["code"], "DEADLINE_EXCEEDED");
  EXPECT_EQ(log_.lines[0]["last_rejection"], "OVERLOADED");
  EXPECT_GT(Number("attempts"), 2);
  EXPECT_GT(Number("router_millis"), 1900);
}

TEST_F(SlowCallLogTest, AMapCallNamesItsSlowestShard) {
  Start();
  c_->leader(0).mute_calls = true;
  v1::ClientRequest request = testing::Map();
  request.mutable_map_call()->set_timeout_millis(700);
  c_->Ask(request);

  ASSERT_EQ(log_.lines.size(), 1);
  EXPECT_EQ(log_.lines[0]["event"], "slow_map_call");
  EXPECT_EQ(log_.lines[0]["user"], "alice");
  EXPECT_EQ(log_.lines[0]["buckets"], "8");
  EXPECT_EQ(log_.lines[0]["slowest_shard"], "s0");
  EXPECT_NEAR(Number("slowest_run_millis"), 700, 20);
}

TEST_F(SlowCallLogTest, LinesAreLimitedAndTheOmittedOnesCounted) {
  Start();
  for (int i = 0; i < 25; ++i) c_->SendCall(c_->Make("put", 0));
  ReplyAfter(milliseconds(700));
  EXPECT_EQ(log_.lines.size(), 10);

  c_->world.RunFor(SlowCallLog::kWindow);
  c_->SendCall(c_->Make("put", 0));
  ReplyAfter(milliseconds(700));
  ASSERT_EQ(log_.lines.size(), 11);
  EXPECT_EQ(Number("omitted"), 15);
}

TEST_F(SlowCallLogTest, NothingIsLoggedBelowTheThresholdOrWithoutOne) {
  for (const Duration threshold : {milliseconds(800), milliseconds(0)}) {
    Start(threshold);
    const std::uint64_t id = c_->SendCall(c_->Make("put", 0));
    ReplyAfter(milliseconds(700));
    EXPECT_TRUE(c_->Answered(id));
    EXPECT_TRUE(log_.lines.empty());
  }
}

}  // namespace
}  // namespace etalon::router
