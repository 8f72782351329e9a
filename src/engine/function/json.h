// Converts between Lua values and JSON text, within the budget of the run.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "common/status.h"
#include "engine/function/lua_api.h"

namespace etalon::function {

inline constexpr std::size_t kMaxJsonDepth = 100;

// Pushes the table of the `json` library. The other functions need it to have been called once.
void PushJsonLibrary(lua_State* lua);

// Pushes the value of `text`. On INVALID_ARGUMENT, it pushes nothing. Decimals are rounded to
// floats, and the run gets the static `warning` if it encodes one of them with other digits.
Status DecodeJson(lua_State* lua, std::string_view text, std::string_view warning);

// Like DecodeJson, but accepts every number and keeps its text for EncodeJson: see long_number.h
// and spellings.h.
Status DecodeExactJson(lua_State* lua, std::string_view text);

// The value at `index` as JSON, with sorted keys. It calls no metamethods. OUT_OF_RANGE if the text
// would exceed `max_bytes`, and INVALID_ARGUMENT if JSON cannot represent the value.
Result<std::string> EncodeJson(lua_State* lua, int index, std::size_t max_bytes);

bool IsJsonNull(lua_State* lua, int index);

}  // namespace etalon::function
