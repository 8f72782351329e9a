#include <string>

#include "engine/function/testing/fixture.h"

namespace etalon::function {
namespace {

using SandboxTest = FunctionTest;

TEST_F(SandboxTest, LacksWhatReachesOutside) {
  for (const std::string name :
       {"io", "os", "debug", "package", "coroutine", "load", "loadstring", "loadfile", "dofile",
        "collectgarbage", "print", "warn", "string.dump", "('').dump", "_G.load"}) {
    EXPECT_EQ(Eval("return " + name + " == nil"), "true") << name;
  }
  EXPECT_THAT(Eval("setmetatable({}, {__gc = true})"), Fails("must not have __gc"));
  EXPECT_THAT(Eval("setmetatable({}, {__mode = 'k'})"), Fails("must not have __mode"));
  // Lua only looks for __gc when the metatable is set.
  EXPECT_EQ(Eval("local mt = {} setmetatable({}, mt) mt.__gc = function() tx.space.s:get('') end "
                 "for i = 1, 20 do local s = ('x'):rep(20000) end"),
            "null");
  interpreter_.reset();
  EXPECT_EQ(tx_.operations, 0);
}

TEST_F(SandboxTest, SharedObjectsCannotBeChanged) {
  for (const std::string object :
       {"string", "table", "math", "utf8", "json", "base64", "etalon", "etalon.strict",
        "json.decode_exact('1e400')", "json.null", "tx", "tx.space", "tx.space.s", "''"}) {
    for (const char* change : {"o.x = 1", "rawset(o, 'x', 1)", "setmetatable(o, {})",
                               "table.insert(o, 1)", "json.array(o)", "getmetatable(o).x = 1"}) {
      EXPECT_THAT(Eval("local o = " + object + " " + change), Fails("")) << object << change;
    }
  }
  EXPECT_THAT(Eval("function string.trim() end"), Fails("the library 'string' is read-only"));
  EXPECT_EQ(Eval("local _, e = pcall(tx.space.missing.get, tx.space.missing, '') "
                 "return {getmetatable(_G), getmetatable(json.array()), getmetatable(e)}"),
            "[false,false,false]");
  EXPECT_EQ(Eval("local names = {} for name in pairs(base64) do names[name] = true end "
                 "return {names, select(2, pairs(base64)) == nil}"),
            R"([{"decode":true,"encode":true},true])");
}

TEST_F(SandboxTest, NoStatePassesBetweenRuns) {
  ASSERT_EQ(Load({{"m", R"(
    local m, upvalue = {field = 0}, 0
    m.f = etalon.read_only(function(_, fail)
      upvalue, m.field, global = upvalue + 1, m.field + 1, (global or 0) + 1
      local result = {upvalue, m.field, global, type(string)}
      string, _G.type = nil, 1
      assert(not fail)
      _ENV = nil
      return result
    end)
    return m)"}}),
            "");
  for (int run = 0; run < 3; ++run) {
    EXPECT_EQ(Call("m.f"), R"([1,1,1,"userdata"])");
    EXPECT_THAT(Call("m.f", "true"), Fails("assertion failed"));
  }
}

TEST_F(SandboxTest, RandomNumbersFollowTheSeed) {
  const std::string first = Eval(
      "local t = {math.random(), math.random(0), math.random(1 << 40)} "
      "math.randomseed(5) return t");
  EXPECT_EQ(Call("m.f"), first);
  seed_ = 2;
  EXPECT_NE(Call("m.f"), first);
  EXPECT_EQ(
      Eval("local seen = {} for i = 1, 100 do local x = math.random() assert(x >= 0 and x < 1)"
           "seen[tostring(math.random(-1, 1))] = math.random(1) end "
           "math.random(math.mininteger, math.maxinteger) return seen"),
      R"({"-1":1,"0":1,"1":1})");
  EXPECT_THAT(Eval("math.random(2, 1)"), Fails("interval is empty"));
}

TEST_F(SandboxTest, ProtectedCallsCatchOrdinaryErrors) {
  EXPECT_EQ(Eval("return {pcall(math.max, 1, 2)}"), "[true,2]");
  EXPECT_EQ(Eval("return {pcall(error, {1})}"), "[false,[1]]");
  EXPECT_EQ(Eval("return {xpcall(table.unpack, error, {1, 2})}"), "[true,1,2]");
  EXPECT_EQ(Eval("return {xpcall(error, string.upper, 'a')}"), R"([false,"A"])");
  EXPECT_EQ(Eval("return (xpcall(error, function() error() end))"), "false");
}

TEST_F(SandboxTest, SortIsStableAndSurvivesAnyComparison) {
  EXPECT_EQ(Eval("local t = {'bb', 'c', 'aa', 'a', 'cc', 'b'} "
                 "table.sort(t, function(a, b) return #a < #b end) return table.concat(t, ' ')"),
            R"("c a b bb aa cc")");
  EXPECT_EQ(Eval("local t = {} for i = 1, 9 do t[i] = i end "
                 "table.sort(t, function() t[1] = nil return math.random(2) == 1 end) "
                 "table.sort(t) return t"),
            "[1,2,3,4,5,6,7,8,9]");
}

}  // namespace
}  // namespace etalon::function
