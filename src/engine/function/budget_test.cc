#include "engine/function/budget.h"

#include <chrono>
#include <cstddef>
#include <string>
#include <thread>

#include "engine/function/testing/fixture.h"

namespace etalon::function {
namespace {

using BudgetTest = FunctionTest;

constexpr char kEndless[] = "while true do end";
constexpr char kHuge[] = "local s = 'x' while true do s = s .. s end";

TEST_F(BudgetTest, NamesTheLimitAndTheLine) {
  EXPECT_THAT(Eval(std::string("\n") + kEndless),
              Exceeds("m.lua:2: the function exceeded its limit of 20000 steps"));
  EXPECT_NEAR(static_cast<double>(interpreter_->steps_used()), 20'000, 200);
  EXPECT_THAT(Eval(kHuge), Exceeds("memory limit of 262144 bytes"));
  limits_.result_bytes = 10;
  EXPECT_EQ(Eval("return '12345678'"), "\"12345678\"");
  EXPECT_THAT(Eval("\nreturn '123456789'"), Exceeds("m.lua:2: the function exceeded its result"));
  clock_.tick = std::chrono::milliseconds(100);
  EXPECT_THAT(Eval(kEndless), Exceeds("time limit of 2000 ms"));
  EXPECT_THAT(Eval("for i = 1, 30 do tx.space.s:get('') end"), Exceeds("time limit"));
  EXPECT_LE(tx_.operations, 21);
}

TEST_F(BudgetTest, NothingCatchesALimit) {
  for (const std::string excess : {kEndless, kHuge, "local s = ('x'):rep(1 << 40)",
                                   "string.pack('c1000000', '')", "local s = ('x'):rep(200000)"}) {
    for (const char* guard :
         {"pcall(f)", "while true do pcall(pcall, f) end", "xpcall(f, touch)", "xpcall(f, spin)",
          "xpcall(error, f)", "pcall(table.sort, {1, 2}, f)", "pcall(string.gsub, 'a', '.', f)",
          "pcall(function() local c <close> = closer(touch) f() end)",
          "pcall(function() local c <close> = closer(spin) f() end)",
          "pcall(function() local c <close> = closer(error) f() end)",
          "pcall(function() local a <close> = closer(error) local b <close> = closer(f) end)"}) {
      EXPECT_THAT(Eval("local function f() " + excess + " end " + R"(
                        local function touch() tx.space.s:put('k', 'v') end
                        local function spin() while true do end end
                        local function closer(g) return setmetatable({}, {__close = g}) end )" +
                       guard + " touch()"),
                  Exceeds(excess == kEndless ? "steps" : ""))
          << excess << " in " << guard;
    }
  }
  EXPECT_EQ(tx_.operations, 0);
}

TEST_F(BudgetTest, BoundsLibraryFunctions) {
  for (const char* work : {
           "('a'):rep(40):find(('a*'):rep(20) .. 'b')",
           "('a'):rep(40):match(('a?'):rep(40) .. ('a'):rep(40))",
           "for _ in ('a'):rep(40):gmatch(('.-'):rep(20) .. 'b') do end",
           "text:gsub('a*b', '')",
           "text:find('%bab')",
           "text:find('(.*)%1b')",
           "text:gsub('', ('%0'):rep(1000))",
           "table.move({}, 1, 1 << 60, 2)",
           "table.insert(long, 1, 0)",
           "table.remove(long, 1)",
           "table.sort(long)",
           "table.concat(setmetatable({}, {__index = type}), '', 1, 1 << 60)",
           "table.unpack({}, 1, 900000)",
           "('x'):rep(math.maxinteger, 'yy')",
           "text:gsub('.', text)",
           "local t = {} for i = 1, 90 do t = {t, t} end json.encode(t)",
           "local t = {} for i = 1, 90 do t = {t, t} end return t",
           "json.decode('[' .. ('[],'):rep(20000) .. '1]')",
           "local function f() return 1 + f() end f()",
           "local t = {} setmetatable(t, {__call = t}) t()",
           "local t = {} for i = 1, 1e9 do t[i] = {} end",
       }) {
    EXPECT_THAT(Eval(std::string("local text = ('a'):rep(20000) "
                                 "local long = setmetatable({}, {__len = function() "
                                 "return 1 << 60 end}) local _ = nil; ") +
                     work),
                Exceeds(""))
        << work;
  }
  EXPECT_EQ(Eval("return (''):rep(math.maxinteger)"), "\"\"");
}

TEST_F(BudgetTest, ChargesForLongStrings) {
  for (const char* work :
       {"s:find('b', 1, true)", "s:upper()", "s:sub(2)", "s .. 'x'", "s:byte(1, 2000)",
        "utf8.len(s)", "utf8.offset(s, 19000)", "utf8.codepoint(s, 1, 2000)", "tonumber(s)",
        "('%.1s'):format(s)", "string.packsize(spaces)", "string.unpack(spaces, '')",
        "string.pack(spaces)", "base64.encode(s)", "base64.decode(spaces)", "json.encode(s)",
        "tx.space.s:put('', s)"}) {
    EXPECT_THAT(Eval(std::string("local s, spaces = ('a'):rep(20000), (' '):rep(20000) "
                                 "for i = 1, 100 do local _ = ") +
                     work + " end"),
                Exceeds("steps"))
        << work;
  }
}

TEST_F(BudgetTest, ArgumentsCountAgainstTheLimits) {
  const std::string text = '"' + std::string(300'000, 'x') + '"';
  EXPECT_THAT(Eval("return #args", text), Exceeds("steps"));
  limits_.steps = 1'000'000;
  EXPECT_THAT(Call("m.f", text), Exceeds("memory"));
  limits_ = {};
  EXPECT_EQ(Call("m.f", text), "300000");
}

TEST_F(BudgetTest, RecursionThroughCFunctionsFitsAThreadsStack) {
  limits_ = {};
  std::thread([&] {
    for (const char* step : {"('a'):gsub('.', f)", "table.sort({1, 2}, f)",
                             "tostring(setmetatable({}, {__tostring = f}))",
                             "etalon.read_only(f)()", "error(select(2, pcall(f)), 0)"}) {
      EXPECT_THAT(Eval(std::string("local function f() local _ = ") + step + " end f()"),
                  Fails("stack overflow"));
    }
  }).join();
}

TEST_F(BudgetTest, GarbageDoesNotCount) {
  limits_.steps = 1'000'000;
  EXPECT_EQ(Eval("local keep = ('k'):rep(60000) for i = 1, 50 do local s = ('x'):rep(30000) end "
                 "for i = 1, 20000 do local t = {i} end return #keep"),
            "60000");
}

TEST_F(BudgetTest, EarlierRunsNeitherCostNorEarnMemory) {
  limits_.steps = 1'000'000;
  ASSERT_EQ(Eval("local t = {} for i = 1, args do t[i] = ('x'):rep(1000) end return #t", "0"), "0");
  for (int run = 0; run < 5; ++run) {
    EXPECT_EQ(Call("m.f", "230"), "230");
    EXPECT_THAT(Call("m.f", "260"), Exceeds("memory"));
    EXPECT_EQ(Call("m.f", "100"), "100");
  }
}

TEST_F(BudgetTest, TheHeapShrinksAfterALargeRun) {
  Budget budget(clock_);
  lua_State* lua = budget.lua();
  for (const char* code : {"local function f() return 1 + f() end f()",
                           "local t = {} for i = 1, 1e9 do t[i] = 'key' .. i end", kHuge}) {
    ASSERT_EQ(luaL_loadstring(lua, code), LUA_OK);
    budget.Start({.memory_bytes = 2 << 20});
    EXPECT_NE(lua_pcall(lua, 0, 0, 0), LUA_OK);
    lua_settop(lua, 0);
    EXPECT_THAT(budget.Finish().ToString(), Exceeds("memory"));
    EXPECT_LT(budget.heap_bytes(), std::size_t{32} << 10) << code;
  }
}

// Memory runs out at a different allocation each time.
TEST_F(BudgetTest, StaysUsableWhereverMemoryRunsOut) {
  ASSERT_EQ(Load({{"lib", "return {words = function(s) return (s:gsub('%w+', '<%0>')) end}"},
                  {"m", R"(return {f = etalon.read_write(function(tx, args)
                     local t = {}
                     for k, v in tx.space.s:scan() do t[#t + 1] = k .. v end
                     pcall(tx.space.s.insert, tx.space.s, 'k', '')
                     table.insert(t, require('lib').words(args.text:rep(300)):sub(1, 3))
                     table.sort(t)
                     return json.decode(json.encode({list = t}))
                   end)})"}}),
            "");
  tx_.records[{"s", "alice", "k"}] = "v";
  const std::string expected = R"({"list":["<a>","kv"]})";
  int failures = 0;
  for (std::size_t bytes = 0; bytes < 10'000; bytes += 24) {
    limits_.memory_bytes = bytes;
    if (const std::string result = Call("m.f", R"({"text": "a "})"); result != expected) {
      ASSERT_THAT(result, Exceeds("memory")) << bytes;
      ++failures;
    }
  }
  EXPECT_GT(failures, 100);
  EXPECT_TRUE(status_.ok());
}

}  // namespace
}  // namespace etalon::function
