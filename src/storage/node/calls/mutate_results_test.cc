#include "storage/node/calls/mutate_results.h"

#include <gmock/gmock.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "storage/node/calls/map_runs.h"
#include "storage/node/testing/expiry_world.h"

namespace etalon::storage {
namespace {

// Large results that request IDs keep may take about 60 KB.
class MutateResultsTest : public ::testing::Test {
 protected:
  void TearDown() override { EXPECT_TRUE(w_.calls.idle()); }

  // Stores a value of this size, and returns a call that deletes and returns it.
  v1::Call Take(const std::string& key, std::size_t bytes, std::uint64_t sequence = 0) {
    EXPECT_TRUE(
        w_.shard.Do(testing::buckets::PutCall(value_, key, std::string(bytes, 'v'))).status.ok());
    v1::Change change;
    change.set_space("orders");
    change.set_key(key);
    change.set_delete_(true);
    change.set_previous(v1::PREVIOUS_VALUE);
    const v1::Call call = testing::MutateOne(value_, change);
    return sequence == 0 ? call : testing::buckets::WithId(call, 7, sequence);
  }
  // Expects a previous value of this size, and returns the number of entries that it took.
  std::uint64_t EntriesFor(const v1::Call& call, std::size_t bytes) {
    const LogIndex before = w_.State().applied_index();
    v1::MutateResult expected;
    expected.add_previous()->set_found(true);
    expected.mutable_previous(0)->set_value(std::string(bytes, 'v'));
    EXPECT_EQ(w_.Ask(call), expected.SerializeAsString());
    return w_.State().applied_index().value() - before.value();
  }

  const std::uint64_t value_ = testing::buckets::HashOf(testing::buckets::kPlumless);
  testing::FunctionWorld w_{testing::buckets::KeyedForm(), /*max_request_ids=*/1000};
};

TEST_F(MutateResultsTest, OnlyAnUnexpectedlyLargeResultTakesASecondEntry) {
  EXPECT_EQ(EntriesFor(Take("a", 1000, 1), 1000), 1U);
  v1::Call large = Take("a", 40'000, 2);
  large.set_max_result_bytes(1'000'000);
  EXPECT_EQ(EntriesFor(large, 40'000), 2U) << "the caller's limit does not count";
  EXPECT_EQ(EntriesFor(large, 40'000), 0U) << "a repeat gets the first result";
}

TEST_F(MutateResultsTest, AResultBeyondTheBudgetChangesNothingAndSmallOnesGoOn) {
  EntriesFor(Take("a", 40'000, 1), 40'000);
  EXPECT_EQ(w_.Ask(Take("b", 40'000, 2)), "OVERLOADED");
  EXPECT_TRUE(w_.shard.Get(value_, "b"));
  EXPECT_EQ(EntriesFor(Take("c", 100, 3), 100), 1U);
}

TEST_F(MutateResultsTest, LargeRepliesAreBounded) {
  constexpr std::size_t kBytes = 1'000'000;
  std::vector<std::uint64_t> ids(20);
  for (std::size_t i = 0; i < ids.size(); ++i) ids[i] = w_.Send(Take(std::to_string(i), kBytes));
  w_.RunAll();
  std::size_t replied = 0;
  for (const std::uint64_t id : ids) replied += w_.answers.at(id).result.size();
  EXPECT_LE(replied, MutateResults::kMaxReplyBytes);
  EXPECT_EQ(w_.StatusOf(ids.back()).reason(), Reason::kOverloaded);
  EXPECT_EQ(EntriesFor(Take("a", kBytes), kBytes), 2U);
  w_.replies_fit = false;
  EXPECT_EQ(w_.Ask(Take("a", 1000)), "OVERLOADED");
  EXPECT_EQ(EntriesFor(Take("a", 100), 100), 1U);
}

TEST_F(MutateResultsTest, CallsThatAreNeverProposedReleaseTheirReservations) {
  const std::uint64_t spare = w_.calls.budget().ResultLimitBytes() / 2 - 100;
  w_.Send(Take("queued", 1, 1));
  w_.Send(testing::Stored("add"));
  w_.Send(Take("behind the function", 1, 2));
  EXPECT_FALSE(w_.calls.budget().HasSpare(spare));
  w_.calls.OnLeadershipLost();
  EXPECT_TRUE(w_.calls.budget().HasSpare(spare));
}

TEST_F(MutateResultsTest, AFullDiskAdmitsOnlyDeletes) {
  w_.writes = ResourceExhausted("full", Reason::kDiskFull);
  w_.deletes = OkStatus();
  EXPECT_EQ(EntriesFor(Take("a", 1), 1), 1U);
  v1::Change change;
  change.set_delete_all(true);
  EXPECT_EQ(w_.Ask(testing::MutateOne(1, change)), "");
  change.set_space("orders");
  change.mutable_delete_range();
  v1::Call call = testing::MutateOne(1, change);
  EXPECT_EQ(w_.Ask(call), "");
  change.set_put("v");
  call.mutable_args()->append(testing::MutateOne(1, change).args());
  EXPECT_EQ(w_.Ask(call), "DISK_FULL");
}

TEST_F(MutateResultsTest, MapRunsRejectTheFunctionsOfOneShardingKey) {
  for (const char* name : {"mutate", "page"}) {
    v1::MapRun run;
    run.set_function(name);
    run.set_write(true);
    std::string error;
    RunMap(w_.calls, run, 0, testing::buckets::kBuckets,
           [&](const v1::MapRunReply& reply) { error = reply.status().message(); });
    EXPECT_THAT(error, ::testing::HasSubstr("one sharding key"));
  }
}

}  // namespace
}  // namespace etalon::storage
