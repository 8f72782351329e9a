#include "engine/function/space_object.h"

#include <fmt/format.h>

#include <new>
#include <variant>

#include "engine/function/budget.h"
#include "engine/function/failure.h"

namespace etalon::function {
namespace {

// The user values of a space object. Its memory holds an Expiry.
constexpr int kSpaceName = 1;
constexpr int kSpaceOwner = 2;

}  // namespace

void RaiseCoded(lua_State* lua, std::string_view code, std::string_view message) {
  lua_createtable(lua, 0, 2);
  PushView(lua, code);
  lua_setfield(lua, -2, "code");
  PushView(lua, SourceLine::Current(lua).Prefix(message));
  lua_setfield(lua, -2, "message");
  luaL_setmetatable(lua, kErrorMetatable);
  RaiseTop(lua);
}

void CheckOutcome(lua_State* lua, const Status& status) {
  if (status.code() == Code::kInvalidArgument || status.code() == Code::kNotFound) {
    const bool generic = status.reason() == Reason::kNone || status.reason() == Reason::kMalformed;
    RaiseCoded(lua, generic ? CodeName(status.code()) : ReasonName(status.reason()),
               status.message());
  }
  if (!status.ok()) Budget::Of(lua).Abort(status);
  Budget::Of(lua).Check();
}

std::string_view CheckString(lua_State* lua, int index, std::string_view what) {
  if (lua_type(lua, index) != LUA_TSTRING) {
    Raise(lua, fmt::format("{} must be a string, got {}", what, luaL_typename(lua, index)));
  }
  return ToView(lua, index);
}

ShardingKey CheckShardingKey(lua_State* lua, int index) {
  const int type = lua_type(lua, index);
  if (type == LUA_TSTRING) return ToView(lua, index);
  if (lua_isinteger(lua, index) != 0) return static_cast<std::int64_t>(lua_tointeger(lua, index));
  Raise(lua, fmt::format("a sharding key must be a string or an integer, got {}",
                         type == LUA_TNUMBER ? "float" : lua_typename(lua, type)));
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

void WrapSpace(lua_State* lua, Expiry expiry) {
  new (lua_newuserdatauv(lua, sizeof(Expiry), 2)) Expiry(expiry);
  luaL_setmetatable(lua, kSpaceMetatable);
  lua_insert(lua, -3);
  lua_setiuservalue(lua, -3, kSpaceOwner);
  lua_setiuservalue(lua, -2, kSpaceName);
}

void UnwrapSpace(lua_State* lua, int index) {
  lua_getiuservalue(lua, index, kSpaceName);
  lua_getiuservalue(lua, index, kSpaceOwner);
}

Table ToTable(lua_State* lua, int index) {
  UnwrapSpace(lua, index);
  Table table{ToView(lua, -2), std::nullopt, *static_cast<Expiry*>(lua_touserdata(lua, index))};
  if (!lua_isnil(lua, -1)) table.owner = CheckShardingKey(lua, -1);
  lua_pop(lua, 2);
  return table;
}

Table CheckSpace(lua_State* lua) {
  if (luaL_testudata(lua, 1, kSpaceMetatable) == nullptr) {
    Raise(lua, "call the methods of a space with a colon, as in tx.space.NAME:get(key)");
  }
  return ToTable(lua, 1);
}

}  // namespace etalon::function
