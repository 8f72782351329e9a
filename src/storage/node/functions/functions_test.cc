#include "storage/node/functions/functions.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "storage/node/calls/map_runs.h"
#include "storage/node/testing/function_world.h"

namespace etalon::storage::testing {
namespace {

using ::testing::HasSubstr;

class FunctionsTest : public ::testing::Test {
 protected:
  static std::uint32_t Bucket() { return buckets::HashOf(buckets::kPlumless) % buckets::kBuckets; }
  static v1::Call SetCounter(const std::string& value) {
    return buckets::By(buckets::kPlumless, buckets::PutCall(0, "n", value));
  }
  // What a map run sends for the bucket of kPlumless.
  static v1::Call OnBucket(std::uint32_t level) {
    v1::Call call = Stored("add", "\"plumless\"");
    call.clear_sharding_key();
    call.set_routing_value(buckets::HashOf(buckets::kPlumless) % (buckets::kBuckets << level));
    call.set_level(level);
    return buckets::WithId(call, 7, 1);
  }
  std::string Counter() const { return buckets::Lookup(w_.shard, buckets::kPlumless, "n"); }
  std::uint64_t WriteRefs() { return w_.calls.functions().refs().Count(/*read_only=*/false); }
  void TearDown() override {
    EXPECT_TRUE(w_.calls.idle());
    EXPECT_EQ(w_.calls.open_writes(), 0U);
    EXPECT_EQ(WriteRefs(), 0U);
  }

  FunctionWorld w_;
};

TEST_F(FunctionsTest, CallersOfOneKeyShareAnEntryAndAreAnsweredAfterItsApply) {
  std::vector<std::uint64_t> ids(64);
  for (std::uint64_t& id : ids) id = w_.Send(Stored("add"));
  w_.Settle();
  ASSERT_EQ(w_.proposed.size(), 1U);
  EXPECT_TRUE(w_.answers.empty());
  EXPECT_EQ(WriteRefs(), 64U);
  w_.ApplyAll();
  for (std::size_t i = 0; i < ids.size(); ++i)
    EXPECT_EQ(w_.OutcomeOf(ids[i]), std::to_string(i + 1));
  EXPECT_EQ(Counter(), "64");
}

TEST_F(FunctionsTest, SeesEarlierWritesAndIsNotOvertakenByLaterOnes) {
  w_.Send(SetCounter("10"));
  const std::uint64_t add = w_.Send(Stored("add"));
  w_.Send(SetCounter("20"));
  w_.Settle();
  ASSERT_EQ(w_.proposed.size(), 1U);
  EXPECT_EQ(w_.proposed[0].size(), 1U);
  w_.RunAll();
  EXPECT_EQ(w_.OutcomeOf(add), "11");
  EXPECT_EQ(Counter(), "20");
}

TEST_F(FunctionsTest, ItsTimeCountsForItselfAndForTheWritesBehindIt) {
  const std::uint64_t add = w_.Send(Stored("add"));
  const std::uint64_t put = w_.Send(SetCounter("20"));
  w_.now += std::chrono::milliseconds(40);
  w_.Settle();
  w_.now += std::chrono::milliseconds(3);
  w_.RunAll();
  for (const std::uint64_t id : {add, put}) {
    EXPECT_EQ(w_.answers.at(id).reply.timing().function_micros(), 40'000U);
    EXPECT_EQ(w_.answers.at(id).reply.timing().commit_micros(), 3'000U);
  }
}

TEST_F(FunctionsTest, AnErrorLeavesNothingForTheRestOfItsBatch) {
  w_.Send(Stored("add"));
  const std::uint64_t failed = w_.Send(Stored("fail"));
  const std::uint64_t last = w_.Send(Stored("add"));
  w_.Settle();
  EXPECT_FALSE(w_.Answered(failed)) << "the error depends on a write that is not committed";
  w_.RunAll();
  EXPECT_EQ(w_.OutcomeOf(failed), "FUNCTION_FAILED");
  EXPECT_EQ(w_.StatusOf(failed).hint().text, "NO");
  EXPECT_EQ(w_.OutcomeOf(last), "2");
}

TEST_F(FunctionsTest, ARetryGetsTheFirstResultOrError) {
  const v1::Call add = buckets::WithId(Stored("add"), 7, 1);
  const std::uint64_t first = w_.Send(add);
  const std::uint64_t concurrent = w_.Send(add);
  EXPECT_EQ(w_.Ask(Stored("add")), "2");
  EXPECT_EQ(w_.OutcomeOf(first), "1");
  EXPECT_EQ(w_.OutcomeOf(concurrent), "1");

  const v1::Call fail = buckets::WithId(Stored("fail"), 7, 2);
  EXPECT_EQ(w_.Ask(fail), "FUNCTION_FAILED");
  EXPECT_EQ(w_.Ask(Stored("add")), "3");
  w_.Deploy("return {}");
  EXPECT_EQ(w_.Ask(add), "1");
  EXPECT_THAT(w_.StatusOf(w_.Send(fail)).message(), HasSubstr("at 3"));
  EXPECT_EQ(w_.Ask(Stored("add")), "UNKNOWN_FUNCTION");
}

TEST_F(FunctionsTest, AnEndlessLoopFailsAloneAndDelaysNoOtherBucket) {
  const std::uint64_t loop = w_.Send(Stored("loop"));
  const std::uint64_t behind = w_.Send(Stored("add"));
  const std::uint64_t other = w_.Send(Stored("add", "", "other"));
  ASSERT_NE(buckets::HashOf("other") % buckets::kBuckets, Bucket());
  while (w_.proposed.empty()) w_.EndTurn();
  w_.ApplyAll();
  EXPECT_EQ(w_.OutcomeOf(other), "1");
  EXPECT_FALSE(w_.Answered(loop));
  w_.RunAll();
  EXPECT_EQ(w_.OutcomeOf(loop), "FUNCTION_LIMIT");
  EXPECT_EQ(w_.OutcomeOf(behind), "1");
}

TEST_F(FunctionsTest, ColdAndSlowFunctionsRunAgainAndApplyOnce) {
  EXPECT_EQ(w_.Ask(Stored("slow")), "1");
  EXPECT_EQ(w_.stats.counters["function_reruns"], 1U);
  w_.MakeCold();
  EXPECT_EQ(w_.Ask(Stored("add")), "2");
  w_.MakeCold();
  EXPECT_EQ(w_.Ask(Stored("list")), "\"plumless/n=2\"");
  EXPECT_EQ(w_.stats.counters["function_reruns"], 3U);
}

TEST_F(FunctionsTest, EffectsOfAnEarlierTermAreNeverProposed) {
  const std::uint64_t running = w_.Send(Stored("add"));
  w_.EndTurn();
  const std::uint64_t waiting = w_.Send(Stored("add"));
  const std::uint64_t write = w_.Send(SetCounter("9"));
  w_.calls.OnLeadershipLost();
  w_.RunAll();
  for (const std::uint64_t id : {running, waiting, write})
    EXPECT_EQ(w_.OutcomeOf(id), "NON_MASTER");
  EXPECT_EQ(w_.Ask(Stored("add")), "1");
}

TEST_F(FunctionsTest, ADeadlineDoesNotRemoveEffectsThatOthersHaveRead) {
  v1::Call hasty = Stored("edit", R"({"k": "v"})");
  hasty.set_timeout_millis(1);
  w_.Send(hasty);
  const std::uint64_t reader = w_.Send(Stored("edit", "{}"));
  w_.EndTurn();
  w_.EndTurn();
  w_.now += std::chrono::seconds(1);
  w_.calls.OnTick();
  w_.RunAll();
  EXPECT_EQ(w_.OutcomeOf(reader), "\"plumless/k=v\"");
  EXPECT_EQ(buckets::Lookup(w_.shard, buckets::kPlumless, "k"), "v");
}

TEST_F(FunctionsTest, RunsAgainIfTheModulusDoublesBeforeItsEffectsApply) {
  const std::uint64_t id = w_.Send(Stored("add"));
  w_.Settle();
  w_.Control(buckets::RebaseCommand(1));
  w_.ApplyAll();
  EXPECT_EQ(Counter(), "absent");
  w_.RunAll();
  EXPECT_EQ(w_.OutcomeOf(id), "1");
}

TEST_F(FunctionsTest, AWriteReferenceDelaysTheFreezeForABoundedTime) {
  Functions& functions = w_.calls.functions();
  const std::uint64_t running = w_.Send(Stored("add"));
  w_.EndTurn();
  functions.CloseRw(0, {Bucket()});
  EXPECT_FALSE(functions.Drained(0, {Bucket()}));
  const std::uint64_t later = w_.Send(Stored("add"));
  w_.Settle();
  w_.now += FunctionRefs::kMaxDelay;
  w_.calls.OnTick();
  EXPECT_EQ(w_.refs_released, 1);
  EXPECT_TRUE(functions.Drained(0, {Bucket()}));

  w_.MoveAway(Bucket());
  w_.RunAll();
  EXPECT_EQ(w_.OutcomeOf(running), "WRONG_BUCKET");
  EXPECT_FALSE(w_.Answered(later));
  functions.OpenRw(0, {Bucket()});
  w_.RunAll();
  EXPECT_EQ(w_.OutcomeOf(later), "WRONG_BUCKET");
}

TEST_F(FunctionsTest, TheFreezeIsToldOfTheLastReference) {
  w_.Send(Stored("add"));
  w_.EndTurn();
  w_.calls.functions().CloseRw(0, {Bucket()});
  w_.RunAll();
  EXPECT_EQ(w_.refs_released, 1);
  EXPECT_EQ(Counter(), "1");
}

TEST_F(FunctionsTest, AMapCallThatRanIsNotHalvedByItsRetry) {
  EXPECT_EQ(w_.Ask(OnBucket(0)), "1");
  w_.Control(buckets::RebaseCommand(1));
  EXPECT_EQ(w_.Ask(OnBucket(0)), "1");
}

TEST_F(FunctionsTest, OnlyTheOwnerTellsAMapCallToNameTheHalves) {
  w_.MoveAway(Bucket());
  w_.Control(buckets::StepCommand(v1::TransferStep::SOURCE_GARBAGE,
                                  w_.shard.sm->outgoing().begin()->first));
  w_.Control(
      buckets::StepCommand(v1::TransferStep::REMOVE, w_.shard.sm->outgoing().begin()->first));
  w_.Control(buckets::RebaseCommand(1));
  EXPECT_EQ(w_.Ask(OnBucket(0)), "WRONG_BUCKET");
}

TEST_F(FunctionsTest, AMapCallRunsOnTheHalvesOfABucketThatItHasNotChanged) {
  w_.Control(buckets::RebaseCommand(1));
  EXPECT_EQ(w_.Ask(OnBucket(0)), "BUCKET_OUT_OF_RANGE");
  EXPECT_EQ(w_.Ask(OnBucket(1)), "1");
  EXPECT_EQ(w_.Ask(OnBucket(0)), "BUCKET_OUT_OF_RANGE");
  EXPECT_EQ(w_.Ask(OnBucket(1)), "1");
}

TEST_F(FunctionsTest, AMapRunOfAReadOnlyFunctionIsBoundedEvenWithWrite) {
  w_.Deploy("return {big = etalon.read_only(function() return ('x'):rep(1000000) end)}");
  v1::MapRun run;
  run.set_function("t.big");
  run.set_write(true);
  run.set_level(3);
  for (std::uint32_t n = 0; n < buckets::kBuckets << 3; ++n) run.add_buckets()->set_bucket(n);
  v1::MapRunReply reply;
  RunMap(w_.calls, run, 0, buckets::kBuckets, [&](const v1::MapRunReply& done) { reply = done; });
  w_.RunAll();
  EXPECT_TRUE(reply.more());
  EXPECT_EQ(reply.results_size(), 5);
}

TEST_F(FunctionsTest, OnlyReadOnlyFunctionsRunInReadModes) {
  v1::Call read = Stored("list");
  v1::Call write = Stored("add");
  write.set_read_only(true);
  EXPECT_EQ(w_.Ask(write), "MALFORMED");
  write.clear_read_only();
  w_.leader = false;
  EXPECT_EQ(w_.Ask(read), "NON_MASTER");
  read.set_mode(v1::MODE_BRE);
  write.set_mode(v1::MODE_BRE);
  EXPECT_EQ(w_.Ask(read), "\"\"");
  EXPECT_EQ(w_.Ask(write), "MALFORMED");
}

TEST_F(FunctionsTest, ANewVersionAppliesToTheNextCall) {
  EXPECT_EQ(w_.Ask(Stored("add")), "1");
  w_.Deploy("return {add = etalon.read_only(function() return 42 end)}");
  EXPECT_EQ(w_.Ask(Stored("add")), "42");
  EXPECT_THAT(w_.Check("return {\n\n  x = = 1}").status().message(), HasSubstr("t.lua:3"));
}

TEST_F(FunctionsTest, ClientsCannotSendEffects) {
  v1::Call call = Stored("add");
  call.set_function("effects");
  EXPECT_EQ(w_.Ask(call), "UNKNOWN_FUNCTION");
}

TEST_F(FunctionsTest, ASpaceThatIsNotAllowedEndsTheRunAndLogsNothing) {
  w_.Deploy(R"lua(
return {try = etalon.read_write(function(tx, method)
  tx.space.orders:put("n", "1")
  local accounts = tx.space.accounts
  pcall(function()
    if method == "scan" then accounts:scan()() else accounts[method](accounts, "k", "v") end
  end)
  return "caught"
end)})lua");
  const std::string before = Counter();
  v1::Call call = buckets::WithId(Stored("try"), 7, 1);
  call.mutable_allowed_spaces()->add_names("orders");
  for (const std::string method : {"get", "put", "insert", "update", "delete", "scan"}) {
    call.set_args('"' + method + '"');
    const std::uint64_t id = w_.Send(call);
    w_.Settle();
    EXPECT_TRUE(w_.proposed.empty());
    EXPECT_EQ(w_.StatusOf(id).code(), Code::kPermissionDenied) << method;
    EXPECT_THAT(w_.StatusOf(id).message(), HasSubstr("Function grant on the space \"accounts\""));
  }
  EXPECT_EQ(Counter(), before);

  call.mutable_allowed_spaces()->add_names("accounts");
  EXPECT_EQ(w_.Ask(call), "\"caught\"") << "the request ID has kept no denial";
  EXPECT_EQ(Counter(), "1");
}

TEST_F(FunctionsTest, AnEmptyListAllowsNoSpace) {
  v1::Call call = Stored("list");
  call.mutable_allowed_spaces();
  const std::uint64_t id = w_.Send(call);
  w_.RunAll();
  EXPECT_EQ(w_.StatusOf(id).code(), Code::kPermissionDenied);
}

TEST(FunctionsFormat, NeedsFormatFour) {
  FunctionWorld w(buckets::KeyedForm(kResumableFormat));
  EXPECT_EQ(w.Ask(Stored("add")), "FORMAT_TOO_OLD");
  w.Control(buckets::RaiseCommand());
  EXPECT_EQ(w.Ask(Stored("add")), "1");
}

TEST_F(FunctionsTest, AFunctionThatSawAnExpiredCallRunsAgain) {
  w_.shard.wall_millis = 1'000'000;
  const std::uint64_t before = w_.Send(Stored("add"));
  const std::uint64_t late = w_.Send(buckets::Expiring(Stored("add"), 1, 1'000'000));
  EXPECT_EQ(w_.Ask(Stored("add")), "2");
  EXPECT_EQ(w_.OutcomeOf(before), "1");
  EXPECT_EQ(w_.OutcomeOf(late), "REQUEST_EXPIRED");
  EXPECT_EQ(w_.stats.counters["request_ids_expired"], 1U);
}

TEST_F(FunctionsTest, AWarningIsLoggedOnceAMinute) {
  w_.Deploy(R"(return {f = etalon.read_write(function(tx)
    tx.space.orders:put("k", "v")
    return false, "no"
  end)})");
  for (int minute = 0; minute < 2; ++minute) {
    for (int call = 0; call < 3; ++call, w_.now += std::chrono::seconds(20)) {
      EXPECT_EQ(w_.Ask(Stored("f")), "false");
    }
    EXPECT_EQ(w_.log.Take(), LogEvents::Names{"function_warning"});
  }
}

TEST(FunctionsMemory, SmallResultsCountAgainstTheLimitOfRequestIds) {
  FunctionWorld w(buckets::KeyedForm(), /*max_request_ids=*/4);
  EXPECT_EQ(w.Ask(buckets::WithId(Stored("big", "254"), 7, 1, 1000)).size(), 256U);
  EXPECT_EQ(w.shard.sm->requests().large_result_bytes(), 0U);
  EXPECT_EQ(w.Ask(buckets::WithId(Stored("add"), 7, 2)), "OVERLOADED");
  w.shard.now += 2000;
  EXPECT_EQ(w.Ask(buckets::WithId(Stored("add"), 7, 2)), "OVERLOADED") << "until they are removed";
  EXPECT_EQ(w.Ask(buckets::WithId(Stored("add"), 7, 2)), "1");
  EXPECT_LT(w.shard.sm->requests().weight(), 5U);
}

TEST(FunctionsMemory, LargeResultsBlockOnlyTheirOwnKind) {
  FunctionWorld w(buckets::KeyedForm(), /*max_request_ids=*/1000);  // 80,000 bytes.
  std::uint64_t sequence = 0;
  const auto admitted = [&](const v1::Call& call) {
    w.answers.clear();
    for (int i = 0; i < 10; ++i) w.Send(buckets::WithId(call, 7, ++sequence, 1000));
    w.RunAll();
    return std::count_if(w.answers.begin(), w.answers.end(),
                         [](const auto& answer) { return answer.second.status.ok(); });
  };
  v1::Call map = Stored("big", "9000");
  map.clear_sharding_key();
  map.set_level(0);
  EXPECT_EQ(admitted(map), 4);
  EXPECT_EQ(admitted(Stored("big", "9000")), 2);
  EXPECT_EQ(admitted(Stored("add")), 10);
  EXPECT_EQ(admitted(buckets::PutCall(1, "k", "v")), 10);
  EXPECT_THAT(w.calls.RejectingLimits(), ::testing::ElementsAre(HasSubstr("read-write functions"),
                                                                HasSubstr("writing map calls")));

  w.shard.now += 1000;
  EXPECT_EQ(w.Ask(buckets::WithId(map, 8, 1)), "OVERLOADED") << "until they are removed";
  EXPECT_EQ(w.shard.sm->requests().large_result_bytes(), 0U);
  EXPECT_EQ(admitted(map), 4);
  w.now += Calls::kRejectionAlertFor;
  EXPECT_THAT(w.calls.RejectingLimits(), ::testing::IsEmpty());
}

TEST(FunctionsMemory, TheWritesOfARejectedResultAreNotSeen) {
  FunctionWorld w(buckets::KeyedForm(), /*max_request_ids=*/100);
  EXPECT_EQ(w.Ask(buckets::WithId(Stored("big", "10000"), 7, 1)).size(), 10'002U);
  const std::string edits = R"({"n": "50", "pad": ")" + std::string(300, 'x') + R"("})";
  const std::uint64_t rejected = w.Send(buckets::WithId(Stored("edit", edits), 7, 2));
  EXPECT_EQ(w.Ask(buckets::WithId(Stored("add"), 7, 3)), "1");
  EXPECT_EQ(w.OutcomeOf(rejected), "OVERLOADED");
}

}  // namespace
}  // namespace etalon::storage::testing
