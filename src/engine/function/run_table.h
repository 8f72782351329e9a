// A weak Lua table that C code keeps for the length of one run.
#pragma once

#include "engine/function/lua_api.h"

namespace etalon::function {

// The table is created on demand, so it counts against the memory of the run that needs it. The
// address of this object is its key in the registry, so the object must be static.
class RunTable {
 public:
  // `mode` is the __mode of the table.
  explicit constexpr RunTable(const char* mode) : mode_(mode) {}

  // Pushes the table and returns true if it exists. Otherwise it pushes nil.
  bool Find(lua_State* lua) const {
    return lua_rawgetp(lua, LUA_REGISTRYINDEX, this) == LUA_TTABLE;
  }

  // Pushes the table, which it creates if necessary. It needs three stack slots.
  void Push(lua_State* lua) const {
    if (Find(lua)) return;
    lua_pop(lua, 1);
    lua_newtable(lua);
    lua_createtable(lua, 0, 1);
    lua_pushstring(lua, mode_);
    lua_setfield(lua, -2, "__mode");
    lua_setmetatable(lua, -2);
    lua_pushvalue(lua, -1);
    lua_rawsetp(lua, LUA_REGISTRYINDEX, this);
  }

  // Drops the table. Never raises, because Lua allocates nothing to store nil.
  void Reset(lua_State* lua) const {
    lua_pushnil(lua);
    lua_rawsetp(lua, LUA_REGISTRYINDEX, this);
  }

 private:
  const char* mode_;
};

}  // namespace etalon::function
