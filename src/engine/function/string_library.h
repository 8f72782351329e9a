// The string functions whose running time Lua does not bound by the size of their result.
#pragma once

#include "engine/function/lua_api.h"

namespace etalon::function {

// Sets find, gmatch, gsub, match and rep in the table at the top.
void AddStringFunctions(lua_State* lua);

}  // namespace etalon::function
