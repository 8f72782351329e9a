// A long number is a JSON number that neither a Lua integer nor a float can hold.
//
// It is an immutable userdata with the number's text, so it stays exact wherever it is copied.
// Comparisons are exact, and arithmetic uses the nearest float.
#pragma once

#include <optional>
#include <string_view>

#include "engine/function/lua_api.h"

namespace etalon::function {

// Must be called once before the other functions.
void RegisterLongNumbers(lua_State* lua);

// Pushes the JSON number `token`. Equal texts give the same object, so it can be a key of a table.
void PushLongNumber(lua_State* lua, std::string_view token, double nearest);

// The text of the value at `index` if it is a long number, valid while Lua holds that.
std::optional<std::string_view> LongNumberText(lua_State* lua, int index);

// Replaces a long number at `index` with its text, which Lua's libraries accept as a number.
void LongNumberToText(lua_State* lua, int index);

// Ends a run. Never raises.
void ResetLongNumbers(lua_State* lua);

}  // namespace etalon::function
