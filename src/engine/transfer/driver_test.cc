// The driver's own duties. The other tests of this library run it with whole transfers.
#include "engine/transfer/driver.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/bucket/testing/shard.h"
#include "env/sim/world.h"

namespace etalon::transfer {
namespace {

TEST(StepQueue, NestedStepsRunAfterTheCurrentOneInOrder) {
  StepQueue queue;
  std::string order;
  queue.Run([&] {
    queue.Run([&] {
      queue.Run([&] { order += 'd'; });
      order += 'b';
    });
    queue.Run([&] { order += 'c'; });
    order += 'a';
  });
  queue.Run([&] { order += 'e'; });
  EXPECT_EQ(order, "abcde");
}

TEST(WakeTimer, OnlyTheLatestExpiryFiresAndDestructionCancelsIt) {
  sim::SimWorld world(1);
  const Env env = world.AddNode("n", {});
  int fired = 0;
  auto timer = std::make_unique<WakeTimer>(env.core, [&] { ++fired; });
  timer->Set(env.clock.Now() + std::chrono::seconds(1));
  timer->Set(env.clock.Now() + std::chrono::seconds(3));
  world.RunFor(std::chrono::seconds(2));
  EXPECT_EQ(fired, 0);
  world.RunFor(std::chrono::seconds(2));
  EXPECT_EQ(fired, 1);
  timer->Set(env.clock.Now() + std::chrono::seconds(1));
  timer.reset();
  world.RunFor(std::chrono::seconds(2));
  EXPECT_EQ(fired, 1);
}

class TransferDriver : public ::testing::Test, public Driver::Host, public RefCounter {
 protected:
  TransferDriver() {
    driver_->OnRole({true, shard_.sm->applied_term()});
    sent_.clear();  // These are the questions of the comparison.
  }

  static v1::TransferMessage OwnershipQuestion() {
    v1::TransferMessage message;
    message.set_from_shard(bucket::testing::kB.value());
    message.set_from_term(1);
    message.mutable_question()->add_buckets(1);
    return message;
  }

  bool IsLeader() const override { return leader_; }
  bool HasLease() const override { return lease_; }
  void ReadBarrier(Deadline, UniqueFunction<void(Status)> done) override {
    barriers_.push_back(std::move(done));
  }
  void ProposeControl(v1::Control, UniqueFunction<void(Proposed)> done) override {
    proposals_.push_back(std::move(done));
  }
  std::uint64_t SpareBytes() const override { return 0; }
  void OnSend(Send send) override { sent_.push_back(std::move(send)); }
  void OnHoldWrites(const HoldWrites&) override {}
  void OnReleaseWrites(const ReleaseWrites&) override {}
  void OnPauseWrites(const PauseWrites&) override {}
  void OnOrderOpened(const OrderOpened&) override {}
  void OnOrderFinished(const OrderFinished&) override {}
  void OnAlert(const Alert&) override {}
  void CloseRw(std::uint8_t, const std::vector<std::uint32_t>&) override {}
  bool Drained(std::uint8_t, const std::vector<std::uint32_t>&) const override { return true; }
  void OpenRw(std::uint8_t, const std::vector<std::uint32_t>&) override {}

  sim::SimWorld world_{1};
  Env env_ = world_.AddNode("n");
  bucket::testing::Shard shard_;
  bool leader_ = true;
  bool lease_ = true;
  std::vector<UniqueFunction<void(Status)>> barriers_;
  std::vector<UniqueFunction<void(Proposed)>> proposals_;
  std::vector<Send> sent_;
  std::unique_ptr<Driver> driver_ = std::make_unique<Driver>(
      Driver::Context{env_.clock, env_.core, *shard_.sm, shard_.store, env_.disk.readers()}, *this,
      *this, env_.random);
};

TEST_F(TransferDriver, AnswersAQuestionImmediatelyUnderALease) {
  driver_->OnMessage(OwnershipQuestion());
  EXPECT_TRUE(barriers_.empty());
  ASSERT_EQ(sent_.size(), 1u);
  EXPECT_TRUE(sent_[0].message.has_answer());
}

TEST_F(TransferDriver, WithoutALeaseAnswersOnlyAfterASuccessfulBarrier) {
  lease_ = false;
  driver_->OnMessage(OwnershipQuestion());
  driver_->OnMessage(OwnershipQuestion());
  ASSERT_EQ(barriers_.size(), 2u);
  barriers_[0](DeadlineExceeded("no quorum"));
  EXPECT_TRUE(sent_.empty());
  barriers_[1](OkStatus());
  EXPECT_EQ(sent_.size(), 1u);
}

TEST_F(TransferDriver, AnOutcomeCarriesTheTokenAndAFollowerProposesNothing) {
  Token token = 0;
  driver_->Submit({7, {}}, [&](const Proposed& outcome) { token = outcome.token; });
  ASSERT_EQ(proposals_.size(), 1u);
  proposals_[0](Proposed());
  EXPECT_EQ(token, 7u);
  leader_ = false;
  driver_->Submit({8, {}}, [](const Proposed&) {});
  EXPECT_EQ(proposals_.size(), 1u);
}

TEST_F(TransferDriver, CallbacksAfterDestructionDoNothing) {
  lease_ = false;
  bool called = false;
  driver_->OnMessage(OwnershipQuestion());
  driver_->Submit({7, {}}, [&](const Proposed&) { called = true; });
  driver_.reset();
  barriers_.at(0)(OkStatus());
  proposals_.at(0)(Proposed());
  EXPECT_TRUE(sent_.empty());
  EXPECT_FALSE(called);
}

}  // namespace
}  // namespace etalon::transfer
