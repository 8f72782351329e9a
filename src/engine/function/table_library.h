// The table functions that loop over a range. An argument or a __len metamethod can make that range
// arbitrarily long, so these versions charge a step for each element.
#pragma once

#include "engine/function/lua_api.h"

namespace etalon::function {

// Sets concat, insert, move, remove, sort and unpack in the table at the top. Unlike Lua's, this
// sort is stable and does not depend on the clock.
void AddTableFunctions(lua_State* lua);

}  // namespace etalon::function
