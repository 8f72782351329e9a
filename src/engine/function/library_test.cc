// Compares our string and table functions with Lua's own on random arguments.
#include <string>

#include "engine/function/budget.h"
#include "engine/function/string_library.h"
#include "engine/function/table_library.h"
#include "engine/function/testing/fixture.h"

namespace etalon::function {
namespace {

constexpr char kHelpers[] = R"(
  math.randomseed(27)
  function pick(list) return list[math.random(#list)] end
  function join(parts, most)
    local text = ""
    for _ = 1, math.random(0, most) do text = text .. pick(parts) end
    return text
  end
  function show(...)
    local text = ""
    for i = 1, select("#", ...) do
      local value = select(i, ...)
      if type(value) == "table" then value = show(table.unpack(value, -4, 14)) end
      text = text .. (type(value) == "function" and "f" or ("%q"):format(value)) .. " "
    end
    return text
  end
  compared = 0
  -- Lua only reports a malformed pattern if matching gets that far. We always do.
  function compare(run, theirs, ...)
    local expected, actual = table.pack(pcall(run, theirs, ...)), table.pack(pcall(run, ours, ...))
    if not actual[1] and (not expected[1] or actual[2]:find("malformed pattern")) then return end
    expected = show(table.unpack(expected, 1, expected.n))
    actual = show(table.unpack(actual, 1, actual.n))
    assert(expected == actual, show(...) .. "gives " .. actual .. "but Lua gives " .. expected)
    compared = compared + 1
  end
  function call(library, name, ...) return library[name](...) end
)";

class LibraryTest : public FunctionTest {
 protected:
  // Runs `script` with Lua's own libraries, and our functions in `ours`. Returns how many calls
  // succeeded.
  lua_Integer Compare(const std::string& script) {
    Budget budget(clock_);
    lua_State* lua = budget.lua();
    constexpr luaL_Reg kLibraries[] = {{LUA_GNAME, luaopen_base},
                                       {LUA_MATHLIBNAME, luaopen_math},
                                       {LUA_STRLIBNAME, luaopen_string},
                                       {LUA_TABLIBNAME, luaopen_table}};
    for (const luaL_Reg& library : kLibraries) {
      luaL_requiref(lua, library.name, library.func, 1);
      lua_pop(lua, 1);
    }
    lua_newtable(lua);
    AddStringFunctions(lua);
    AddTableFunctions(lua);
    lua_setglobal(lua, "ours");
    budget.Start({.steps = 1'000'000'000});
    if (luaL_dostring(lua, (kHelpers + script + " return compared").c_str())) {
      ADD_FAILURE() << ToView(lua, -1) << budget.Finish().ToString();
    }
    return lua_tointeger(lua, -1);
  }
};

constexpr char kComparePatterns[] = R"lua(
  local function all(library, ...)
    local text = ""
    for a, b in library.gmatch(...) do text = text .. show(a, b) end
    return text
  end
  local replacements = {"", "<%0>", "%1%%", "%2", "%", 7, {a = "A", b = false, [1] = 1.5, ab = {}},
                        function(a, b) return b or a == "a" and "!" end}
  for _ = 1, 1500 do
    local pattern, start = make_pattern(), pick({1, 1, 1, 0, 2, -2, -20, 5, 20})
    local subject = join({"a", "a", "b", "ab", "1", " ", "(", ")", "-", "]", "^", "%", "\0", "\xe9"}, 8)
    compare(call, string, "find", subject, pattern, start, math.random(8) == 1)
    compare(call, string, "match", subject, pattern, start)
    compare(call, string, "gsub", subject, pattern, pick(replacements), pick({99, 99, 2, 0, -1}))
    compare(all, string, subject, pattern, start)
  end
)lua";

TEST_F(LibraryTest, WellFormedPatternsMatchAsInLua) {
  EXPECT_GT(Compare(std::string(R"lua(
    local classes = {"a", "b", ".", ".", "%a", "%D", "%s", "%p", "%(", "[ab]", "[^a]", "[a-c%d]",
                     "[]-]", "[^%w]", "[\0-\xff]", "\0"}
    local function items(most)
      local text = ""
      for _ = 1, math.random(0, most) do
        local kind = math.random(10)
        if kind <= 7 then text = text .. pick(classes) .. pick({"", "?", "*", "+", "-"})
        elseif kind == 8 then text = text .. pick({"()", "%b()", "%baa", "%f[%w]", "%f[%W]"})
        else text = text .. "(" .. items(most - 1) .. ")" end
      end
      return text
    end
    function make_pattern()
      local body = items(3)
      if body:find("^%(") then body = body .. pick({"", "%1"}) end
      local pattern = pick({"", "", "^"}) .. body .. pick({"", "", "$"})
      ours.match("", pattern)
      return pattern
    end )lua") + kComparePatterns),
            5000);
}

TEST_F(LibraryTest, ArbitraryPatternsMatchAsInLua) {
  EXPECT_GT(Compare(std::string(R"lua(
    function make_pattern()
      local parts = {"a", "b", "f", "1", "0", "%", "[", "]", "^", "$", "(", ")", "-", "*", "+", "?", "."}
      return math.random(3) == 1 and "[" .. join(parts, 5) .. "]" or join(parts, 5)
    end )lua") + kComparePatterns),
            3000);
}

TEST_F(LibraryTest, EveryClassHasLuasMembers) {
  EXPECT_EQ(Compare(R"(
    local bytes = ""
    for c = 0, 255 do bytes = bytes .. string.char(c) end
    for c = 0, 255 do compare(call, string, "gsub", bytes, "[%" .. string.char(c) .. "]", "") end)"),
            256);
}

TEST_F(LibraryTest, TableFunctionsAndRepBehaveAsInLua) {
  EXPECT_GT(Compare(R"(
    local function apply(library, name, list, ...)
      local copy = {table.unpack(list)}
      return show(library[name](copy, ...)), copy
    end
    for _ = 1, 200 do
      local list = {}
      for i = 1, math.random(0, 7) do list[i] = math.random(20) end
      local a, b, c = math.random(-1, 8), math.random(-1, 8), math.random(-1, 6)
      compare(apply, table, "insert", list, a)
      compare(apply, table, "insert", list, a, "x")
      compare(apply, table, "remove", list)
      compare(apply, table, "remove", list, a)
      compare(apply, table, "move", list, a, b, c)
      compare(apply, table, "concat", list)
      compare(apply, table, "concat", list, ", ", a, b)
      compare(apply, table, "unpack", list, a, b)
      compare(apply, table, "sort", list)
      compare(apply, table, "sort", list, function(x, y) return x > y end)
      compare(call, string, "rep", join({"a", "b"}, 3), a, join({",", " "}, 2))
    end
    local most, least = math.maxinteger, math.mininteger
    compare(apply, table, "move", {1, 2}, 1, 2, most)
    compare(apply, table, "move", {1, 2}, least, most, 1)
    compare(apply, table, "move", {1, 2}, most - 1, most, 1)
    compare(apply, table, "unpack", {}, most, most)
    compare(apply, table, "unpack", {}, least, most)
    compare(apply, table, "remove", {}, least))"),
            1800);
}

TEST_F(LibraryTest, ExplainsMalformedPatterns) {
  EXPECT_THAT(Eval("('a'):find('b[')"), Fails("m.lua:1: malformed pattern: a '[' is not closed"));
  EXPECT_THAT(Eval("('a'):find('(%1)')"), Fails("'%1' names no finished capture"));
  EXPECT_THAT(Eval("('a'):find(('()'):rep(33))"), Fails("more than 32 captures"));
  EXPECT_THAT(Eval("('a'):find(('.'):rep(1025))"), Fails("more than 1024 items"));
}

}  // namespace
}  // namespace etalon::function
