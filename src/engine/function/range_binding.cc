#include "engine/function/range_binding.h"

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/bytes.h"
#include "common/text/utf8.h"
#include "engine/function/budget.h"
#include "engine/function/hazards.h"
#include "engine/function/space_object.h"

namespace etalon::function {
namespace {

constexpr std::uint64_t kStepsPerScannedRecord = 20;

// The keys that satisfy all options so far.
struct KeyBounds {
  void RaiseStart(std::string_view key) {
    if (key > start) start = key;
  }
  void LowerEnd(std::string_view key) {
    if (!key.empty() && (end.empty() || key < end)) end = key;
  }

  std::string start;
  std::string end;  // Empty means no end.
};

struct ScanOptions {
  KeyBounds bounds;
  std::optional<std::string_view> after;
  lua_Integer limit = LUA_MAXINTEGER;
  bool reverse = false;
  bool keys_only = false;
};

// The functions that read an option find its value at the top.
std::string_view ReadKeyOption(lua_State* lua, std::string_view name) {
  const std::string_view key = CheckString(lua, -1, name);
  Budget::Of(lua).Charge(key.size() / kCopiedBytesPerStep);
  return key;
}

// Returns false if the option is not a bound.
bool ReadBoundOption(lua_State* lua, std::string_view name, KeyBounds& bounds) {
  if (name != "start" && name != "stop" && name != "prefix") return false;
  const std::string_view key = ReadKeyOption(lua, name);
  name == "stop" ? bounds.LowerEnd(key) : bounds.RaiseStart(key);
  if (name == "prefix") bounds.LowerEnd(PrefixEnd(key));
  return true;
}

// Lua's own notion of truth would take json.null and 0 for true.
bool ReadFlagOption(lua_State* lua, std::string_view name) {
  if (!lua_isboolean(lua, -1)) {
    Raise(lua, fmt::format("{} must be true or false, got {}", name, luaL_typename(lua, -1)));
  }
  return lua_toboolean(lua, -1) != 0;
}

void ReadScanOption(lua_State* lua, std::string_view name, ScanOptions& options) {
  if (name == "limit") {
    int whole = 0;
    options.limit = lua_tointegerx(lua, -1, &whole);
    if (options.limit < 0 || whole == 0 || lua_type(lua, -1) != LUA_TNUMBER) {
      Raise(lua, "limit must be an integer of at least 0");
    }
  } else if (name == "after") {
    options.after = ReadKeyOption(lua, name);
  } else if (name == "reverse") {
    options.reverse = ReadFlagOption(lua, name);
  } else if (name == "keys_only") {
    options.keys_only = ReadFlagOption(lua, name);
  } else if (!ReadBoundOption(lua, name, options.bounds)) {
    Raise(lua, fmt::format("unknown scan option \"{}\"; the options are start, stop, prefix, "
                           "after, limit, reverse and keys_only",
                           text::Printable(name)));
  }
}

// The bounds of the result include `after`.
ScanOptions CheckScanOptions(lua_State* lua, int index) {
  ScanOptions options;
  if (lua_isnoneornil(lua, index)) return options;
  luaL_checktype(lua, index, LUA_TTABLE);
  for (lua_pushnil(lua); lua_next(lua, index) != 0; lua_pop(lua, 1)) {
    ReadScanOption(lua, CheckString(lua, -2, "the name of a scan option"), options);
  }
  if (!options.after) return options;
  if (!options.reverse) {
    options.bounds.RaiseStart(std::string(*options.after) + '\0');
  } else if (options.after->empty()) {
    options.limit = 0;  // No key precedes the empty one.
  } else {
    options.bounds.LowerEnd(*options.after);
  }
  return options;
}

// The upvalues of a scan's iterator, after the bound transaction.
enum ScanSlot : std::uint8_t {
  kScanSpace = 2,
  kScanStart,
  kScanStop,
  kScanReverse,
  kScanKeysOnly,
  kScanLeft,
  kScanPosition
};

int NextRecord(lua_State* lua) {
  const lua_Integer left = lua_tointeger(lua, lua_upvalueindex(kScanLeft));
  if (left == 0) return 0;
  const ScanRange range{ToView(lua, lua_upvalueindex(kScanStart)),
                        ToView(lua, lua_upvalueindex(kScanStop)),
                        lua_toboolean(lua, lua_upvalueindex(kScanReverse)) != 0,
                        lua_toboolean(lua, lua_upvalueindex(kScanKeysOnly)) != 0};
  Budget::Of(lua).Charge(kStepsPerScannedRecord +
                         (range.start.size() + range.end.size()) / kCopiedBytesPerStep);
  const Result<std::optional<Record>> next =
      CurrentTransaction(lua).Next(ToTable(lua, lua_upvalueindex(kScanSpace)), range,
                                   ToView(lua, lua_upvalueindex(kScanPosition)));
  CheckOutcome(lua, next.status());
  const std::optional<Record>& record = *next;
  lua_pushinteger(lua, record ? left - 1 : 0);
  lua_replace(lua, lua_upvalueindex(kScanLeft));
  if (!record) return 0;
  PushView(lua, record->position);
  lua_replace(lua, lua_upvalueindex(kScanPosition));
  PushView(lua, record->key);
  range.keys_only ? lua_pushnil(lua) : PushView(lua, record->value);
  PushShardingKey(lua, record->owner);
  return 3;
}

}  // namespace

int SpaceScan(lua_State* lua) {
  const Table table = CheckSpace(lua);
  const ScanOptions options = CheckScanOptions(lua, 2);
  if (options.after && !table.owner && !CurrentTransaction(lua).sharding_key()) {
    Raise(lua, "the scan option after needs a sharding key. Name one with space:of(key)");
  }
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_pushvalue(lua, 1);
  PushView(lua, options.bounds.start);
  PushView(lua, options.bounds.end);
  lua_pushboolean(lua, options.reverse ? 1 : 0);
  lua_pushboolean(lua, options.keys_only ? 1 : 0);
  lua_pushinteger(lua, options.limit);
  lua_pushliteral(lua, "");
  lua_pushcclosure(lua, NextRecord, kScanPosition);
  return 1;
}

int SpaceDeleteRange(lua_State* lua) {
  const Table table = CheckSpace(lua);
  luaL_checktype(lua, 2, LUA_TTABLE);
  KeyBounds bounds;
  int given_ends = 0;
  for (lua_pushnil(lua); lua_next(lua, 2) != 0; lua_pop(lua, 1)) {
    const std::string_view name = CheckString(lua, -2, "the name of a delete_range option");
    if (!ReadBoundOption(lua, name, bounds)) {
      Raise(lua, fmt::format(
                     "unknown delete_range option \"{}\"; the options are start, stop and prefix",
                     text::Printable(name)));
    }
    given_ends += name == "prefix" ? 2 : 1;
  }
  // A bound that is nil by mistake must not extend the range to the end of the space.
  if (given_ends < 2) {
    Raise(lua, "delete_range needs prefix, or both start and stop; use \"\" for no bound");
  }
  Budget::Of(lua).Charge(kStepsPerOperation);
  CheckOutcome(lua, CurrentTransaction(lua).DeleteRange(table, bounds.start, bounds.end));
  Hazards::Of(lua).OnWrite();
  return 0;
}

}  // namespace etalon::function
