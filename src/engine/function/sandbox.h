// The globals that modules see: a safe part of Lua's standard library, json and base64.
#pragma once

#include "common/random.h"
#include "engine/function/lua_api.h"

namespace etalon::function {

// Pushes a table of the globals. It outlives runs, so Lua code must only reach it through __index.
// math.random draws from `random`, which outlives the state.
void PushGlobals(lua_State* lua, Random& random);

// Replaces the table at the top with a read-only view of it. The view is a userdata, so that not
// even rawset can change it.
void FreezeLibrary(lua_State* lua, const char* name);

}  // namespace etalon::function
