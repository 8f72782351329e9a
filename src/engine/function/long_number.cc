#include "engine/function/long_number.h"

#include <fmt/format.h>

#include <cmath>
#include <compare>
#include <cstdint>
#include <new>
#include <string>

#include "engine/function/budget.h"
#include "engine/function/number_text.h"
#include "engine/function/run_table.h"

namespace etalon::function {
namespace {

constexpr char kLongNumberMetatable[] = "long number";
constexpr RunTable kLongNumbersByText("v");
constexpr std::uint64_t kStepsPerLongOperand = 10;

// Null unless the value is a long number.
const double* NearestFloat(lua_State* lua, int index) {
  if (lua_type(lua, index) != LUA_TUSERDATA) return nullptr;
  luaL_checkstack(lua, 2, nullptr);
  return static_cast<const double*>(luaL_testudata(lua, index, kLongNumberMetatable));
}

// Lua passes the operand of a unary operator twice.
template <int kOperator>
int LongArithmetic(lua_State* lua) {
  Budget::Of(lua).Charge(kStepsPerLongOperand);
  for (const int operand : {1, 2}) {
    if (const double* nearest = NearestFloat(lua, operand)) {
      lua_pushnumber(lua, *nearest);
    } else {
      lua_pushvalue(lua, operand);
    }
  }
  lua_arith(lua, kOperator);
  return 1;
}

// Returns nothing for NaN and infinity. A float counts as the number that json.encode writes.
std::optional<Decimal> ComparedValue(lua_State* lua, int index) {
  const std::optional<std::string_view> text = LongNumberText(lua, index);
  Budget::Of(lua).Charge(kStepsPerLongOperand + text.value_or("").size() / kScannedBytesPerStep);
  if (text) return Decimal::Parse(*text);
  if (lua_type(lua, index) != LUA_TNUMBER) {
    Raise(lua, fmt::format("attempt to compare number with {}", luaL_typename(lua, index)));
  }
  if (lua_isinteger(lua, index) != 0) {
    return Decimal::Parse(std::to_string(lua_tointeger(lua, index)));
  }
  const double value = lua_tonumber(lua, index);
  return std::isfinite(value) ? Decimal::Parse(FloatText(value)) : std::nullopt;
}

std::partial_ordering CompareOperands(lua_State* lua) {
  const std::optional<Decimal> left = ComparedValue(lua, 1);
  const std::optional<Decimal> right = ComparedValue(lua, 2);
  if (left && right) return *left <=> *right;
  // All finite numbers compare alike with NaN and infinity.
  return (left ? 0.0 : lua_tonumber(lua, 1)) <=> (right ? 0.0 : lua_tonumber(lua, 2));
}

int LongLess(lua_State* lua) {
  lua_pushboolean(lua, std::is_lt(CompareOperands(lua)) ? 1 : 0);
  return 1;
}

int LongLessOrEqual(lua_State* lua) {
  lua_pushboolean(lua, std::is_lteq(CompareOperands(lua)) ? 1 : 0);
  return 1;
}

int LongEqual(lua_State* lua) {
  const bool both = NearestFloat(lua, 1) != nullptr && NearestFloat(lua, 2) != nullptr;
  lua_pushboolean(lua, both && std::is_eq(CompareOperands(lua)) ? 1 : 0);
  return 1;
}

int LongConcat(lua_State* lua) {
  LongNumberToText(lua, 1);
  LongNumberToText(lua, 2);
  lua_concat(lua, 2);
  return 1;
}

int LongToString(lua_State* lua) {
  LongNumberToText(lua, 1);
  return 1;
}

}  // namespace

void RegisterLongNumbers(lua_State* lua) {
  constexpr luaL_Reg kMetamethods[] = {{"__add", LongArithmetic<LUA_OPADD>},
                                       {"__sub", LongArithmetic<LUA_OPSUB>},
                                       {"__mul", LongArithmetic<LUA_OPMUL>},
                                       {"__div", LongArithmetic<LUA_OPDIV>},
                                       {"__idiv", LongArithmetic<LUA_OPIDIV>},
                                       {"__mod", LongArithmetic<LUA_OPMOD>},
                                       {"__pow", LongArithmetic<LUA_OPPOW>},
                                       {"__unm", LongArithmetic<LUA_OPUNM>},
                                       {"__lt", LongLess},
                                       {"__le", LongLessOrEqual},
                                       {"__eq", LongEqual},
                                       {"__concat", LongConcat},
                                       {"__tostring", LongToString},
                                       {nullptr, nullptr}};
  PushSealedMetatable(lua, kLongNumberMetatable);
  luaL_setfuncs(lua, kMetamethods, 0);
  lua_pop(lua, 1);
}

void PushLongNumber(lua_State* lua, std::string_view token, double nearest) {
  luaL_checkstack(lua, 5, nullptr);
  PushView(lua, token);
  const int text = lua_gettop(lua);
  const int known = text + 1;
  kLongNumbersByText.Push(lua);
  lua_pushvalue(lua, text);
  if (lua_rawget(lua, known) == LUA_TNIL) {
    lua_pop(lua, 1);
    new (lua_newuserdatauv(lua, sizeof(double), 1)) double(nearest);
    luaL_setmetatable(lua, kLongNumberMetatable);
    lua_pushvalue(lua, text);
    lua_setiuservalue(lua, -2, 1);
    lua_pushvalue(lua, text);
    lua_pushvalue(lua, -2);
    lua_rawset(lua, known);
  }
  lua_replace(lua, text);
  lua_settop(lua, text);
}

std::optional<std::string_view> LongNumberText(lua_State* lua, int index) {
  if (NearestFloat(lua, index) == nullptr) return std::nullopt;
  lua_getiuservalue(lua, index, 1);
  const std::string_view text = ToView(lua, -1);
  lua_pop(lua, 1);
  return text;
}

void LongNumberToText(lua_State* lua, int index) {
  if (NearestFloat(lua, index) == nullptr) return;
  index = lua_absindex(lua, index);
  lua_getiuservalue(lua, index, 1);
  lua_replace(lua, index);
  Budget::Of(lua).Charge(kStepsPerLongOperand + lua_rawlen(lua, index) / kScannedBytesPerStep);
}

void ResetLongNumbers(lua_State* lua) { kLongNumbersByText.Reset(lua); }

}  // namespace etalon::function
