#include "storage/node/isolation.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "env/sim/world.h"
#include "proto/wire.h"

namespace etalon::storage {
namespace {

class IsolationTest : public ::testing::Test, public Transport {
 protected:
  SendResult Send(const NodeName& /*to*/, Lane /*lane*/, std::string bytes) override {
    EXPECT_TRUE(sent_.emplace_back().ParseFromString(bytes));
    return SendResult::kQueued;
  }
  void SetAddress(const NodeName& /*node*/, std::string_view /*address*/) override {}

  bool Admit(const v1::NodeMessage& message) {
    return isolation_->Admit("peer", Serialize(message), identity_);
  }
  Status Isolate(bool undo, std::uint64_t member = 3) {
    v1::NodeMessage message;
    message.set_collection(1);
    v1::IsolateRequest& request =
        *message.mutable_admin_call()->mutable_request()->mutable_isolate();
    request.set_shard(2);
    request.set_member(member);
    request.set_undo(undo);
    sent_.clear();
    EXPECT_FALSE(Admit(message));
    EXPECT_TRUE(world_.RunUntil([this] { return !sent_.empty(); }, std::chrono::seconds(10)));
    return FromProto(sent_.at(0).admin_reply().response().status());
  }
  void CutPower() {
    isolation_.reset();
    world_.Crash("n");
    isolation_ = std::make_unique<Isolation>(*this, world_.Restart("n").disk);
    ASSERT_TRUE(isolation_->Load().ok());
  }
  // Whether a write can arrive, and whether its acknowledgement can leave.
  bool ServesCalls() {
    v1::NodeMessage call;
    v1::NodeMessage reply;
    call.set_call_frame("call");
    reply.set_reply_frame("reply");
    sent_.clear();
    (void)isolation_->Send("peer", Lane::kControl, Serialize(reply));
    EXPECT_EQ(Admit(call), !sent_.empty());
    return !sent_.empty();
  }

  const Identity identity_{CollectionId(1), ShardUid(2), "t-shard-0-0", MemberId(3)};
  sim::SimWorld world_{1};
  std::unique_ptr<Isolation> isolation_ =
      std::make_unique<Isolation>(*this, world_.AddNode("n").disk);
  std::vector<v1::NodeMessage> sent_;
};

TEST_F(IsolationTest, LastsThroughAPowerLossUntilItIsUndone) {
  EXPECT_EQ(Isolate(false, /*member=*/4).code(), Code::kInvalidArgument);
  EXPECT_TRUE(ServesCalls());
  ASSERT_TRUE(Isolate(false).ok());
  EXPECT_FALSE(ServesCalls());
  CutPower();
  EXPECT_FALSE(ServesCalls());
  ASSERT_TRUE(Isolate(true).ok());
  EXPECT_TRUE(ServesCalls());
  CutPower();
  EXPECT_TRUE(ServesCalls());
}

TEST_F(IsolationTest, LeavesOnlyInfoAndSalvage) {
  ASSERT_TRUE(Isolate(false).ok());
  v1::NodeMessage message;
  message.set_collection(1);
  v1::AdminRequest& request = *message.mutable_admin_call()->mutable_request();
  request.mutable_info();
  EXPECT_TRUE(Admit(message));
  request.mutable_salvage();
  EXPECT_TRUE(Admit(message));
  request.mutable_recover();
  EXPECT_FALSE(Admit(message));
  EXPECT_EQ(FromProto(sent_.back().admin_reply().response().status()).code(), Code::kUnavailable);

  sent_.clear();
  message.mutable_admin_reply()->mutable_response()->mutable_restore();
  (void)isolation_->Send("peer", Lane::kControl, Serialize(message));
  message.mutable_admin_reply()->mutable_response()->mutable_info()->set_leader(true);
  (void)isolation_->Send("peer", Lane::kControl, Serialize(message));
  ASSERT_EQ(sent_.size(), 1U);
  EXPECT_TRUE(sent_[0].admin_reply().response().info().integrity().isolated());
  EXPECT_FALSE(sent_[0].admin_reply().response().info().leader());
}

}  // namespace
}  // namespace etalon::storage
