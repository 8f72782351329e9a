#include "storage/node/journal/journal_trimmer.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "engine/bucket/testing/keyed.h"

namespace etalon::storage {
namespace {

// A shard that journals puts of about 1 KB, with a leader that trims.
class JournalTrimTest : public ::testing::Test {
 protected:
  static v1::FormRequest Form(ShardUid uid) {
    v1::FormRequest form = bucket::testing::KeyedForm(kMaxFormat, uid);
    v1::ChangeFeed& feed = *form.mutable_topology()->mutable_changes();
    feed.set_retention_seconds(160);
    feed.set_retired_seconds(60);
    feed.add_consumers("index");
    return form;
  }

  void Run(int steps, bool writes) {
    for (int i = 0; i < steps; ++i) {
      shard_.now += 1000;
      if (writes) shard_.Do(bucket::testing::PutCall(1, "k", std::string(1000, 'v')));
      const auto trim = PlanTrim(journal().state(), journal().end(), limits_, LogTime(shard_.now));
      if (!trim) continue;
      v1::Control control;
      *control.mutable_trim_journal() = *trim;
      ASSERT_TRUE(shard_.Do(control).ok());
      ASSERT_LE(journal().state().points_size(), 34);
    }
  }
  const bucket::ChangeJournal& journal() const { return shard_.sm->journal(); }
  v1::JournalInfo Info() const { return DescribeJournal(*shard_.sm, LogTime(shard_.now)); }

  bucket::testing::Shard shard_{Form(bucket::testing::kA)};
  JournalLimits limits_{.retention_millis = 160'000, .max_bytes = 1'000'000};
};

TEST_F(JournalTrimTest, KeepsTheRetentionAndAtMostOneStepMore) {
  Run(200, true);
  for (int i = 0; i < 40; ++i) {
    Run(1, true);
    EXPECT_GE(Info().span_millis(), 160'000U);
    EXPECT_LE(Info().span_millis(), 170'000U);
  }
  EXPECT_FALSE(Info().truncated());
}

TEST_F(JournalTrimTest, AnIdleJournalEmptiesAndThenLogsNothing) {
  Run(5, true);
  const std::uint64_t end = journal().end().index();
  Run(159, false);
  EXPECT_GT(Info().bytes(), 0U);
  Run(1, false);
  EXPECT_EQ(Info().bytes(), 0U);
  EXPECT_EQ(journal().start().index(), end) << "a reader at the end never expires";
  const LogIndex applied = shard_.sm->applied_index();
  Run(200, false);
  EXPECT_EQ(shard_.sm->applied_index(), applied);
}

TEST_F(JournalTrimTest, TheSizeLimitOverridesTheRetentionAndSaysSo) {
  limits_.max_bytes = 50'000;
  Run(100, true);
  EXPECT_LE(Info().bytes(), 50'000U);
  EXPECT_GE(Info().bytes(), 45'000U);
  EXPECT_TRUE(Info().truncated());
  Run(160, false);
  EXPECT_FALSE(Info().truncated());
}

TEST_F(JournalTrimTest, AFullDiskDeletesOneStepAtATime) {
  Run(50, true);
  const std::uint64_t bytes = Info().bytes();
  limits_.disk_full = true;
  Run(1, false);
  EXPECT_LT(Info().bytes(), bytes);
  EXPECT_GT(Info().bytes(), bytes / 2);
  Run(10, false);
  EXPECT_EQ(Info().bytes(), 0U);
}

TEST_F(JournalTrimTest, ARetiredShardWaitsForConsumersButNotBeyondTheRetention) {
  bucket::testing::Shard empty(Form(bucket::testing::kB));
  v1::Control control;
  control.mutable_retire();
  ASSERT_TRUE(empty.Do(control).ok());
  const auto after = [&](std::uint64_t millis) {
    return DescribeJournal(*empty.sm, LogTime(empty.now + millis));
  };
  EXPECT_EQ(after(1000).keep_millis(), 59'000U);
  EXPECT_EQ(after(100'000).keep_millis(), 0U);
  EXPECT_EQ(after(100'000).awaited_size(), 1);
  EXPECT_EQ(after(160'000).awaited_size(), 0);
  control.mutable_confirm_journal()->set_name("index");
  control.mutable_confirm_journal()->set_parts(1);
  control.mutable_confirm_journal()->set_index(empty.sm->applied_index().value());
  ASSERT_TRUE(empty.Do(control).ok());
  EXPECT_EQ(after(1000).awaited_size(), 0);
  EXPECT_EQ(after(1000).consumers(0).lag_millis(), 0U);
}

}  // namespace
}  // namespace etalon::storage
