#include "storage/node/reads/prefetcher.h"

#include <string>
#include <vector>

#include "engine/bucket/testing/keyed.h"
#include "storage/node/testing/call_world.h"

namespace etalon::storage {
namespace {

class PrefetcherTest : public ::testing::Test {
 protected:
  PrefetcherTest() {
    EXPECT_TRUE(world_.shard.Do(Keyed("put", "stored")).status.ok());
    world_.MakeCold();
  }
  static v1::Call Keyed(const std::string& function, const std::string& key) {
    v1::Call call = testing::buckets::By("carol", testing::buckets::PutCall(0, key, "v"));
    call.set_function(function);
    return call;
  }
  bool Ready(const std::vector<v1::Call>& calls) {
    const std::vector<std::string> bytes = {world_.shard.Entry(calls).SerializeAsString()};
    return world_.calls.ReadyToApply(world_.shard.Entries(bytes), [this] { ++resumed_; });
  }

  testing::CallWorld world_{testing::buckets::KeyedForm()};
  int resumed_ = 0;
};

TEST_F(PrefetcherTest, BlindWritesNeedNothing) {
  const std::uint64_t other_bucket = testing::buckets::HashOf("carol") + 1;
  EXPECT_TRUE(Ready({Keyed("put", "a"), Keyed("delete", "stored"),
                     testing::buckets::PutCall(other_bucket, "keyless", "v")}));
  EXPECT_EQ(world_.pending_tasks(), 0U);
}

TEST_F(PrefetcherTest, ConditionsAreLoadedOnce) {
  const std::vector<v1::Call> calls = {Keyed("insert", "a"), Keyed("update", "stored")};
  EXPECT_FALSE(Ready(calls));
  EXPECT_FALSE(Ready(calls));
  world_.Settle();
  EXPECT_EQ(resumed_, 1);
  EXPECT_EQ(world_.view.cache->pool_reads(), 2U);
  world_.view.cache->Clear();
  EXPECT_TRUE(Ready(calls)) << "eviction must not delay the same entries again";
}

TEST_F(PrefetcherTest, ARecordThatTurnsColdDuringTheWaitIsLoadedToo) {
  const v1::Call get = testing::buckets::By("carol", testing::GetCall(0, "stored"));
  EXPECT_TRUE(world_.Do(get).status.ok());
  EXPECT_FALSE(Ready({Keyed("insert", "a"), Keyed("update", "stored")}));
  world_.view.cache->Clear();
  world_.Settle();
  EXPECT_EQ(resumed_, 1);
  EXPECT_TRUE(world_.Answered(world_.Send(get))) << "it is cached";
}

TEST_F(PrefetcherTest, CachedConditionsNeedNothing) {
  EXPECT_TRUE(world_.Do(testing::buckets::By("carol", testing::GetCall(0, "stored"))).status.ok());
  EXPECT_TRUE(Ready({Keyed("update", "stored")}));
}

TEST_F(PrefetcherTest, AKeylessWriteSearchesForItsShardingKey) {
  EXPECT_FALSE(Ready({testing::buckets::PutCall(testing::buckets::HashOf("carol"), "k", "v")}));
  world_.Settle();
  EXPECT_EQ(resumed_, 1);
}

TEST_F(PrefetcherTest, ALargeTransactionUsesEveryJob) {
  v1::TxnArgs args;
  for (int i = 0; i < 200; ++i) {
    v1::Condition& condition = *args.add_conditions();
    condition.set_space("orders");
    condition.set_key(std::to_string(i));
  }
  EXPECT_FALSE(Ready({testing::buckets::By("carol", testing::buckets::TxnCall(0, args))}));
  EXPECT_EQ(world_.pending_tasks(), 2 * Prefetcher::kMaxJobs);
  world_.Settle();
  EXPECT_EQ(world_.view.cache->pool_reads(), 200U);
  EXPECT_EQ(world_.view.cache->loop_reads(), 0U);
}

TEST_F(PrefetcherTest, ApplyDoesNotWaitForAHangingDiskForever) {
  EXPECT_FALSE(Ready({Keyed("insert", "a")}));
  world_.now += Prefetcher::kMaxWait;
  world_.calls.OnTick();
  EXPECT_EQ(resumed_, 1);
  world_.Settle();
  EXPECT_EQ(resumed_, 1);
}

}  // namespace
}  // namespace etalon::storage
