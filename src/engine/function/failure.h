// Turns Lua error values into statuses.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>

#include "common/status.h"
#include "engine/function/lua_api.h"

namespace etalon::function {

inline constexpr std::size_t kMaxMessageBytes = 1024;
inline constexpr std::size_t kMaxCodeBytes = 128;

// A line of a module. Its methods never raise.
class SourceLine {
 public:
  // Unknown.
  SourceLine() = default;
  // The current line of `frame`. Unknown for a C function.
  SourceLine(lua_State* lua, lua_Debug& frame);
  // The current line of the innermost Lua function.
  static SourceLine Current(lua_State* lua);

  bool known() const { return line_ > 0; }
  // "bank.lua:12: message". Unchanged if the line is unknown or `message` already starts with one.
  std::string Prefix(std::string_view message) const;

 private:
  std::array<char, LUA_IDSIZE> file_{};
  int line_ = 0;
};

// The innermost Lua functions on the stack, one per line, in at most kMaxMessageBytes. Unlike
// luaL_traceback, it uses none of the run's memory and never raises.
std::string Traceback(lua_State* lua);

// Whether `message` starts with "NAME.lua:".
bool StartsWithFile(std::string_view message);

// `bytes` as valid UTF-8 of at most `limit` bytes.
std::string BoundedText(std::string_view bytes, std::size_t limit = kMaxMessageBytes);

// FUNCTION_FAILED for the error value at `index`: a string or a table {code=, message=}. It calls
// no metamethods.
Status DescribeError(lua_State* lua, int index, const SourceLine& where,
                     std::string traceback = {});

}  // namespace etalon::function
