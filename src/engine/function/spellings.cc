#include "engine/function/spellings.h"

#include <cmath>

#include "engine/function/budget.h"
#include "engine/function/run_table.h"

namespace etalon::function {
namespace {

constexpr RunTable kSpellingsByTable("k");

// Unlike Lua's ==, this tells 1 from 1.0 and 0.0 from -0.0.
bool IsSameNumber(lua_State* lua, int a, int b) {
  return lua_rawequal(lua, a, b) != 0 && lua_isinteger(lua, a) == lua_isinteger(lua, b) &&
         std::signbit(lua_tonumber(lua, a)) == std::signbit(lua_tonumber(lua, b));
}

}  // namespace

void SetSpelling(lua_State* lua, int table, std::string_view token) {
  const int key = lua_gettop(lua);
  luaL_checkstack(lua, 4, nullptr);
  int spellings = PushSpellings(lua, table);
  if (spellings == 0 && !token.empty()) {
    kSpellingsByTable.Push(lua);
    lua_newtable(lua);
    spellings = lua_gettop(lua);
    lua_pushvalue(lua, table);
    lua_pushvalue(lua, spellings);
    lua_rawset(lua, spellings - 1);
  }
  if (spellings != 0) {
    lua_pushvalue(lua, key);
    if (token.empty()) {
      lua_pushnil(lua);
    } else {
      PushView(lua, token);
    }
    lua_rawset(lua, spellings);
  }
  lua_settop(lua, key - 1);
}

int PushSpellings(lua_State* lua, int table) {
  luaL_checkstack(lua, 2, nullptr);
  if (kSpellingsByTable.Find(lua)) {
    lua_pushvalue(lua, table);
    lua_rawget(lua, -2);
    lua_remove(lua, -2);
    if (lua_istable(lua, -1)) return lua_gettop(lua);
  }
  lua_pop(lua, 1);
  return 0;
}

std::optional<std::string_view> FindSpelling(lua_State* lua, int spellings, int value) {
  const int key = lua_gettop(lua);
  luaL_checkstack(lua, 1, nullptr);
  std::optional<std::string_view> found;
  if (lua_rawget(lua, spellings) == LUA_TSTRING) {
    Budget::Of(lua).Charge(5 + lua_rawlen(lua, key) / kScannedBytesPerStep);
    if (lua_stringtonumber(lua, lua_tostring(lua, key)) != 0 && IsSameNumber(lua, -1, value)) {
      found = ToView(lua, key);
    }
  }
  lua_settop(lua, key - 1);
  return found;
}

void ResetSpellings(lua_State* lua) { kSpellingsByTable.Reset(lua); }

}  // namespace etalon::function
