// The Lua object that stands for a Table, and what the methods of spaces and of `tx` share.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/status.h"
#include "engine/function/lua_api.h"
#include "engine/function/transaction.h"

namespace etalon::function {

inline constexpr char kSpaceMetatable[] = "space";
inline constexpr char kErrorMetatable[] = "error";
inline constexpr std::uint64_t kStepsPerOperation = 50;

// Every method has the address of the transaction's pointer as its first upvalue.
inline Transaction& CurrentTransaction(lua_State* lua) { return *BoundObject<Transaction*>(lua); }

// Raises {code=, message=}.
[[noreturn]] void RaiseCoded(lua_State* lua, std::string_view code, std::string_view message);
// Follows each use of the transaction, which may have waited for the disk.
void CheckOutcome(lua_State* lua, const Status& status);

// Numbers are not converted: 1 and 1.0 would be different keys, and 10 would sort before 9.
std::string_view CheckString(lua_State* lua, int index, std::string_view what);
ShardingKey CheckShardingKey(lua_State* lua, int index);
void PushShardingKey(lua_State* lua, const std::optional<ShardingKey>& key);

// Replaces the name and the owner or nil, which are at the top, with a space object.
void WrapSpace(lua_State* lua, Expiry expiry);
// Pushes the name and the owner of the space object at `index`, which is not relative to the top.
void UnwrapSpace(lua_State* lua, int index);
// The views are valid while Lua holds the space object at `index`.
Table ToTable(lua_State* lua, int index);
// ToTable for the first argument of a method.
Table CheckSpace(lua_State* lua);

}  // namespace etalon::function
