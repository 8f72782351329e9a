#include "engine/function/sandbox.h"

#include <absl/strings/escaping.h>
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "engine/function/budget.h"
#include "engine/function/json.h"
#include "engine/function/long_number.h"
#include "engine/function/string_library.h"
#include "engine/function/table_library.h"

namespace etalon::function {
namespace {

// Unwinding a C++ exception takes microseconds.
constexpr std::uint64_t kStepsPerCaughtError = 300;

// What a call of a standard function costs, besides the memory it allocates.
using Cost = std::uint64_t (*)(lua_State* lua);

std::size_t StringSize(lua_State* lua, int index) {
  return lua_type(lua, index) == LUA_TSTRING ? lua_rawlen(lua, index) : 0;
}

std::uint64_t PerArgument(lua_State* lua) { return lua_gettop(lua); }

std::uint64_t ScansFirstArgument(lua_State* lua) {
  return StringSize(lua, 1) / kScannedBytesPerStep;
}

std::uint64_t InterpretsFormat(lua_State* lua) { return StringSize(lua, 1); }

std::uint64_t FormatsArguments(lua_State* lua) {
  std::uint64_t steps = 0;
  for (int i = lua_gettop(lua); i > 0; --i) steps += 10 + StringSize(lua, i) / kScannedBytesPerStep;
  return steps;
}

// utf8.offset(s, n) passes n characters.
std::uint64_t SkipsCharacters(lua_State* lua) {
  const double characters = std::abs(static_cast<double>(lua_tointeger(lua, 2)));
  return static_cast<std::uint64_t>(std::min(characters, static_cast<double>(StringSize(lua, 1)))) /
         kScannedBytesPerStep;
}

// Calls the C function in the first upvalue within this frame, so its error messages are unchanged.
int CallWrapped(lua_State* lua) { return lua_tocfunction(lua, lua_upvalueindex(1))(lua); }

template <Cost kCost>
int Metered(lua_State* lua) {
  Budget& budget = Budget::Of(lua);
  budget.Charge(kCost(lua));
  const int results = CallWrapped(lua);
  budget.Charge(results);
  return results;
}

template <lua_CFunction kCall>
int AcceptingLongNumbers(lua_State* lua) {
  for (int i = lua_gettop(lua); i > 0; --i) LongNumberToText(lua, i);
  return kCall(lua);
}

// Makes `type` and `math.type` take a long number for a float, as arithmetic does.
int TypeOfLongNumber(lua_State* lua) {
  if (LongNumberText(lua, 1)) {
    lua_pushnumber(lua, 0);
    lua_replace(lua, 1);
  }
  return CallWrapped(lua);
}

// Pushes a standard library, and above it an empty table for the part that modules get.
void OpenLibrary(lua_State* lua, lua_CFunction open) {
  lua_pushcfunction(lua, open);
  lua_call(lua, 0, 1);
  lua_newtable(lua);
}

// Copies members between the tables of OpenLibrary, optionally wrapped in a caller of CallWrapped.
void Allow(lua_State* lua, std::initializer_list<const char*> names,
           lua_CFunction wrapper = nullptr) {
  for (const char* name : names) {
    lua_getfield(lua, -2, name);
    if (wrapper != nullptr) lua_pushcclosure(lua, wrapper, 1);
    lua_setfield(lua, -2, name);
  }
}

// Ends OpenLibrary: stores the library in the table below.
void CloseLibrary(lua_State* lua, const char* name) {
  lua_remove(lua, -2);
  FreezeLibrary(lua, name);
  lua_setfield(lua, -2, name);
}

int RejectAssignment(lua_State* lua) {
  Raise(lua, fmt::format("the library '{}' is read-only", ToView(lua, lua_upvalueindex(1))));
}

int NextMember(lua_State* lua) {
  lua_settop(lua, 2);
  return lua_next(lua, lua_upvalueindex(1)) != 0 ? 2 : 0;
}

int PushUpvalue(lua_State* lua) {
  lua_pushvalue(lua, lua_upvalueindex(1));
  return 1;
}

// The stack holds a placeholder, and above it the results or the error.
int FinishProtectedCall(lua_State* lua, int status) {
  // This raises again if the run has failed.
  Budget::Of(lua).Charge(status == LUA_OK ? 1 : kStepsPerCaughtError);
  luaL_checkstack(lua, 1, nullptr);
  lua_pushboolean(lua, status == LUA_OK ? 1 : 0);
  lua_replace(lua, 1);
  return lua_gettop(lua);
}

int ProtectedCall(lua_State* lua) {
  luaL_checkany(lua, 1);
  lua_pushnil(lua);
  lua_insert(lua, 1);
  return FinishProtectedCall(lua, lua_pcall(lua, lua_gettop(lua) - 2, LUA_MULTRET, 0));
}

// Lua calls the handler of an error in a hook with hooks disabled, so the user's handler could loop
// forever. Hooks only raise errors once the run has failed.
int GuardedHandler(lua_State* lua) {
  if (Budget::Of(lua).failed()) return 1;
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, 1, 1);
  return 1;
}

int ProtectedCallWithHandler(lua_State* lua) {
  luaL_checktype(lua, 2, LUA_TFUNCTION);
  lua_pushvalue(lua, 2);
  lua_pushcclosure(lua, GuardedHandler, 1);
  lua_copy(lua, 1, 2);
  lua_replace(lua, 1);
  return FinishProtectedCall(lua, lua_pcall(lua, lua_gettop(lua) - 2, LUA_MULTRET, 1));
}

// Finalizers run without hooks, and possibly during another run. Weak tables would reveal when the
// collector runs.
int SetMetatable(lua_State* lua) {
  if (lua_istable(lua, 2)) {
    for (const char* field : {"__gc", "__mode"}) {
      lua_pushstring(lua, field);
      if (lua_rawget(lua, 2) != LUA_TNIL) {
        Raise(lua, fmt::format("a metatable must not have {} in a stored function", field));
      }
      lua_pop(lua, 1);
    }
  }
  return CallWrapped(lua);
}

int MathRandom(lua_State* lua) {
  Random& random = BoundObject<Random>(lua);
  const int arguments = lua_gettop(lua);
  if (arguments == 0) {
    lua_pushnumber(lua, static_cast<double>(random.Next() >> 11) * 0x1p-53);
    return 1;
  }
  if (arguments > 2) Raise(lua, "math.random takes at most two arguments");
  const lua_Integer low = arguments == 2 ? luaL_checkinteger(lua, 1) : 1;
  const lua_Integer high = luaL_checkinteger(lua, arguments);
  luaL_argcheck(lua, low <= high || (arguments == 1 && high == 0), arguments, "interval is empty");
  // The count wraps to 0 for the whole range, which math.random(0) also stands for.
  const std::uint64_t count = static_cast<std::uint64_t>(high) - low + 1;
  const std::uint64_t offset = count == 0 ? random.Next() : random.Below(count);
  lua_pushinteger(lua, static_cast<lua_Integer>(low + offset));
  return 1;
}

int MathRandomSeed(lua_State* lua) {
  if (lua_gettop(lua) > 0) BoundObject<Random>(lua) = Random(luaL_checkinteger(lua, 1));
  return 0;
}

int Base64Encode(lua_State* lua) {
  const std::string_view bytes = CheckView(lua, 1);
  Budget::Of(lua).Charge(bytes.size() / kScannedBytesPerStep + 1);
  PushView(lua, absl::Base64Escape({bytes.data(), bytes.size()}));
  return 1;
}

int Base64Decode(lua_State* lua) {
  const std::string_view text = CheckView(lua, 1);
  Budget::Of(lua).Charge(text.size() / kScannedBytesPerStep + 1);
  std::string bytes;
  if (!absl::Base64Unescape({text.data(), text.size()}, &bytes)) {
    Raise(lua, "base64.decode: the text is not base64");
  }
  PushView(lua, bytes);
  return 1;
}

void AddStringLibrary(lua_State* lua) {
  OpenLibrary(lua, luaopen_string);
  Allow(lua, {"len", "sub"});
  Allow(lua, {"byte", "char"}, Metered<PerArgument>);
  Allow(lua, {"lower", "reverse", "upper"}, Metered<ScansFirstArgument>);
  Allow(lua, {"packsize", "unpack"}, Metered<InterpretsFormat>);
  Allow(lua, {"format", "pack"}, AcceptingLongNumbers<Metered<FormatsArguments>>);
  AddStringFunctions(lua);

  // Methods of strings must lead to the same functions, and their metatable must be out of reach.
  lua_pushliteral(lua, "");
  lua_getmetatable(lua, -1);
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  lua_pushboolean(lua, 0);
  lua_setfield(lua, -2, "__metatable");
  lua_pop(lua, 2);
  CloseLibrary(lua, "string");
}

}  // namespace

void PushGlobals(lua_State* lua, Random& random) {
  OpenLibrary(lua, luaopen_base);
  Allow(lua, {"_VERSION", "assert", "error", "getmetatable", "ipairs", "next", "pairs", "rawequal",
              "rawget", "rawlen", "rawset"});
  Allow(lua, {"type"}, TypeOfLongNumber);
  Allow(lua, {"select"}, Metered<PerArgument>);
  Allow(lua, {"tonumber"}, AcceptingLongNumbers<Metered<ScansFirstArgument>>);
  Allow(lua, {"tostring"}, Metered<FormatsArguments>);
  Allow(lua, {"setmetatable"}, SetMetatable);
  constexpr luaL_Reg kCalls[] = {
      {"pcall", ProtectedCall}, {"xpcall", ProtectedCallWithHandler}, {nullptr, nullptr}};
  luaL_setfuncs(lua, kCalls, 0);
  lua_remove(lua, -2);
  // Lua's own globals, with `load` and the rest, become garbage.
  lua_newtable(lua);
  lua_rawseti(lua, LUA_REGISTRYINDEX, LUA_RIDX_GLOBALS);

  AddStringLibrary(lua);

  OpenLibrary(lua, luaopen_table);
  Allow(lua, {"pack"}, Metered<PerArgument>);
  AddTableFunctions(lua);
  CloseLibrary(lua, "table");

  OpenLibrary(lua, luaopen_math);
  Allow(lua, {"huge", "maxinteger", "mininteger", "pi", "tointeger", "ult"});
  Allow(lua,
        {"abs", "acos", "asin", "atan", "ceil", "cos", "deg", "exp", "floor", "fmod", "log", "modf",
         "rad", "sin", "sqrt", "tan"},
        AcceptingLongNumbers<CallWrapped>);
  Allow(lua, {"type"}, TypeOfLongNumber);
  Allow(lua, {"max", "min"}, Metered<PerArgument>);
  SetBoundFunction(lua, "random", MathRandom, &random);
  SetBoundFunction(lua, "randomseed", MathRandomSeed, &random);
  CloseLibrary(lua, "math");

  OpenLibrary(lua, luaopen_utf8);
  Allow(lua, {"charpattern", "codes"});
  Allow(lua, {"char", "codepoint"}, Metered<PerArgument>);
  Allow(lua, {"len"}, Metered<ScansFirstArgument>);
  Allow(lua, {"offset"}, Metered<SkipsCharacters>);
  CloseLibrary(lua, "utf8");

  PushJsonLibrary(lua);
  FreezeLibrary(lua, "json");
  lua_setfield(lua, -2, "json");

  constexpr luaL_Reg kBase64[] = {
      {"decode", Base64Decode}, {"encode", Base64Encode}, {nullptr, nullptr}};
  lua_newtable(lua);
  luaL_setfuncs(lua, kBase64, 0);
  FreezeLibrary(lua, "base64");
  lua_setfield(lua, -2, "base64");
}

void FreezeLibrary(lua_State* lua, const char* name) {
  const int members = lua_gettop(lua);
  lua_newuserdatauv(lua, 0, 0);
  PushSealedMetatable(lua, fmt::format("library {}", name).c_str());
  lua_pushvalue(lua, members);
  lua_setfield(lua, -2, "__index");
  lua_pushstring(lua, name);
  lua_pushcclosure(lua, RejectAssignment, 1);
  lua_setfield(lua, -2, "__newindex");
  lua_pushvalue(lua, members);
  lua_pushcclosure(lua, NextMember, 1);
  lua_pushcclosure(lua, PushUpvalue, 1);
  lua_setfield(lua, -2, "__pairs");
  lua_setmetatable(lua, -2);
  lua_replace(lua, members);
}

}  // namespace etalon::function
