#include <cstdint>
#include <optional>
#include <string>

#include "engine/function/testing/fixture.h"

namespace etalon::function {
namespace {

using TransactionBindingTest = FunctionTest;

constexpr char kCollect[] =
    "local function all(...) local t = json.array() "
    "for k, v, owner in ... do t[#t + 1] = k .. v .. owner end return t end ";

TEST_F(TransactionBindingTest, DescribesTheCall) {
  EXPECT_EQ(Eval("return {tx.key, tx.bucket, tx.level, tx[1] == nil, tx[{}] == nil}"),
            R"(["alice",17,2,true,true])");
  tx_.key = std::int64_t{-9007199254740993};
  EXPECT_EQ(Eval("return tx.key"), "-9007199254740993");
  tx_.key = std::nullopt;
  EXPECT_EQ(Eval("return tx.key == nil"), "true");
}

TEST_F(TransactionBindingTest, ReadsAndWritesBytes) {
  EXPECT_EQ(Eval(R"(local s = tx.space["a-b"]
                    assert(s:get("k") == nil)
                    s:insert("\0\xff", "") assert(s:get("\0\xff") == "")
                    s:update("\0\xff", "\xfe\0")
                    s:put("", "x") s:put("gone", "x") s:delete("gone") s:delete("never"))"),
            "null");
  EXPECT_EQ(tx_.records, (decltype(tx_.records){
                             {{"a-b", "alice", std::string("\0\xff", 2)}, std::string("\xfe\0", 2)},
                             {{"a-b", "alice", ""}, "x"}}));
}

TEST_F(TransactionBindingTest, MistakesHaveCodesAndCanBeCaught) {
  EXPECT_THAT(Eval("tx.space.s:put('k', '1')\ntx.space.s:insert('k', '2')"),
              Fails("m.lua:2: the key \"k\" already exists in space s"));
  EXPECT_EQ(status_.hint().text, "KEY_EXISTS");
  EXPECT_THAT(Eval("tx.space.s:update('new', '2')"), Fails("does not exist"));
  EXPECT_EQ(status_.hint().text, "KEY_NOT_FOUND");
  EXPECT_EQ(tx_.records, (decltype(tx_.records){{{"s", "alice", "k"}, "1"}}));
  EXPECT_EQ(Eval("local s = tx.space.missing local _, e = pcall(s.get, s, 'k') "
                 "return {e.code, tostring(e)}"),
            R"(["UNKNOWN_SPACE","m.lua:1: no space missing"])");
}

TEST_F(TransactionBindingTest, RejectsWrongTypes) {
  EXPECT_THAT(Eval("tx.space.s:get(1)"), Fails("m.lua:1: the key must be a string, got number"));
  EXPECT_THAT(Eval("tx.space.s:put('k', {})"), Fails("the value must be a string, got table"));
  EXPECT_THAT(Eval("tx.space.s.get('k')"), Fails("with a colon"));
  EXPECT_THAT(Eval("tx.space.s.get(tx, 'k')"), Fails("with a colon"));
  EXPECT_THAT(Eval("return tx.space[1]"), Fails("the name of a space must be a string"));
  EXPECT_THAT(Eval("tx.space.s:of(1.0)"), Fails("a string or an integer, got float"));
  EXPECT_THAT(Eval("tx.space.s:scan({from = 'a'})"), Fails("unknown scan option \"from\""));
  EXPECT_THAT(Eval("tx.space.s:scan({start = 1})"), Fails("start must be a string"));
  EXPECT_THAT(Eval("tx.space.s:scan({limit = -1})"), Fails("limit must be"));
  EXPECT_THAT(Eval("tx.space.s:scan({limit = 1.5})"), Fails("limit must be"));
  EXPECT_THAT(Eval("tx.space.s:scan('a')"), Fails("table expected"));
  EXPECT_EQ(tx_.operations, 0);
}

TEST_F(TransactionBindingTest, Scans) {
  for (const char* key : {"a", "b", "c"}) tx_.records[{"s", "alice", key}] = "=";
  tx_.records[{"s", std::int64_t{7}, "z"}] = "=";
  const auto scan = [&](const std::string& call) {
    return Eval(kCollect + ("return all(tx.space.s" + call + ")"));
  };
  EXPECT_EQ(scan(":scan()"), R"(["a=alice","b=alice","c=alice"])");
  EXPECT_EQ(scan(":scan({start = 'b', stop = 'c'})"), R"(["b=alice"])");
  EXPECT_EQ(scan(":scan({limit = 2})"), R"(["a=alice","b=alice"])");
  EXPECT_EQ(scan(":scan({limit = 0})"), "[]");
  tx_.key = std::nullopt;
  EXPECT_EQ(scan(":scan({start = 'c'})"), R"(["z=7","c=alice"])");
  EXPECT_EQ(scan(":of(7):scan()"), R"(["z=7"])");
  EXPECT_EQ(scan(":of('7'):scan()"), "[]");
  EXPECT_THAT(Eval("tx.space.s:get('a')"), Fails("a map call has no sharding key"));
  EXPECT_EQ(status_.hint().text, "INVALID_ARGUMENT");
  EXPECT_EQ(Eval("for k, _, owner in tx.space.s:scan() do tx.space.s:of(owner):delete(k) end"),
            "null");
  EXPECT_TRUE(tx_.records.empty());
}

TEST_F(TransactionBindingTest, OtherFailuresEndTheRunUnchanged) {
  for (const Status& failure : {Unavailable(Reason::kNonMaster, "gone", {.leader = "x"}),
                                ResourceExhausted("too many writes", Reason::kFunctionLimit)}) {
    tx_.failure = failure;
    for (const char* use : {"s:get('k')", "s:put('k', '')", "s:delete('k')", "s:scan()()"}) {
      tx_.operations = 0;
      EXPECT_EQ(Eval(std::string("local s = tx.space.s local function f() ") + use + " end " +
                     "local c <close> = setmetatable({}, {__close = f}) xpcall(f, f) f() return 1"),
                failure.ToString());
      EXPECT_EQ(status_.hint(), failure.hint());
      EXPECT_EQ(tx_.operations, 1);
    }
  }
  tx_.failure = OkStatus();
  EXPECT_EQ(Call("m.f"), "1");
}

TEST_F(TransactionBindingTest, ReleasedMethodsKeepTheirArgumentsAndResults) {
  EXPECT_EQ(Eval(R"(local s = tx.space.s
                    return {select("#", s:put("k", ("a"):gsub("a", "b"))), select("#", s:get("k")),
                            select("#", s:scan()()), select("#", s:delete("k"))})"),
            "[0,1,3,0]");
  EXPECT_TRUE(interpreter_->warnings().empty());
  EXPECT_EQ(Eval("tx.space.s:put('k', 'v', {ttl = 1})"), "null");
  EXPECT_THAT(interpreter_->warnings(), testing::ElementsAre(testing::HasSubstr("with_ttl")));
  EXPECT_THAT(Eval("tx.space.leases:put('k', 'v', {ttl = 1})"), Fails("with_ttl"));
  for (const std::string ttl : {"60", "'keep'"}) {
    EXPECT_EQ(Eval("tx.space.leases:put('k', 'v', " + ttl + ")"), "null");
    EXPECT_THAT(interpreter_->warnings(), testing::ElementsAre(testing::HasSubstr("with_ttl")));
  }
}

TEST_F(TransactionBindingTest, WritesReportWhatTheyFound) {
  EXPECT_EQ(Eval(R"(local s = tx.space.s
                    return {s:get_and_put("k", "") == nil, s:get_and_put("k", "b"),
                            s:get_and_delete("k"), s:get_and_delete("k") == nil, s:remove("k"),
                            s:put("k", "") or s:remove("k")})"),
            R"([true,"","b",true,false,true])");
  EXPECT_TRUE(tx_.records.empty());
}

TEST_F(TransactionBindingTest, AnExpiryCombinesWithAnOwnerAndLeavesTheSpaceUnchanged) {
  EXPECT_EQ(Eval(R"(local s = tx.space.leases
                    s:with_ttl(0.5):of(7):put("a", "") s:of(7):with_expiry(tx:now() + 1):put("b", "")
                    s:put("c", "")
                    return {s:of(7):get_record("a").expires_at, s:of(7):get_record("b").expires_at,
                            s:get_record("c")})"),
            R"([1790000000.623,1790000001.123,{"value":""}])");
}

TEST_F(TransactionBindingTest, AMissingOrMisspelledArgumentChangesNothing) {
  for (const std::string range : {"{}", "{start = 'a'}", "{stop = 'a', prefix = args}"}) {
    EXPECT_THAT(Eval("tx.space.s:delete_range" + range), Fails("both start and stop"));
  }
  EXPECT_THAT(Eval("tx.space.s:delete_range()"), Fails("table expected"));
  EXPECT_THAT(Eval("tx.space.s:delete_range{prefix = '', limit = 1}"), Fails("option \"limit\""));
  EXPECT_THAT(Eval("tx.space.s:delete_range{prefix = json.null}"), Fails("must be a string"));
  EXPECT_THAT(Eval("tx:delete_all(args)"), Fails("got nil"));
  EXPECT_THAT(Eval("tx.delete_all('bob')"), Fails("with a colon"));
  EXPECT_THAT(Eval("tx.space.s:with_ttl(args)"), Fails("a TTL must be"));
  EXPECT_THAT(Eval("tx.space.s:with_ttl('60')"), Fails("a TTL must be"));
  EXPECT_THAT(Eval("tx.space.s:with_expiry()"), Fails("number expected"));
  EXPECT_THAT(Eval("tx.space.s:scan{reverse = json.null}"), Fails("true or false"));
  tx_.key = std::nullopt;
  EXPECT_THAT(Eval("tx.space.s:scan{after = 'a'}"), Fails("needs a sharding key"));
  EXPECT_EQ(tx_.operations, 0);
}

TEST_F(TransactionBindingTest, LogLinesAreBoundedText) {
  EXPECT_EQ(Eval(R"(tx:log("a", 1, nil, true) tx:log("\xff") tx:log(("x"):rep(5000), "y"))"),
            "null");
  EXPECT_THAT(tx_.lines,
              testing::ElementsAre("a 1 nil true", "\\xff", std::string(1021, 'x') + "..."));
}

TEST_F(TransactionBindingTest, RaisedErrorsAndLimitsHaveABoundedTraceback) {
  for (const std::string failure :
       {"error('no')", "tx.space.s:update('k', '')", "while 1 do end"}) {
    Eval("local function inner() " + failure + " end\nlocal function outer() inner() end\nouter()");
    EXPECT_EQ(status_.hint().traceback, "m.lua:1: in inner\nm.lua:2: in outer\nm.lua:3") << failure;
  }
  Eval("local function f(n) assert(n < 500) f(n + 1) end f(1)");
  EXPECT_THAT(status_.hint().traceback, testing::MatchesRegex("(m.lua:1: in f\n){12}[.]{3}"));
  EXPECT_THAT(Eval("pcall(error) return nil, 'no'"), Fails("no"));
  EXPECT_EQ(status_.hint().traceback, "");
}

}  // namespace
}  // namespace etalon::function
