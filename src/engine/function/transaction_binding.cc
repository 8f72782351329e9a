#include "engine/function/transaction_binding.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "common/text/utf8.h"
#include "engine/function/budget.h"
#include "engine/function/failure.h"
#include "engine/function/hazards.h"

namespace etalon::function {
namespace {

constexpr char kSpaceMetatable[] = "space";
constexpr char kErrorMetatable[] = "error";
// The user values of a space object.
constexpr int kSpaceName = 1;
constexpr int kSpaceOwner = 2;

constexpr std::uint64_t kStepsPerOperation = 50;
constexpr std::uint64_t kStepsPerScannedRecord = 20;

Transaction& CurrentTransaction(lua_State* lua) { return *BoundObject<Transaction*>(lua); }

// Raises {code=, message=}.
[[noreturn]] void RaiseCoded(lua_State* lua, std::string_view code, std::string_view message) {
  lua_createtable(lua, 0, 2);
  PushView(lua, code);
  lua_setfield(lua, -2, "code");
  PushView(lua, SourceLine::Current(lua).Prefix(message));
  lua_setfield(lua, -2, "message");
  luaL_setmetatable(lua, kErrorMetatable);
  RaiseTop(lua);
}

int ErrorToString(lua_State* lua) {
  lua_getfield(lua, 1, "message");
  return 1;
}

// Follows each use of the transaction, which may have waited for the disk.
void CheckOutcome(lua_State* lua, const Status& status) {
  if (status.code() == Code::kInvalidArgument || status.code() == Code::kNotFound) {
    const bool generic = status.reason() == Reason::kNone || status.reason() == Reason::kMalformed;
    RaiseCoded(lua, generic ? CodeName(status.code()) : ReasonName(status.reason()),
               status.message());
  }
  if (!status.ok()) Budget::Of(lua).Abort(status);
  Budget::Of(lua).Check();
}

void PushShardingKey(lua_State* lua, const std::optional<ShardingKey>& key) {
  if (!key) {
    lua_pushnil(lua);
  } else if (const auto* number = std::get_if<std::int64_t>(&*key)) {
    lua_pushinteger(lua, *number);
  } else {
    PushView(lua, std::get<std::string_view>(*key));
  }
}

// Numbers are not converted: 1 and 1.0 would be different keys, and 10 would sort before 9.
std::string_view CheckString(lua_State* lua, int index, std::string_view what) {
  if (lua_type(lua, index) != LUA_TSTRING) {
    Raise(lua, fmt::format("{} must be a string, got {}", what, luaL_typename(lua, index)));
  }
  return ToView(lua, index);
}

// The views are valid while Lua holds the space object at `index`.
Table ToTable(lua_State* lua, int index) {
  Table table;
  lua_getiuservalue(lua, index, kSpaceName);
  table.space = ToView(lua, -1);
  const int owner = lua_getiuservalue(lua, index, kSpaceOwner);
  if (owner == LUA_TSTRING) table.owner = ToView(lua, -1);
  if (owner == LUA_TNUMBER) table.owner = static_cast<std::int64_t>(lua_tointeger(lua, -1));
  lua_pop(lua, 2);
  return table;
}

Table CheckSpace(lua_State* lua) {
  if (luaL_testudata(lua, 1, kSpaceMetatable) == nullptr) {
    Raise(lua, "call the methods of a space with a colon, as in tx.space.NAME:get(key)");
  }
  return ToTable(lua, 1);
}

// Replaces the name at the top with a space object.
void WrapSpaceName(lua_State* lua) {
  lua_newuserdatauv(lua, 0, 2);
  luaL_setmetatable(lua, kSpaceMetatable);
  lua_insert(lua, -2);
  lua_setiuservalue(lua, -2, kSpaceName);
}

std::optional<std::string> ReadRecord(lua_State* lua, const Table& table, std::string_view key) {
  Budget& budget = Budget::Of(lua);
  budget.Charge(kStepsPerOperation + key.size() / kCopiedBytesPerStep);
  Result<std::optional<std::string>> value = CurrentTransaction(lua).Get(table, key);
  CheckOutcome(lua, value.status());
  if (*value) budget.Charge((*value)->size() / kCopiedBytesPerStep);
  return *std::move(value);
}

int SpaceGet(lua_State* lua) {
  const Table table = CheckSpace(lua);
  if (const auto value = ReadRecord(lua, table, CheckString(lua, 2, "the key"))) {
    PushView(lua, *value);
  } else {
    lua_pushnil(lua);
  }
  return 1;
}

enum class Expect : std::uint8_t { kAnything, kAbsent, kPresent };

template <Expect kExpect>
int SpaceWrite(lua_State* lua) {
  const Table table = CheckSpace(lua);
  const std::string_view key = CheckString(lua, 2, "the key");
  const std::string_view value = CheckString(lua, 3, "the value");
  if constexpr (kExpect != Expect::kAnything) {
    const bool present = ReadRecord(lua, table, key).has_value();
    if (present != (kExpect == Expect::kPresent)) {
      RaiseCoded(lua, ReasonName(present ? Reason::kKeyExists : Reason::kKeyNotFound),
                 fmt::format("the key \"{}\" {} in space {}", text::Printable(key),
                             present ? "already exists" : "does not exist", table.space));
    }
  }
  Budget::Of(lua).Charge(kStepsPerOperation + (key.size() + value.size()) / kCopiedBytesPerStep);
  CheckOutcome(lua, CurrentTransaction(lua).Put(table, key, value));
  Hazards::Of(lua).OnWrite();
  return 0;
}

int SpaceDelete(lua_State* lua) {
  const Table table = CheckSpace(lua);
  const std::string_view key = CheckString(lua, 2, "the key");
  Budget::Of(lua).Charge(kStepsPerOperation + key.size() / kCopiedBytesPerStep);
  CheckOutcome(lua, CurrentTransaction(lua).Delete(table, key));
  Hazards::Of(lua).OnWrite();
  return 0;
}

int SpaceOf(lua_State* lua) {
  CheckSpace(lua);
  if (lua_type(lua, 2) != LUA_TSTRING && lua_isinteger(lua, 2) == 0) {
    Raise(lua, fmt::format("a sharding key must be a string or an integer, got {}",
                           lua_type(lua, 2) == LUA_TNUMBER ? "float" : luaL_typename(lua, 2)));
  }
  lua_getiuservalue(lua, 1, kSpaceName);
  WrapSpaceName(lua);
  lua_pushvalue(lua, 2);
  lua_setiuservalue(lua, -2, kSpaceOwner);
  return 1;
}

// The upvalues of a scan's iterator, after the bound transaction. SpaceScan prepares them in the
// stack slots with the same numbers.
enum ScanSlot : std::uint8_t { kScanSpace = 2, kScanStart, kScanStop, kScanLeft, kScanPosition };

int NextRecord(lua_State* lua) {
  const lua_Integer left = lua_tointeger(lua, lua_upvalueindex(kScanLeft));
  if (left == 0) return 0;
  const ScanRange range{ToView(lua, lua_upvalueindex(kScanStart)),
                        ToView(lua, lua_upvalueindex(kScanStop))};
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
  PushView(lua, record->value);
  PushShardingKey(lua, record->owner);
  return 3;
}

// Validates the name and value at the top, and returns where the value belongs.
ScanSlot CheckScanOption(lua_State* lua) {
  const std::string_view name = CheckString(lua, -2, "the name of a scan option");
  if (name == "start" || name == "stop") {
    CheckString(lua, -1, name);
    return name == "start" ? kScanStart : kScanStop;
  }
  if (name != "limit") {
    Raise(lua, fmt::format("unknown scan option \"{}\"; the options are start, stop and limit",
                           text::Printable(name)));
  }
  int whole = 0;
  if (lua_tointegerx(lua, -1, &whole) < 0 || whole == 0 || lua_type(lua, -1) != LUA_TNUMBER) {
    Raise(lua, "limit must be an integer of at least 0");
  }
  return kScanLeft;
}

int SpaceScan(lua_State* lua) {
  CheckSpace(lua);
  lua_settop(lua, 2);
  const bool has_options = !lua_isnil(lua, 2);
  if (has_options) luaL_checktype(lua, 2, LUA_TTABLE);
  // The options move to slot 1, and the space to kScanSpace.
  lua_insert(lua, 1);
  lua_pushliteral(lua, "");
  lua_pushliteral(lua, "");
  lua_pushinteger(lua, LUA_MAXINTEGER);
  lua_pushliteral(lua, "");
  if (has_options) {
    for (lua_pushnil(lua); lua_next(lua, 1) != 0;) {
      const int slot = CheckScanOption(lua);
      lua_replace(lua, slot);
    }
  }
  lua_copy(lua, lua_upvalueindex(1), 1);
  lua_pushcclosure(lua, NextRecord, kScanPosition);
  return 1;
}

int IndexSpaces(lua_State* lua) {
  CheckString(lua, 2, "the name of a space");
  WrapSpaceName(lua);
  return 1;
}

// The second upvalue is tx.space.
int IndexTransaction(lua_State* lua) {
  const std::string_view field = ToView(lua, 2);
  if (field == "space") {
    lua_pushvalue(lua, lua_upvalueindex(2));
  } else if (field == "key") {
    PushShardingKey(lua, CurrentTransaction(lua).sharding_key());
  } else if (field == "bucket") {
    lua_pushinteger(lua, CurrentTransaction(lua).bucket().number);
  } else if (field == "level") {
    lua_pushinteger(lua, CurrentTransaction(lua).bucket().level);
  } else {
    lua_pushnil(lua);
  }
  return 1;
}

// Replaces the function at the top with an object that has it as its __index.
void WrapIndexFunction(lua_State* lua, const char* name) {
  lua_newuserdatauv(lua, 0, 0);
  PushSealedMetatable(lua, name);
  lua_rotate(lua, -3, -1);
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, -2);
}

}  // namespace

void PushTransactionObject(lua_State* lua, Transaction*& current) {
  PushSealedMetatable(lua, kErrorMetatable);
  lua_pushcfunction(lua, ErrorToString);
  lua_setfield(lua, -2, "__tostring");
  lua_pop(lua, 1);

  constexpr luaL_Reg kMethods[] = {{"get", SpaceGet},
                                   {"put", SpaceWrite<Expect::kAnything>},
                                   {"insert", SpaceWrite<Expect::kAbsent>},
                                   {"update", SpaceWrite<Expect::kPresent>},
                                   {"delete", SpaceDelete},
                                   {"scan", SpaceScan},
                                   {"of", SpaceOf},
                                   {nullptr, nullptr}};
  PushSealedMetatable(lua, kSpaceMetatable);
  lua_newtable(lua);
  lua_pushlightuserdata(lua, &current);
  luaL_setfuncs(lua, kMethods, 1);
  lua_setfield(lua, -2, "__index");
  lua_pop(lua, 1);

  lua_pushlightuserdata(lua, &current);
  lua_pushcfunction(lua, IndexSpaces);
  WrapIndexFunction(lua, "tx.space");
  lua_pushcclosure(lua, IndexTransaction, 2);
  WrapIndexFunction(lua, "transaction");
}

}  // namespace etalon::function
