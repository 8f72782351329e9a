// The compiled modules of an interpreter, and their instances in the current run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "engine/function/interpreter.h"
#include "engine/function/lua_api.h"

namespace etalon::function {

// Lua shortens longer file names in its messages.
inline constexpr std::size_t kMaxNameBytes = 55;

// INVALID_CFG unless `name` can name a module or a function. `what` is for the message.
Status ValidateName(std::string_view what, std::string_view name);

enum class Access : std::uint8_t { kReadOnly, kReadWrite };

struct Declared {
  Access access = Access::kReadOnly;
  bool strict = false;  // Its argument is decoded exactly, and none of its results is dropped.
};

// If the value at the top was made by read_only or read_write of `etalon` or `etalon.strict`,
// replaces it with the function that it wraps.
std::optional<Declared> UnwrapDeclared(lua_State* lua);

class Modules {
 public:
  // Pops the table of globals and adds `require` and `etalon` to it. Then compiles `modules`, with
  // the failures of Interpreter::Compile.
  Status Compile(lua_State* lua, const std::vector<Module>& modules);

  std::size_t size() const { return entries_.size(); }
  const std::string& name(std::size_t index) const { return entries_[index].name; }
  std::optional<std::size_t> Find(std::string_view name) const;

  // Pushes the table that the module returns. Its top level runs at most once until Reset.
  void PushInstance(lua_State* lua, std::size_t index);
  // Drops the instances and their globals. Never raises.
  void Reset(lua_State* lua);

 private:
  enum class State : std::uint8_t { kUnused, kLoading, kFailed, kLoaded };
  struct Entry {
    std::string name;
    // References in the registry.
    int chunk = LUA_NOREF;
    int instance = LUA_NOREF;
    State state = State::kUnused;
  };

  Status Add(lua_State* lua, const Module& module);

  std::vector<Entry> entries_;
};

}  // namespace etalon::function
