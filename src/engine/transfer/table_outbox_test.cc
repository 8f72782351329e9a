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

  TableOutbox::Grant Ask(std::uint64_t rate = 0) { return outbox_.Ask(kTarget, rate, 0, now_); }
  std::shared_ptr<OutgoingTable> Build() {
    auto table = std::make_shared<OutgoingTable>();
    table->file.set_id(++id_);
    table->file.set_bytes(Ask().table_bytes);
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

TEST_F(TableOutboxTest, HoldsThreeTablesAndOneMoreIfSlowed) {
  std::vector<std::shared_ptr<OutgoingTable>> tables;
  while (!Ask().wait) tables.push_back(Build());
  EXPECT_EQ(tables.size(), 3U);
  EXPECT_FALSE(Ask(kMebibyte).wait);
  tables.push_back(Build());
  EXPECT_TRUE(Ask(kMebibyte).wait);
  tables.pop_back();
  EXPECT_EQ(outbox_.Find(id_ - 1), tables.back());
  tables.pop_back();
  EXPECT_EQ(outbox_.Find(id_ - 1), nullptr);
  EXPECT_FALSE(Ask().wait);
}

TEST_F(TableOutboxTest, AnAbsentTargetHoldsUpNoOther) {
  const std::vector tables = {Build(), Build(), Build()};
  now_ += std::chrono::seconds(3);
  EXPECT_TRUE(Ask().wait);
  const TableOutbox::Grant other = outbox_.Ask(ShardUid(2), 0, 0, now_);
  EXPECT_FALSE(other.wait);
  EXPECT_EQ(other.table_bytes, 0U);
}

TEST_F(TableOutboxTest, TheSizeFollowsTheSpeedAndTheRateLimit) {
  for (int i = 0; i < 10; ++i) SendAt(3 * kMebibyte);
  EXPECT_EQ(Ask().table_bytes, 4 * kMebibyte);
  for (int i = 0; i < 10; ++i) SendAt(100 * kMebibyte);
  EXPECT_EQ(Ask().table_bytes, 16 * kMebibyte);
  EXPECT_EQ(Ask(3 * kMebibyte).table_bytes, 3 * kMebibyte);
  EXPECT_EQ(Ask(5 * kMebibyte).table_bytes, 5 * kMebibyte);
  EXPECT_EQ(Ask(10 * kMebibyte).table_bytes, 8 * kMebibyte);
  EXPECT_EQ(Ask(20 * kMebibyte).table_bytes, 10 * kMebibyte);
  EXPECT_EQ(outbox_.Ask(kTarget, 0, 8 * kMebibyte, now_).table_bytes, 2 * kMebibyte);
  EXPECT_EQ(outbox_.Ask(kTarget, 0, 3 * kMebibyte, now_).table_bytes, 0U);
}

TEST_F(TableOutboxTest, TheSlowedBuildOfATableDoesNotCountAgainstItsTarget) {
  const auto table = std::make_shared<OutgoingTable>();
  table->rate = kMebibyte;
  table->file.set_bytes(kMebibyte);
  outbox_.Add(table, kTarget, now_);
  outbox_.OnAcknowledged(*table, now_ + std::chrono::milliseconds(1900));
  EXPECT_EQ(Ask().table_bytes, 2 * kMebibyte);
}

}  // namespace
}  // namespace etalon::transfer
