// Expiry, ranges, the time and logging in stored functions, from Lua down to the applied state.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "storage/node/functions/function_reader.h"
#include "storage/node/testing/function_world.h"

namespace etalon::storage::testing {
namespace {

// The space "orders" has a default TTL of 10 s, and the time starts at 1,000 s.
class FunctionOperationsTest : public ::testing::Test {
 protected:
  explicit FunctionOperationsTest(const v1::FormRequest& form = TtlForm()) : w_(form) {
    w_.shard.wall_millis = 1'000'000;
  }
  static v1::FormRequest TtlForm() {
    v1::FormRequest form = buckets::KeyedForm();
    form.mutable_topology()->mutable_spaces(0)->set_default_ttl_millis(10'000);
    return form;
  }

  // Deploys `body` as the functions "write" and "read".
  void Define(const std::string& body) {
    w_.Deploy(R"(local function list(space, options)
        local seen = {}
        for key, value in space:scan(options) do seen[#seen + 1] = key .. (value or "") end
        return (table.concat(seen, " "):gsub("\xff", "~"))
      end
      local function f(tx, n) local s, plain = tx.space.orders, tx.space.accounts )" +
              body + " end return {write = etalon.read_write(f), read = etalon.read_only(f)}");
  }
  // Returns the result without its quotes, or the reason of the failure.
  std::string Eval(const std::string& body, const v1::Call& call = Stored("write")) {
    Define(body);
    const std::uint64_t id = w_.Send(call);
    w_.RunAll();
    status_ = w_.StatusOf(id);
    std::string outcome = w_.OutcomeOf(id);
    std::erase(outcome, '"');
    return outcome;
  }
  static v1::Call MapCall() {
    v1::Call call = Stored("write");
    call.clear_sharding_key();
    call.set_routing_value(call.routing_value() % buckets::kBuckets);
    call.set_level(0);
    return call;
  }
  static RoutingValue Value() { return RoutingValue(buckets::HashOf(buckets::kPlumless)); }
  void PutKeyless(const std::string& key) {
    ASSERT_TRUE(w_.Do(buckets::PutCall(Value().value(), key, "-")).status.ok());
  }

  FunctionWorld w_;
  Status status_;
};

TEST_F(FunctionOperationsTest, EveryKindOfExpiryIsLoggedAsTheFunctionSawIt) {
  Eval("s:put('a', '') s:with_ttl(1.5):insert('b', '') s:with_ttl('never'):put('c', '')");
  w_.shard.wall_millis += 1000;
  const std::string expiries = R"(local t = {}
      for key in s:scan() do t[key] = s:get_record(key).expires_at or 0 end return t)";
  const std::string expected = "{a:1010.0,b:1001.5,c:0,d:1011.0,e:2000.25}";
  EXPECT_EQ(Eval(R"(local keep = s:with_ttl("keep")
                    keep:update("b", "") keep:put("c", "") keep:put("d", ("x"):rep(1 << 20))
                    s:with_expiry(2000.25):put("e", "") s:with_expiry(tx:now()):put("f", ""))" +
                 expiries),
            expected);
  EXPECT_EQ(Eval(expiries, Stored("read")), expected);

  for (const std::string space :
       {"plain:with_ttl(1)", "plain:with_ttl('never')", "s:with_ttl(0)", "s:with_ttl(-1)",
        "s:with_ttl(0/0)", "s:with_ttl(1/0)", "s:with_expiry(1790000000000)"}) {
    Eval(space + ":put('k', '')");
    EXPECT_EQ(status_.hint().text, "INVALID_ARGUMENT") << space;
  }
}

TEST_F(FunctionOperationsTest, AnExpiredRecordIsAbsentForEveryMethod) {
  Eval("for key in ('abcdef'):gmatch('.') do s:put(key, 'old') end");
  PutKeyless("g");
  w_.shard.wall_millis += 9'999;
  EXPECT_EQ(Eval("return list(s, {keys_only = true})"), "a b c d e f g");
  w_.shard.wall_millis += 1;
  EXPECT_EQ(Eval("return list(s)", MapCall()), "");
  PutKeyless("f");
  EXPECT_EQ(Eval(R"(assert(not (s:get("a") or s:get_record("g") or s:remove("b")))
                    assert(not (pcall(s.update, s, "a", "") or s:get_and_put("c", "1")))
                    s:insert("d", "2") s:with_ttl("keep"):put("e", "3") s:delete_range{prefix = "g"}
                    return {list(s), list(s, {reverse = true}), s:get("f")})"),
            "[c1 d2 e3 f-,f- e3 d2 c1,-]");
}

TEST_F(FunctionOperationsTest, ManyExpiredRecordsCostTheSlowTierAndThenARetryableError) {
  Eval("for i = 1, 2500 do s:put('a' .. i, '') end s:with_ttl(60):put('z', '')");
  w_.shard.wall_millis += 10'000;
  w_.stats.counters["function_reruns"] = 0;
  EXPECT_EQ(Eval("return list(s, {limit = 1})"), "z");
  EXPECT_EQ(w_.stats.counters["function_reruns"], 1U);

  FunctionScope scope;
  scope.expiry = w_.calls.functions().ExpiryFilterOf(Value(), {});
  Overlay overlay({w_.shard.store, store::ReadMode::kBlocking});
  FunctionReader reader(buckets::kBuckets, scope, overlay,
                        {.expired_records = 2499, .deadline = Deadline::Never()}, w_.clock());
  EXPECT_EQ(reader.AnyIn(store::DataRange()).status().reason(), Reason::kOverloaded);
}

TEST_F(FunctionOperationsTest, NoReadSeesTheExpiryOfARecordThatAFunctionIsExtending) {
  Eval("s:put('k', '1')");
  Define("if n then s:with_ttl(60):update('k', '2') end return s:get('k')");
  w_.Send(Stored("write", "1"));
  w_.Settle();
  w_.shard.wall_millis += 20'000;
  w_.shard.Apply({w_.shard.Entry()});
  const std::uint64_t read = w_.Send(Stored("read"));
  w_.Settle();
  EXPECT_FALSE(w_.Answered(read));
  w_.RunAll();
  w_.calls.OnTick();
  w_.RunAll();
  EXPECT_EQ(w_.OutcomeOf(read), "\"2\"");
  EXPECT_EQ(w_.calls.functions().ExpiryFilterOf(Value(), {}).settled, FromUnixMillis(1'020'000));
}

TEST_F(FunctionOperationsTest, AnUnsettledExpiryIsNeitherCaughtNorLoggedTwice) {
  Eval("s:put('k', '1')");
  Define("tx:log('hi') return {tx:now(), pcall(s.get, s, 'k')}");
  w_.shard.wall_millis += 10'000;
  const std::uint64_t read = w_.Send(Stored("read"));
  w_.RunAll();
  w_.calls.OnTick();
  w_.RunAll();
  EXPECT_EQ(w_.OutcomeOf(read), "[1010.0,true]");
  EXPECT_EQ(w_.log.Take(), LogEvents::Names{"function_log"});
}

TEST_F(FunctionOperationsTest, AnUnknownTimeFailsOnlyTheCallsThatNeedIt) {
  EXPECT_EQ(Eval("return tx:now()"), "1000.0");
  w_.shard.wall_millis = 0;
  for (const char* body : {"pcall(tx.now, tx)", "s:get('k')", "s:put('k', '')"}) {
    Eval(body);
    EXPECT_EQ(status_.code(), Code::kUnavailable) << body;
  }
  EXPECT_EQ(Eval("plain:put('k', '')"), "null");
  v1::Call read = Stored("read");
  Eval("return tx:now()", read);
  EXPECT_EQ(status_.code(), Code::kUnavailable);
  w_.leader = false;
  read.set_mode(v1::MODE_BRE);
  EXPECT_EQ(w_.Ask(read), "1000.0");
}

TEST_F(FunctionOperationsTest, ScansGoBothWaysByPrefixAndInPages) {
  PutKeyless("ab");
  Eval(R"(for _, key in ipairs{"", "a", "a\xff", "b", "\xff\xff"} do s:put(key, "=") end
          s:of("buckeroo"):put("aa", "!") plain:put("p", "") plain:of("buckeroo"):put("q", ""))");
  EXPECT_EQ(Eval("return list(s, {reverse = true})"), "~~= b= a~= ab- a= =");
  EXPECT_EQ(Eval("return list(s, {prefix = 'a', keys_only = true})"), "a ab a~");
  EXPECT_EQ(Eval(R"(return list(s, {prefix = "\xff", reverse = true}))"), "~~=");
  EXPECT_EQ(Eval("return list(s, {prefix = 'a', after = 'a', limit = 1})"), "ab-");
  EXPECT_EQ(Eval("return list(s, {prefix = 'a', after = 'ab', reverse = true})"), "a=");
  EXPECT_EQ(Eval("return list(s, {prefix = 'a', after = 'z', reverse = true})"), "a~= ab- a=");
  EXPECT_EQ(Eval("return list(s, {after = '', reverse = true})"), "");
  EXPECT_EQ(Eval("return list(s, {start = 'b', stop = 'a', reverse = true})"), "");
  EXPECT_EQ(Eval("return list(s, {prefix = 'a', reverse = true})", MapCall()), "ab- a~= a= aa!");
  EXPECT_EQ(Eval("return list(s, {start = 'b', reverse = true})", MapCall()), "~~= b=");
  EXPECT_EQ(Eval("return list(plain, {reverse = true})", MapCall()), "p q");
}

TEST_F(FunctionOperationsTest, ABatchSeesTheRangeDeletesOfItsSuccessfulCalls) {
  Eval("for key in ('abcde'):gmatch('.') do s:put(key, '') end");
  Define(
      R"(if n == 1 then s:put("bb", "") s:delete_range{start = "b", stop = "e"} s:put("c", "1") end
            if n == 2 then tx:delete_all() error("undo") end
            return list(s))");
  w_.Send(Stored("write", "1"));
  w_.Send(Stored("write", "2"));
  EXPECT_EQ(w_.Ask(Stored("write")), "\"a c1 e\"");
  EXPECT_EQ(w_.Ask(Stored("read")), "\"a c1 e\"");
}

TEST_F(FunctionOperationsTest, DeleteAllTakesEverySpaceOfOneShardingKey) {
  Eval("s:put('', '1') plain:put('a', '') s:of('buckeroo'):put('b', '')");
  v1::Call restricted = Stored("write");
  restricted.mutable_allowed_spaces()->add_names("orders");
  Eval("pcall(tx.delete_all, tx)", restricted);
  EXPECT_EQ(status_.code(), Code::kPermissionDenied);
  EXPECT_EQ(Eval("tx:delete_all()", Stored("read")), "FUNCTION_FAILED");
  EXPECT_EQ(Eval("tx:delete_all()", MapCall()), "FUNCTION_FAILED");
  EXPECT_EQ(Eval("tx:delete_all('other')"), "FUNCTION_FAILED");
  EXPECT_EQ(Eval("tx:delete_all('plumless')", MapCall()), "null");
  EXPECT_EQ(Eval("return list(s) .. list(plain)", MapCall()), "b");
  restricted.mutable_allowed_spaces()->add_names("accounts");
  EXPECT_EQ(Eval("tx:delete_all('buckeroo')", restricted), "null");
  EXPECT_EQ(Eval("return list(s)", MapCall()), "");
}

TEST_F(FunctionOperationsTest, ARangeDeleteRejectsKeylessRecordsUntilTheyAreReplaced) {
  PutKeyless("k");
  EXPECT_EQ(Eval("tx:delete_all()"), "AMBIGUOUS_KEY");
  EXPECT_EQ(Eval("s:delete_range{start = '', stop = 'k'} return list(s)"), "k-");
  EXPECT_EQ(Eval("s:put('k', '') s:delete_range{prefix = ''}"), "null");
  EXPECT_EQ(Eval("return list(s)"), "");
}

TEST_F(FunctionOperationsTest, RangeDeletesStayWithinWhatApplyAccepts) {
  EXPECT_EQ(Eval("for i = 1, 1024 do s:delete_range{prefix = 'k' .. i} end"), "null");
  EXPECT_EQ(Eval("for i = 1, 1025 do tx:delete_all() end"), "FUNCTION_LIMIT");
  EXPECT_EQ(Eval("for i = 1, 512 do s:delete_range{prefix = ('k'):rep(4096)} end"),
            "FUNCTION_LIMIT");
  EXPECT_EQ(Eval("s:delete_range{prefix = ('k'):rep(4097)}"), "null");
  Eval("s:delete_range{prefix = ('k'):rep(4098)}");
  EXPECT_EQ(status_.hint().text, "TOO_LARGE");
}

TEST_F(FunctionOperationsTest, ARepeatedRunLogsOnceAndARetryGetsItsTraceback) {
  for (int attempt = 0; attempt < 2; ++attempt) {
    Eval("tx:log('hi') for _ = 1, 200000 do end error('no')",
         buckets::WithId(Stored("write"), 7, 1));
    EXPECT_EQ(status_.hint().traceback, "t.lua:6");
  }
  EXPECT_EQ(w_.stats.counters["function_reruns"], 1U);
  EXPECT_EQ(w_.log.Take(), LogEvents::Names{"function_log"});
}

TEST_F(FunctionOperationsTest, LogLinesAreThrottled) {
  for (int second = 0; second < 2; ++second) {
    for (int call = 0; call < 2; ++call) Eval("for i = 1, 30 do tx:log(i) end");
    EXPECT_EQ(w_.log.Take(), LogEvents::Names(20, "function_log"));
    w_.now += std::chrono::seconds(1);
    w_.calls.OnTick();
    EXPECT_EQ(w_.log.Take(), LogEvents::Names{"function_log_dropped"});
  }
}

class FunctionOperationsInFormatFive : public FunctionOperationsTest {
 protected:
  FunctionOperationsInFormatFive() : FunctionOperationsTest(buckets::KeyedForm(5)) {
    w_.shard.wall_millis = 0;  // This format has no collection time.
  }
};

TEST_F(FunctionOperationsInFormatFive, NothingNewIsLogged) {
  for (const char* body : {"tx:now()", "tx:delete_all()", "s:delete_range{prefix = ''}"}) {
    EXPECT_EQ(Eval(body), "FORMAT_TOO_OLD") << body;
  }
  EXPECT_EQ(Eval("s:put('a', '') s:put('b', '') return list(s, {reverse = true})"), "b a");
  EXPECT_EQ(Eval("error('no')"), "FUNCTION_FAILED");
  EXPECT_EQ(status_.hint().traceback, "");
  Eval("error('no')", Stored("read"));
  EXPECT_EQ(status_.hint().traceback, "t.lua:6");
}

}  // namespace
}  // namespace etalon::storage::testing
