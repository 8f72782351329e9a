// Remembers how the numbers in decoded tables were written, such as 19.90 for the float 19.9.
//
// The spellings are kept beside the tables, which stay plain, and are collected with them.
#pragma once

#include <optional>
#include <string_view>

#include "engine/function/lua_api.h"

namespace etalon::function {

// Pops a key, and sets the spelling of that member of the table at the absolute index `table`. An
// empty `token` removes it.
void SetSpelling(lua_State* lua, int table, std::string_view token);

// Pushes the spellings of the table at the absolute index `table` and returns their index. If it
// has none, pushes nothing and returns 0.
int PushSpellings(lua_State* lua, int table);

// Pops a key. Returns its spelling if that still denotes the number at `value`. The indexes are
// absolute, and the view is valid while Lua holds the spellings.
std::optional<std::string_view> FindSpelling(lua_State* lua, int spellings, int value);

// Ends a run. Never raises.
void ResetSpellings(lua_State* lua);

}  // namespace etalon::function
