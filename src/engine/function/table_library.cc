#include "engine/function/table_library.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <string_view>
#include <utility>

#include "engine/function/budget.h"
#include "engine/function/long_number.h"

namespace etalon::function {
namespace {

// Wraps around, as Lua's integers do.
lua_Integer Offset(lua_Integer index, lua_Unsigned distance) {
  return static_cast<lua_Integer>(static_cast<lua_Unsigned>(index) + distance);
}

lua_Unsigned Distance(lua_Integer from, lua_Integer to) {
  return static_cast<lua_Unsigned>(to) - static_cast<lua_Unsigned>(from);
}

// The length of the table in the first argument.
lua_Integer ListLength(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  return luaL_len(lua, 1);
}

// Copies `count` elements of the first argument to the table at `target`. The ranges may overlap.
void CopyElements(lua_State* lua, lua_Integer from, lua_Unsigned count, int target,
                  lua_Integer to) {
  Budget& budget = Budget::Of(lua);
  const bool backwards = to > from && Distance(from, to) < count;
  for (lua_Unsigned i = 0; i < count; ++i) {
    budget.Charge(1);
    const lua_Unsigned distance = backwards ? count - 1 - i : i;
    lua_geti(lua, 1, Offset(from, distance));
    lua_seti(lua, target, Offset(to, distance));
  }
}

int TableInsert(lua_State* lua) {
  const lua_Integer end = Offset(ListLength(lua), 1);
  lua_Integer position = end;
  if (lua_gettop(lua) == 3) {
    position = luaL_checkinteger(lua, 2);
    luaL_argcheck(lua, position >= 1 && position <= end, 2, "position out of bounds");
    CopyElements(lua, position, Distance(position, end), 1, Offset(position, 1));
  } else if (lua_gettop(lua) != 2) {
    Raise(lua, "table.insert takes two or three arguments");
  }
  lua_seti(lua, 1, position);
  return 0;
}

int TableRemove(lua_State* lua) {
  const lua_Integer length = ListLength(lua);
  const lua_Integer position = luaL_optinteger(lua, 2, length);
  luaL_argcheck(lua, position == length || (position >= 1 && position - 1 <= length), 2,
                "position out of bounds");
  lua_geti(lua, 1, position);
  if (position < length) CopyElements(lua, position + 1, Distance(position, length), 1, position);
  lua_pushnil(lua);
  lua_seti(lua, 1, std::max(position, length));
  return 1;
}

int TableMove(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const lua_Integer first = luaL_checkinteger(lua, 2);
  const lua_Integer last = luaL_checkinteger(lua, 3);
  const lua_Integer to = luaL_checkinteger(lua, 4);
  const int target = lua_isnoneornil(lua, 5) ? 1 : 5;
  luaL_checktype(lua, target, LUA_TTABLE);
  if (first <= last) {
    const lua_Unsigned span = Distance(first, last);
    luaL_argcheck(lua, span < static_cast<lua_Unsigned>(LUA_MAXINTEGER), 3, "range is too long");
    luaL_argcheck(lua, span <= Distance(to, LUA_MAXINTEGER), 4, "destination overflows");
    CopyElements(lua, first, span + 1, target, to);
  }
  lua_pushvalue(lua, target);
  return 1;
}

int TableConcat(lua_State* lua) {
  const lua_Integer length = ListLength(lua);
  const std::string_view separator = lua_isnoneornil(lua, 2) ? "" : CheckView(lua, 2);
  const lua_Integer first = luaL_optinteger(lua, 3, 1);
  const lua_Integer last = luaL_optinteger(lua, 4, length);
  luaL_Buffer out;
  luaL_buffinit(lua, &out);
  for (lua_Integer i = first; i <= last; ++i) {
    // Formatting a number takes much longer than copying a string.
    Budget::Of(lua).Charge(lua_geti(lua, 1, i) == LUA_TNUMBER ? 10 : 1);
    LongNumberToText(lua, -1);
    if (lua_isstring(lua, -1) == 0) {
      Raise(lua, fmt::format("table.concat: element {} is a {} value", i, luaL_typename(lua, -1)));
    }
    luaL_addvalue(&out);
    if (i == last) break;
    luaL_addlstring(&out, separator.data(), separator.size());
  }
  luaL_pushresult(&out);
  return 1;
}

int TableUnpack(lua_State* lua) {
  const lua_Integer first = luaL_optinteger(lua, 2, 1);
  const lua_Integer last = lua_isnoneornil(lua, 3) ? ListLength(lua) : luaL_checkinteger(lua, 3);
  if (first > last) return 0;
  const int count =
      static_cast<int>(std::min<lua_Unsigned>(Distance(first, last), LUAI_MAXSTACK)) + 1;
  luaL_checkstack(lua, count, "too many values to unpack");
  for (int i = 0; i < count; ++i) {
    Budget::Of(lua).Charge(1);
    lua_geti(lua, 1, first + i);
  }
  return count;
}

// The stack of table.sort: the list, the comparison or nil, and a copy of the elements.
constexpr int kSortComparison = 2;
constexpr int kSortCopy = 3;

bool SortsBefore(lua_State* lua, std::uint32_t left, std::uint32_t right) {
  const bool custom = !lua_isnil(lua, kSortComparison);
  if (custom) lua_pushvalue(lua, kSortComparison);
  lua_rawgeti(lua, kSortCopy, left);
  const bool strings = lua_rawgeti(lua, kSortCopy, right) == LUA_TSTRING && !custom;
  Budget::Of(lua).Charge(3 + (strings ? lua_rawlen(lua, -1) / kCopiedBytesPerStep : 0));
  if (custom) lua_call(lua, 2, 1);
  const int before = custom ? lua_toboolean(lua, -1) : lua_compare(lua, -2, -1, LUA_OPLT);
  lua_pop(lua, custom ? 1 : 2);
  return before != 0;
}

// A merge sort of indexes. std::stable_sort has undefined behavior if the comparison is
// inconsistent, which is up to the user.
int TableSort(lua_State* lua) {
  const lua_Integer length = ListLength(lua);
  if (length < 2) return 0;
  if (!lua_isnoneornil(lua, kSortComparison)) luaL_checktype(lua, kSortComparison, LUA_TFUNCTION);
  const auto count = static_cast<std::size_t>(length);
  Budget& budget = Budget::Of(lua);
  if (count > budget.limits().memory_bytes / sizeof(lua_Number)) budget.ExceedMemory();
  lua_settop(lua, kSortComparison);
  lua_createtable(lua, static_cast<int>(count), 0);
  CopyElements(lua, 1, count, kSortCopy, 1);

  auto* order =
      static_cast<std::uint32_t*>(lua_newuserdatauv(lua, 2 * count * sizeof(std::uint32_t), 0));
  std::uint32_t* merged = order + count;
  std::iota(order, order + count, 1);
  for (std::size_t width = 1; width < count; width *= 2) {
    for (std::size_t begin = 0; begin < count; begin += 2 * width) {
      const std::size_t middle = std::min(begin + width, count);
      const std::size_t end = std::min(middle + width, count);
      for (std::size_t left = begin, right = middle, out = begin; out < end; ++out) {
        const bool from_right =
            left == middle || (right < end && SortsBefore(lua, order[right], order[left]));
        merged[out] = order[from_right ? right++ : left++];
      }
    }
    std::swap(order, merged);
  }
  for (lua_Integer i = 0; i < length; ++i) {
    budget.Charge(1);
    lua_rawgeti(lua, kSortCopy, order[i]);
    lua_seti(lua, 1, i + 1);
  }
  return 0;
}

}  // namespace

void AddTableFunctions(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {{"concat", TableConcat}, {"insert", TableInsert},
                                     {"move", TableMove},     {"remove", TableRemove},
                                     {"sort", TableSort},     {"unpack", TableUnpack},
                                     {nullptr, nullptr}};
  luaL_setfuncs(lua, kFunctions, 0);
}

}  // namespace etalon::function
