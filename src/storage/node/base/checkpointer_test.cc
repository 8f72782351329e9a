#include "storage/node/base/checkpointer.h"

#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "storage/node/testing/log_events.h"

namespace etalon::storage::testing {
namespace {

// A store without data, whose checkpoints finish when the test says so.
class ManualCheckpoints final : public store::Store {
 public:
  Status Write(store::Batch&&) override { return OkStatus(); }
  Result<std::optional<std::string>> Get(std::string_view) const override {
    return std::optional<std::string>();
  }
  std::unique_ptr<store::Snapshot> NewSnapshot() const override { return nullptr; }
  void Checkpoint(Done done) override { pending.push_back(std::move(done)); }
  std::uint64_t ApproximateBytes(std::string_view, std::string_view) const override { return 0; }
  Status Health() const override { return health; }

  void Finish(const Status& status = OkStatus()) {
    ASSERT_FALSE(pending.empty());
    pending.front()(status);
    pending.pop_front();
  }

  std::deque<Done> pending;
  Status health;
};

class CheckpointerTest : public ::testing::Test, public Clock {
 protected:
  CheckpointerTest() { checkpointer_.SetStore(store_, LogIndex(5)); }
  SteadyTime Now() const override { return now_; }
  // The number of checkpoints in progress after polling at this applied index.
  std::size_t Poll(std::uint64_t applied) {
    checkpointer_.BeginIfDue(LogIndex(applied));
    return store_.pending.size();
  }

  SteadyTime now_;
  LogEvents log_;
  Status fatal_;
  ManualCheckpoints store_;
  Checkpointer checkpointer_{
      *this, log_, {1000, std::chrono::seconds(60)}, [this](const Status& status) {
        fatal_ = status;
      }};
};

TEST_F(CheckpointerTest, MembersHaveDifferentIntervalsWithinTheLimit) {
  using std::chrono::seconds;
  std::set<std::int64_t> intervals;
  for (std::uint64_t member = 1; member <= 500; ++member)
    intervals.insert(Checkpointer::StaggeredInterval(seconds(60), MemberId(member)) / seconds(1));
  EXPECT_EQ(intervals.size(), 20U);
  EXPECT_EQ(*intervals.begin(), 40);
  EXPECT_EQ(*intervals.rbegin(), 59);
}

TEST_F(CheckpointerTest, BeginsOneAtATimeAtTheByteLimitAndCoversTheIndexAtItsStart) {
  checkpointer_.OnApplied(999);
  EXPECT_EQ(Poll(6), 0u);
  checkpointer_.OnApplied(1);
  EXPECT_EQ(Poll(7), 1u);
  checkpointer_.OnApplied(5000);
  EXPECT_EQ(Poll(8), 1u);
  EXPECT_EQ(checkpointer_.index(), LogIndex(5));
  store_.Finish();
  EXPECT_EQ(checkpointer_.index(), LogIndex(7));
  EXPECT_EQ(Poll(8), 1u);
}

TEST_F(CheckpointerTest, BeginsAfterTheIntervalOnlyIfSomethingWasApplied) {
  now_ += std::chrono::seconds(59);
  EXPECT_EQ(Poll(6), 0u);
  now_ += std::chrono::seconds(1);
  EXPECT_EQ(Poll(5), 0u);
  EXPECT_EQ(Poll(6), 1u);
}

TEST_F(CheckpointerTest, RetriesOnAnUnhealthyStoreAndLogsEachErrorOnce) {
  store_.health = ResourceExhausted("full", Reason::kDiskFull);
  for (const Status& outcome : {store_.health, store_.health, OkStatus()}) {
    EXPECT_EQ(Poll(6), 0u);
    EXPECT_EQ(checkpointer_.index(), LogIndex(5));
    now_ += Checkpointer::kHealEvery;
    EXPECT_EQ(Poll(6), 1u);
    store_.Finish(outcome);
  }
  EXPECT_EQ(checkpointer_.index(), LogIndex(6));
  EXPECT_EQ(log_.Take(), (LogEvents::Names{"checkpoint_failed", "checkpoint_succeeds_again"}));
  EXPECT_TRUE(fatal_.ok());
}

TEST_F(CheckpointerTest, AFailedSyncIsFatalButDamageOnlyReachesTheCaller) {
  Status result;
  checkpointer_.Begin(LogIndex(6), [&](Status status) { result = std::move(status); });
  store_.Finish(DataLoss("bad block"));
  EXPECT_EQ(result.reason(), Reason::kCorrupt);
  EXPECT_TRUE(fatal_.ok());
  checkpointer_.Begin(LogIndex(6), [&](Status status) { result = std::move(status); });
  store_.Finish(DataLoss("failed sync", Reason::kNone));
  EXPECT_EQ(result.message(), "failed sync");
  EXPECT_EQ(fatal_.code(), Code::kDataLoss);
}

TEST_F(CheckpointerTest, ACheckpointOfAReplacedStoreNeitherBlocksNorCounts) {
  checkpointer_.Begin(LogIndex(99), nullptr);
  ManualCheckpoints restored;
  checkpointer_.SetStore(restored, LogIndex(20));
  checkpointer_.OnApplied(1000);
  checkpointer_.BeginIfDue(LogIndex(21));
  store_.Finish();
  EXPECT_EQ(checkpointer_.index(), LogIndex(20));
  restored.Finish();
  EXPECT_EQ(checkpointer_.index(), LogIndex(21));
}

}  // namespace
}  // namespace etalon::storage::testing
