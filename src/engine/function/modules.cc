#include "engine/function/modules.h"

#include <absl/cleanup/cleanup.h>
#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/text/encoding.h"
#include "common/text/utf8.h"
#include "engine/function/failure.h"
#include "engine/function/sandbox.h"

namespace etalon::function {
namespace {

constexpr char kEnvironmentMetatable[] = "globals";

Status InvalidModule(std::string_view message) {
  return InvalidArgument(BoundedText(message), Reason::kInvalidCfg);
}

// The source without its byte order mark and "#!" line. Line numbers stay the same.
Result<std::string_view> SourceText(const Module& module) {
  std::string_view source = module.source;
  const text::Encoding encoding = text::DetectEncoding(source.substr(0, 4));
  if (encoding.name != text::kUtf8) {
    return InvalidModule(fmt::format("{}.lua:1: the file is encoded in {}; save it as UTF-8",
                                     module.name, encoding.name));
  }
  source.remove_prefix(encoding.bom.size());
  if (source.starts_with('#')) {
    source.remove_prefix(std::min(source.find_first_of("\r\n"), source.size()));
  }
  // Lua takes anything that starts with an escape character for bytecode.
  if (source.starts_with(LUA_SIGNATURE[0])) {
    return InvalidModule(fmt::format(
        "{}.lua:1: the file {}; only source text is accepted", module.name,
        source.starts_with(LUA_SIGNATURE) ? "is bytecode" : "starts with an escape character"));
  }
  return source;
}

// The upvalues are the function, whether it is read-only and whether it is strict. Modules can call
// it like the function.
int CallDeclared(lua_State* lua) {
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, lua_gettop(lua) - 1, LUA_MULTRET);
  return lua_gettop(lua);
}

template <Access kAccess, bool kStrict>
int Declare(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  lua_settop(lua, 1);
  lua_pushboolean(lua, kAccess == Access::kReadOnly ? 1 : 0);
  lua_pushboolean(lua, kStrict ? 1 : 0);
  lua_pushcclosure(lua, CallDeclared, 3);
  return 1;
}

template <bool kStrict>
void PushDeclarations(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {{"read_only", Declare<Access::kReadOnly, kStrict>},
                                     {"read_write", Declare<Access::kReadWrite, kStrict>},
                                     {nullptr, nullptr}};
  lua_newtable(lua);
  luaL_setfuncs(lua, kFunctions, 0);
}

int Require(lua_State* lua) {
  Modules& modules = BoundObject<Modules>(lua);
  const std::string_view name = CheckView(lua, 1);
  const std::optional<std::size_t> index = modules.Find(name);
  if (!index) Raise(lua, fmt::format("there is no module \"{}\"", text::Printable(name)));
  modules.PushInstance(lua, *index);
  return 1;
}

}  // namespace

Status ValidateName(std::string_view what, std::string_view name) {
  const auto allowed = [](char c) { return absl::ascii_isalnum(c) || c == '_' || c == '-'; };
  if (!name.empty() && name.size() <= kMaxNameBytes &&
      std::all_of(name.begin(), name.end(), allowed)) {
    return OkStatus();
  }
  return InvalidModule(fmt::format("the {} name \"{}\" must be 1 to {} letters, digits, '_' or '-'",
                                   what, text::Printable(name), kMaxNameBytes));
}

std::optional<Declared> UnwrapDeclared(lua_State* lua) {
  if (lua_tocfunction(lua, -1) != CallDeclared) return std::nullopt;
  lua_getupvalue(lua, -1, 2);
  const Access access = lua_toboolean(lua, -1) != 0 ? Access::kReadOnly : Access::kReadWrite;
  lua_getupvalue(lua, -2, 3);
  const bool strict = lua_toboolean(lua, -1) != 0;
  lua_pop(lua, 2);
  lua_getupvalue(lua, -1, 1);
  lua_replace(lua, -2);
  return Declared{access, strict};
}

Status Modules::Compile(lua_State* lua, const std::vector<Module>& modules) {
  SetBoundFunction(lua, "require", Require, this);
  PushDeclarations</*kStrict=*/false>(lua);
  PushDeclarations</*kStrict=*/true>(lua);
  FreezeLibrary(lua, "etalon.strict");
  lua_setfield(lua, -2, "strict");
  FreezeLibrary(lua, "etalon");
  lua_setfield(lua, -2, "etalon");
  PushSealedMetatable(lua, kEnvironmentMetatable);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, "__index");
  lua_pop(lua, 1);

  if (modules.size() > kMaxModules) {
    return InvalidModule(
        fmt::format("there are {} modules; the limit is {}", modules.size(), kMaxModules));
  }
  std::size_t bytes = 0;
  for (const Module& module : modules) bytes += module.source.size();
  if (bytes > kMaxSourceBytes) {
    return InvalidModule(
        fmt::format("the modules have {} bytes together; the limit is {}", bytes, kMaxSourceBytes));
  }
  for (const Module& module : modules) ETALON_RETURN_IF_ERROR(Add(lua, module));
  return OkStatus();
}

Status Modules::Add(lua_State* lua, const Module& module) {
  ETALON_RETURN_IF_ERROR(ValidateName("module", module.name));
  const std::string file = module.name + ".lua";
  if (Find(module.name)) return InvalidModule(file + ": there are two modules with this name");
  ETALON_ASSIGN_OR_RETURN(const std::string_view source, SourceText(module));
  if (luaL_loadbufferx(lua, source.data(), source.size(), ("=" + file).c_str(), "t") != LUA_OK) {
    const std::string_view message = ToView(lua, -1);
    return InvalidModule(StartsWithFile(message) ? message : fmt::format("{}: {}", file, message));
  }
  Entry entry{.name = module.name, .chunk = luaL_ref(lua, LUA_REGISTRYINDEX)};
  lua_pushboolean(lua, 0);
  entry.instance = luaL_ref(lua, LUA_REGISTRYINDEX);
  entries_.push_back(std::move(entry));
  return OkStatus();
}

std::optional<std::size_t> Modules::Find(std::string_view name) const {
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    if (entries_[i].name == name) return i;
  }
  return std::nullopt;
}

void Modules::PushInstance(lua_State* lua, std::size_t index) {
  Entry& entry = entries_[index];
  if (entry.state == State::kLoading) {
    Raise(lua, fmt::format("the module \"{}\" requires itself, directly or not", entry.name));
  }
  if (entry.state == State::kFailed) {
    Raise(lua, fmt::format("the module \"{}\" has already failed to load", entry.name));
  }
  if (entry.state == State::kLoaded) {
    lua_rawgeti(lua, LUA_REGISTRYINDEX, entry.instance);
    return;
  }
  entry.state = State::kLoading;
  const absl::Cleanup on_error = [&entry] {
    if (entry.state == State::kLoading) entry.state = State::kFailed;
  };
  // The only upvalue of a chunk is _ENV.
  lua_rawgeti(lua, LUA_REGISTRYINDEX, entry.chunk);
  lua_createtable(lua, 0, 1);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -2, "_G");
  luaL_setmetatable(lua, kEnvironmentMetatable);
  lua_setupvalue(lua, -2, 1);
  lua_call(lua, 0, 1);
  if (!lua_istable(lua, -1)) {
    PushView(lua, fmt::format("{}.lua: a module must return a table, but this one returns {}",
                              entry.name, luaL_typename(lua, -1)));
    RaiseTop(lua);
  }
  lua_pushvalue(lua, -1);
  lua_rawseti(lua, LUA_REGISTRYINDEX, entry.instance);
  entry.state = State::kLoaded;
}

void Modules::Reset(lua_State* lua) {
  for (Entry& entry : entries_) {
    if (std::exchange(entry.state, State::kUnused) == State::kUnused) continue;
    // The slot stays occupied, so that setting it never allocates.
    lua_pushboolean(lua, 0);
    lua_rawseti(lua, LUA_REGISTRYINDEX, entry.instance);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, entry.chunk);
    lua_pushnil(lua);
    lua_setupvalue(lua, -2, 1);
    lua_pop(lua, 1);
  }
}

}  // namespace etalon::function
