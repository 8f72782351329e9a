// The sandbox's find, match, gmatch and gsub return what Lua's own functions do. The input has up
// to four lines: a pattern, a subject, a replacement, and a start position or a count.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/check.h"
#include "engine/function/string_library.h"
#include "fuzz/lua_run.h"

namespace etalon::function {
namespace {

// With a longer pattern, Lua's matcher could reach its recursion limit of 200.
constexpr std::size_t kMaxLineBytes = 128;

// Each function returns all results of one library call as a string.
constexpr char kCalls[] = R"(
  local function show(...) return ("%q,"):rep(select("#", ...)):format(...) end
  local function integer(text) return tonumber(text, 10) end
  function find(lib, p, s, r, n) return show(lib.find(s, p, integer(n), r == "plain")) end
  function match(lib, p, s, r, n) return show(lib.match(s, p, integer(n))) end
  function gsub(lib, p, s, r, n) return show(lib.gsub(s, p, r == "" and show or r, integer(n))) end
  function gmatch(lib, p, s, r, n)
    local all = ""
    for a, b, c in lib.gmatch(s, p, integer(n)) do all = all .. show(a, b, c) end
    return all
  end
)";

struct Case {
  std::string_view pattern;
  std::string_view subject;
  std::string_view replacement;
  std::string_view number;
};

std::string_view TakeLine(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(line.size() + 1, text.size()));
  return line.substr(0, kMaxLineBytes);
}

LuaRun::Body CallOf(const char* library, const char* function, const Case& test) {
  return [=](lua_State* lua) {
    lua_getglobal(lua, function);
    lua_getglobal(lua, library);
    for (const auto text : {test.pattern, test.subject, test.replacement, test.number}) {
      PushView(lua, text);
    }
    lua_call(lua, 5, 1);
    return std::string(ToView(lua, -1));
  };
}

void Compare(LuaRun& run, const char* function, const Case& test) {
  // Lua's matcher cannot be interrupted. It backtracks in the same order as ours, so it runs only
  // if ours has finished in few steps, or on a tiny input.
  const auto ours =
      run.Call({.steps = 20'000, .memory_bytes = 256U << 10}, CallOf("sandbox", function, test));
  if (ours.status().reason() == Reason::kFunctionLimit) return;
  if (ours.status().message().find("malformed pattern") != std::string::npos) {
    // Lua notices a fault only when it gets there, but it cannot match past one.
    if (test.pattern.size() > 12 || test.subject.size() > 8) return;
    const auto theirs = run.Call({}, CallOf("string", "match", test));
    ETALON_CHECK(!theirs.ok() || *theirs == "nil,", "a valid pattern was rejected");
    return;
  }
  const auto theirs = run.Call({}, CallOf("string", function, test));
  ETALON_CHECK(ours.ok() == theirs.ok(),
               ours.status().ToString() + " instead of " + theirs.status().ToString());
  ETALON_CHECK(!ours.ok() || *ours == *theirs, *ours + " instead of " + *theirs);
  ETALON_CHECK(ours.ok() || std::string_view(function) == "gsub", ours.status().ToString());
}

void CheckPattern(std::string_view text) {
  const Case test{TakeLine(text), TakeLine(text), TakeLine(text), TakeLine(text)};
  LuaRun run;
  lua_State* lua = run.lua();
  luaL_requiref(lua, LUA_GNAME, luaopen_base, 1);
  luaL_requiref(lua, LUA_STRLIBNAME, luaopen_string, 1);
  lua_newtable(lua);
  AddStringFunctions(lua);
  lua_setglobal(lua, "sandbox");
  ETALON_CHECK(luaL_loadstring(lua, kCalls) == LUA_OK, ToView(lua, -1));
  lua_call(lua, 0, 0);
  for (const char* function : {"find", "match", "gmatch", "gsub"}) Compare(run, function, test);
}

}  // namespace
}  // namespace etalon::function

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  etalon::function::CheckPattern({reinterpret_cast<const char*>(data), size});
  return 0;
}
