#include "engine/transfer/table_outbox.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <vector>

namespace etalon::transfer {
namespace {

class TableOutboxTest : public ::testing::Test {
 protected:
  static constexpr ShardUid kTarget{1};
  static constexpr std::uint64_t kMebibyte = 1U << 20U;

  TableOutbox::Grant Ask(bool busy) { return outbox_.Ask(kTarget, busy, 0, now_); }
  std::shared_ptr<OutgoingTable> Build() {
    auto table = std::make_shared<OutgoingTable>();
    table->file.set_id(++id_);
    table->file.set_bytes(Ask(false).table_bytes);
    outbox_.Add(table, kTarget, now_);
    return table;
  }
  std::uint64_t SendAt(std::uint64_t rate) {
    const auto table = Build();
    now_ += std::chrono::microseconds(table->file.bytes() * 1'000'000 / rate);
    outbox_.OnAcknowledged(*table, now_);
    return table->file.bytes();
  }

  TableOutbox outbox_{TableOptions()};
  SteadyTime now_;
  std::uint64_t id_ = 0;
};

TEST_F(TableOutboxTest, HoldsThreeTablesOrTwoThatYield) {
  EXPECT_TRUE(Ask(true).yields);
  std::vector tables = {Build()};
  EXPECT_FALSE(Ask(true).wait);
  tables.push_back(Build());
  EXPECT_TRUE(Ask(true).wait);
  while (!Ask(false).wait) tables.push_back(Build());
  EXPECT_EQ(tables.size(), 3U);
  EXPECT_EQ(outbox_.Find(id_), tables.back());
  tables.pop_back();
  EXPECT_EQ(outbox_.Find(id_), nullptr);
  EXPECT_FALSE(Ask(false).wait);
}

TEST_F(TableOutboxTest, AnAbsentTargetHoldsUpNoOther) {
  const std::vector tables = {Build(), Build(), Build()};
  now_ += std::chrono::seconds(3);
  EXPECT_TRUE(Ask(false).wait);
  const TableOutbox::Grant other = outbox_.Ask(ShardUid(2), false, 0, now_);
  EXPECT_FALSE(other.wait);
  EXPECT_EQ(other.table_bytes, 0U);
}

TEST_F(TableOutboxTest, TheSizeFollowsTheSpeedAndTheRateLimit) {
  for (int i = 0; i < 10; ++i) SendAt(3 * kMebibyte);
  EXPECT_EQ(Ask(false).table_bytes, 4 * kMebibyte);
  for (int i = 0; i < 10; ++i) SendAt(100 * kMebibyte);
  EXPECT_EQ(Ask(false).table_bytes, 16 * kMebibyte);
  EXPECT_EQ(Ask(true).table_bytes, 8 * kMebibyte);
  EXPECT_EQ(outbox_.Ask(kTarget, false, 8 * kMebibyte, now_).table_bytes, 2 * kMebibyte);
  EXPECT_EQ(outbox_.Ask(kTarget, false, 3 * kMebibyte, now_).table_bytes, 0U);
}

TEST_F(TableOutboxTest, YieldsOnlyAsFarAsTheMinimumRateAllows) {
  std::uint64_t bytes = 0;
  while (now_ < SteadyTime() + std::chrono::seconds(1000))
    bytes += SendAt((Ask(true).yields ? 3 : 50) * kMebibyte);
  EXPECT_NEAR(static_cast<double>(bytes) / 1000 / TableOutbox::kMinRates.back(), 1, 0.1);
}

TEST_F(TableOutboxTest, OneReplicaHasAHigherMinimumRate) {
  outbox_.SetReplicas(1);
  std::uint64_t bytes = 0;
  while (now_ < SteadyTime() + std::chrono::seconds(1000))
    bytes += SendAt((Ask(true).yields ? 3 : 50) * kMebibyte);
  EXPECT_NEAR(static_cast<double>(bytes) / 1000 / (21 * kMebibyte), 1, 0.1);
}

TEST_F(TableOutboxTest, ItKeepsYieldingIfTablesWithoutPausesReachTheMinimumRate) {
  std::uint64_t bytes = 0;
  while (now_ < SteadyTime() + std::chrono::seconds(1000)) {
    ASSERT_TRUE(Ask(true).yields);
    bytes += SendAt((Ask(true).pauses ? 2 : 5) * kMebibyte);
  }
  EXPECT_NEAR(static_cast<double>(bytes) / 1000 / TableOutbox::kMinRates.back(), 1, 0.1);
}

TEST_F(TableOutboxTest, TheTimeBetweenTablesCountsAgainstTheMinimumRate) {
  std::uint64_t bytes = 0;
  for (; now_ < SteadyTime() + std::chrono::seconds(1000); now_ += std::chrono::seconds(1))
    bytes += SendAt((Ask(true).yields ? 5 : 50) * kMebibyte);
  EXPECT_NEAR(static_cast<double>(bytes) / 1000 / TableOutbox::kMinRates.back(), 1, 0.1);
}

TEST_F(TableOutboxTest, ASmallLagAddsATableAndKeepsThePauses) {
  SendAt(kMebibyte);
  SendAt(kMebibyte);
  std::vector<std::shared_ptr<OutgoingTable>> tables;
  while (!Ask(true).wait) tables.push_back(Build());
  EXPECT_EQ(tables.size(), 3U);
  EXPECT_TRUE(Ask(true).pauses);
}

TEST_F(TableOutboxTest, ALeadCoversABriefOverloadButNotALastingOne) {
  for (int i = 0; i < 1000; ++i) SendAt(8 * kMebibyte);
  const SteadyTime overloaded = now_;
  while (Ask(true).pauses) SendAt(2 * kMebibyte);
  EXPECT_GT(now_ - overloaded, std::chrono::seconds(30));
  EXPECT_LT(now_ - overloaded, std::chrono::seconds(45));
}

TEST_F(TableOutboxTest, ALaterMoveDoesNotInheritALag) {
  while (Ask(true).yields) SendAt(kMebibyte);
  now_ += std::chrono::minutes(1);
  EXPECT_TRUE(Ask(true).pauses);
}

TEST_F(TableOutboxTest, NeitherARateLimitNorTheTimeBetweenMovesIsALag) {
  for (int i = 1; i <= 200; ++i) {
    const auto table = Build();
    const TableOutbox::Grant grant = outbox_.Ask(kTarget, true, 4 * kMebibyte, now_);
    ASSERT_TRUE(grant.pauses);
    table->file.set_bytes(grant.table_bytes);
    outbox_.OnAcknowledged(*table, now_);
    now_ += std::chrono::milliseconds(i % 100 == 0 ? 60'000 : 250);
  }
}

}  // namespace
}  // namespace etalon::transfer
