#include "router_health.h"

#include <gtest/gtest.h>

#include <chrono>

namespace etalon::client::internal {
namespace {

class Health : public ::testing::Test {
 protected:
  using State = RouterHealth::State;

  // Lets a call wait that long for a response, and returns the state just before it.
  State RespondAfter(int millis, bool others_respond = true) {
    for (int passed = 0; passed < millis; passed += 10) {
      health_.Expect(now_);
      now_ += std::chrono::milliseconds(10);
      health_.Advance(others_respond ? now_ : health_.last_response(), now_);
    }
    const State state = health_.state();
    health_.OnResponse(now_);
    EXPECT_EQ(health_.state(), State::kResponsive);
    return state;
  }

  RouterHealth health_;
  TimePoint now_;
};

TEST_F(Health, ARouterIsBlamedOnlyWhileAnotherResponds) {
  EXPECT_EQ(RespondAfter(5000, /*others_respond=*/false), State::kResponsive);
  EXPECT_EQ(RespondAfter(200), State::kResponsive);
  EXPECT_EQ(RespondAfter(300), State::kSuspect);
  EXPECT_EQ(RespondAfter(450), State::kFrozen);
}

TEST_F(Health, OneLongPauseAddsLittlePatience) {
  RespondAfter(7000);
  EXPECT_EQ(RespondAfter(650), State::kFrozen);
}

TEST_F(Health, PatienceGrowsOnASlowLinkAndShrinksLater) {
  RespondAfter(8000);
  RespondAfter(8000);
  for (int i = 0; i < 10; ++i) EXPECT_EQ(RespondAfter(8000), State::kSuspect);
  now_ += std::chrono::minutes(1);
  EXPECT_EQ(RespondAfter(450), State::kFrozen);
}

}  // namespace
}  // namespace etalon::client::internal
