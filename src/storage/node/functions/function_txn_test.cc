#include "storage/node/functions/function_txn.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "storage/node/testing/function_world.h"

namespace etalon::storage::testing {
namespace {

class FunctionTxnTest : public ::testing::Test {
 protected:
  void Put(const std::string& owner, const std::string& key, const std::string& value) {
    ASSERT_TRUE(w_.Do(buckets::By(owner, buckets::PutCall(0, key, value))).status.ok());
  }
  void PutKeyless(const std::string& key, const std::string& value) {
    ASSERT_TRUE(
        w_.Do(buckets::PutCall(buckets::HashOf(buckets::kPlumless), key, value)).status.ok());
  }
  static v1::Call WithoutKey(v1::Call call) {
    call.clear_sharding_key();
    return call;
  }
  std::string ErrorOf(const v1::Call& call) {
    const std::uint64_t id = w_.Send(call);
    w_.RunAll();
    return w_.StatusOf(id).ToString();
  }

  FunctionWorld w_;
};

TEST_F(FunctionTxnTest, AScanShowsOwnWritesAndNoRecordsOfACollidingKey) {
  Put("plumless", "", "0");
  Put("plumless", "b", "1");
  Put("plumless", "d", "2");
  Put("buckeroo", "c", "3");
  const std::string expected = R"("plumless/=0 plumless/a=4 plumless/d=")";
  EXPECT_EQ(w_.Ask(Stored("edit", R"({"a": "4", "b": false, "d": ""})")), expected);
  EXPECT_EQ(w_.Ask(Stored("list")), expected);
  EXPECT_EQ(w_.Ask(Stored("list", R"({"start": "a", "stop": "d"})")), R"("plumless/a=4")");
  EXPECT_EQ(w_.Ask(Stored("list", "", "buckeroo")), R"("buckeroo/c=3")");
}

TEST_F(FunctionTxnTest, KeylessRecordsAreReadAndReplacedAsByPlainCalls) {
  PutKeyless("a", "1");
  PutKeyless("n", "5");
  PutKeyless("z", "2");
  Put("plumless", "b", "3");
  w_.Send(Stored("add"));
  const std::uint64_t twin = w_.Send(Stored("add", "", "buckeroo"));
  const std::string expected = R"("-/a=1 plumless/b=3 plumless/n=6")";
  EXPECT_EQ(w_.Ask(Stored("edit", R"({"z": false})")), expected);
  EXPECT_EQ(w_.OutcomeOf(twin), "1");
  EXPECT_EQ(w_.Ask(Stored("list")), expected);
}

TEST_F(FunctionTxnTest, WithoutAShardingKeyAScanReadsTheBucket) {
  for (const char* key : {"a", "m", "z"}) Put("plumless", key, "1");
  Put("buckeroo", "m", "2");
  Put("other", "m", "3");
  PutKeyless("k", "4");
  EXPECT_EQ(w_.Ask(WithoutKey(Stored("list", R"({"start": "b", "stop": "z"})"))),
            R"("-/k=4 plumless/m=1 buckeroo/m=2")");
  EXPECT_THAT(ErrorOf(WithoutKey(Stored("add"))), ::testing::HasSubstr("no sharding key"));
  EXPECT_EQ(w_.Ask(WithoutKey(Stored("add", R"("buckeroo")"))), "1");
  EXPECT_EQ(buckets::Lookup(w_.shard, "buckeroo", "n"), "1");
}

TEST_F(FunctionTxnTest, MistakesNameTheirCause) {
  using ::testing::HasSubstr;
  EXPECT_THAT(ErrorOf(Stored("add", R"("other")")), HasSubstr("different bucket"));
  EXPECT_THAT(ErrorOf(Stored("add", "5")), HasSubstr("spec.shardBy"));
  EXPECT_THAT(ErrorOf(Stored("sneak")), HasSubstr("read-only"));
  EXPECT_THAT(ErrorOf(Stored("lost")), HasSubstr("no space 'nowhere'"));
  EXPECT_THAT(ErrorOf(Stored("edit", "{\"" + std::string(5000, 'k') + "\": \"\"}")),
              HasSubstr("a key of 5000 bytes"));
  EXPECT_EQ(w_.Ask(Stored("add", "{")), "MALFORMED");
  EXPECT_EQ(w_.Ask(Stored("add", std::string((1 << 20) + 1, ' '))), "TOO_LARGE");
  EXPECT_EQ(w_.Ask(Stored("list")), R"("")");
}

TEST_F(FunctionTxnTest, WritesAndResultsAreBounded) {
  EXPECT_EQ(w_.Ask(Stored("fill", "4")), "FUNCTION_LIMIT");
  EXPECT_EQ(buckets::Lookup(w_.shard, "plumless", "1"), "absent");
  EXPECT_EQ(w_.Ask(Stored("fill", "3")), "null");
  EXPECT_EQ(buckets::Lookup(w_.shard, "plumless", "3").size(), 1U << 20);
  EXPECT_EQ(w_.Ask(Stored("big", "70000")), "FUNCTION_LIMIT");
}

TEST(FunctionTxnOfIntKeys, OtherKeysOfTheBucketAreNumbers) {
  v1::FormRequest form = buckets::TestForm(buckets::kA, 1);
  form.set_format(kMaxFormat);
  FunctionWorld w(form);
  v1::Call call;
  call.set_function("t.add");
  for (const char* owner : {"-9223372036854775807", "7", "7"}) {
    call.set_args(owner);
    w.Send(call);
  }
  w.RunAll();
  call.set_function("t.list");
  call.clear_args();
  EXPECT_EQ(w.Ask(call), R"("-9223372036854775807/n=1 7/n=2")");
}

}  // namespace
}  // namespace etalon::storage::testing
