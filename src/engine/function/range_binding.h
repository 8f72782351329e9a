// The methods of a space that take a range of keys (docs/reference/lua.md).
#pragma once

#include "engine/function/lua_api.h"

namespace etalon::function {

// Both need the upvalue of CurrentTransaction.
int SpaceScan(lua_State* lua);
int SpaceDeleteRange(lua_State* lua);

}  // namespace etalon::function
