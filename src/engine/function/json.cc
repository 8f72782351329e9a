#include "engine/function/json.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <iterator>
#include <limits>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "common/text/utf8.h"
#include "engine/function/budget.h"
#include "engine/function/failure.h"
#include "engine/function/hazards.h"
#include "engine/function/long_number.h"
#include "engine/function/number_text.h"
#include "engine/function/spellings.h"

namespace etalon::function {
namespace {

// Keys in the registry.
constexpr char kArrayMetatable[] = "json.array";
constexpr char kNullMetatable[] = "json.null";
constexpr char kNullValue[] = "json.null value";

constexpr std::uint64_t kStepsPerJsonValue = 5;
constexpr std::uint64_t kStepsPerKeptText = 20;
constexpr std::size_t kParsedBytesPerStep = 2;

// nlohmann's parser rejects numbers beyond the range of a float. If `json` may have any, this
// returns a copy with zeros in their place, padded so that errors keep their positions.
std::optional<std::string> MaskHugeNumbers(std::string_view json) {
  std::optional<std::string> masked;
  for (std::string_view rest = json; !rest.empty();) {
    const std::string_view token = TakeNumberToken(rest);
    const std::optional<Decimal> number = Decimal::Parse(token);
    if (!number || number->magnitude() <= std::numeric_limits<double>::max_exponent10) continue;
    if (!masked) masked.emplace(json);
    char* const first = masked->data() + (token.data() - json.data());
    std::fill_n(first, token.size(), ' ');
    *first = '0';
  }
  return masked;
}

// Builds Lua values from the events of nlohmann's parser. Open containers, and the pending key of
// each open object, are on the Lua stack.
class JsonDecoder {
 public:
  // With a `warning` it works as DecodeJson, and without one as DecodeExactJson.
  JsonDecoder(lua_State* lua, std::optional<std::string_view> warning)
      : lua_(lua), hazards_(Hazards::Of(lua)), warning_(warning) {}

  Status Decode(std::string_view text) {
    Budget::Of(lua_).Charge(kStepsPerJsonValue + text.size() / kParsedBytesPerStep);
    // The parser would take a zero byte for the end of the text.
    if (const std::size_t zero = text.find('\0'); zero != std::string_view::npos) {
      return InvalidArgument(fmt::format("zero byte at offset {}", zero));
    }
    unread_ = text;
    const std::optional<std::string> masked = exact() ? MaskHugeNumbers(text) : std::nullopt;
    if (masked) text = *masked;
    const int top = lua_gettop(lua_);
    if (nlohmann::json::sax_parse(text.begin(), text.end(), this)) return OkStatus();
    lua_settop(lua_, top);
    return InvalidArgument(error_);
  }

  bool null() {
    lua_getfield(lua_, LUA_REGISTRYINDEX, kNullValue);
    return Store();
  }
  bool boolean(bool value) {
    lua_pushboolean(lua_, value ? 1 : 0);
    return Store();
  }
  bool number_integer(std::int64_t value) {
    if (exact()) return StoreExactNumber();
    lua_pushinteger(lua_, value);
    return Store();
  }
  bool number_unsigned(std::uint64_t value) {
    if (exact()) return StoreExactNumber();
    if (!std::in_range<std::int64_t>(value)) return RejectInteger(std::to_string(value));
    return number_integer(static_cast<std::int64_t>(value));
  }
  bool number_float(double value, const std::string& token) {
    if (exact()) return StoreExactNumber();
    if (IsIntegerToken(token)) return RejectInteger(token);
    hazards_.OnDecoded(value, token, *warning_);
    lua_pushnumber(lua_, value);
    return Store();
  }
  bool string(const std::string& value) { return key(value) && Store(); }
  bool binary(const nlohmann::json::binary_t& /*value*/) { return Reject("binary value"); }
  bool key(const std::string& name) {
    PushView(lua_, name);
    return true;
  }
  bool start_object(std::size_t /*size*/) { return Open(kObject); }
  bool start_array(std::size_t /*size*/) { return Open(0); }
  bool end_object() { return Close(); }
  bool end_array() { return Close(); }
  bool parse_error(std::size_t /*offset*/, const std::string& /*token*/,
                   const nlohmann::json::exception& error) {
    // Drop the library's "[json.exception.parse_error.101] ".
    const std::string_view message = error.what();
    return Reject(BoundedText(message.substr(message.find(' ') + 1), 256));
  }

 private:
  static constexpr lua_Integer kObject = -1;

  bool exact() const { return !warning_; }

  bool Open(lua_Integer length) {
    if (depth_ == kMaxJsonDepth) {
      return Reject(fmt::format("nested deeper than {} levels", kMaxJsonDepth));
    }
    luaL_checkstack(lua_, 4, nullptr);
    lua_newtable(lua_);
    if (length != kObject) luaL_setmetatable(lua_, kArrayMetatable);
    lengths_[depth_++] = length;
    return true;
  }
  bool Close() {
    --depth_;
    return Store();
  }
  // Moves the value at the top into the innermost open container, if there is one.
  bool Store() {
    Budget::Of(lua_).Charge(kStepsPerJsonValue);
    if (depth_ == 0) return true;
    if (lua_Integer& length = lengths_[depth_ - 1]; length == kObject) {
      lua_rawset(lua_, -3);
    } else {
      lua_rawseti(lua_, -2, ++length);
    }
    return true;
  }
  // The parser reports the text of neither integers nor masked numbers, so this finds it again.
  bool StoreExactNumber() {
    const std::string token(TakeNumberToken(unread_));
    if (lua_stringtonumber(lua_, token.c_str()) == 0) {
      return Reject(fmt::format("{} is not a number", text::Printable(token)));
    }
    const bool integer = lua_isinteger(lua_, -1) != 0;
    const double nearest = lua_tonumber(lua_, -1);
    if (integer ? token != "-0" : std::isfinite(nearest) && token == FloatText(nearest)) {
      // An earlier member with the same key may have left a spelling.
      return StoreSpelled("");
    }
    Budget::Of(lua_).Charge(kStepsPerKeptText);
    if (integer || (!IsIntegerToken(token) && FloatHolds(nearest, token))) {
      return StoreSpelled(token);
    }
    lua_pop(lua_, 1);
    PushLongNumber(lua_, token, nearest);
    return Store();
  }
  bool StoreSpelled(std::string_view token) {
    if (depth_ == 0) return Store();
    const int value = lua_gettop(lua_);
    if (const lua_Integer length = lengths_[depth_ - 1]; length == kObject) {
      lua_pushvalue(lua_, value - 1);
      SetSpelling(lua_, value - 2, token);
    } else {
      lua_pushinteger(lua_, length + 1);
      SetSpelling(lua_, value - 1, token);
    }
    return Store();
  }
  bool RejectInteger(std::string_view token) {
    return Reject(fmt::format("{} does not fit a signed 64-bit integer", text::Printable(token)));
  }
  bool Reject(std::string cause) {
    error_ = std::move(cause);
    return false;
  }

  lua_State* lua_;
  Hazards& hazards_;
  std::optional<std::string_view> warning_;
  std::string_view unread_;                         // The text after the last exact number.
  std::array<lua_Integer, kMaxJsonDepth> lengths_;  // Of the open containers.
  std::size_t depth_ = 0;
  std::string error_;
};

class JsonEncoder {
 public:
  JsonEncoder(lua_State* lua, std::size_t max_bytes)
      : lua_(lua), budget_(Budget::Of(lua)), hazards_(Hazards::Of(lua)), max_bytes_(max_bytes) {}

  // `index` is absolute. A failure leaves values on the stack.
  Status Add(int index) {
    budget_.Charge(kStepsPerJsonValue);
    const int type = lua_type(lua_, index);
    if (type == LUA_TSTRING) {
      ETALON_RETURN_IF_ERROR(AddString(ToView(lua_, index)));
    } else if (type == LUA_TNUMBER) {
      ETALON_RETURN_IF_ERROR(AddNumber(index));
    } else if (type == LUA_TTABLE) {
      ETALON_RETURN_IF_ERROR(AddTable(index));
    } else if (type == LUA_TBOOLEAN) {
      out_ += lua_toboolean(lua_, index) != 0 ? "true" : "false";
    } else if (type == LUA_TNIL || IsJsonNull(lua_, index)) {
      out_ += "null";
    } else if (const std::optional<std::string_view> token = LongNumberText(lua_, index)) {
      ETALON_RETURN_IF_ERROR(AddToken(*token));
    } else {
      return InvalidArgument(fmt::format("JSON has no {} values", lua_typename(lua_, type)));
    }
    return CheckSize(0);
  }

  std::string Take() { return std::move(out_); }

 private:
  Status CheckSize(std::size_t more) const {
    if (out_.size() + more <= max_bytes_) return OkStatus();
    return {Code::kOutOfRange, Reason::kTooLarge, "the JSON text is too long"};
  }

  Status AddNumber(int index) {
    if (lua_isinteger(lua_, index) != 0) {
      std::array<char, 32> digits;
      char* const first = digits.data();
      out_.append(first, std::to_chars(first, digits.end(), lua_tointeger(lua_, index)).ptr);
      return OkStatus();
    }
    const double value = lua_tonumber(lua_, index);
    if (!std::isfinite(value)) return InvalidArgument("JSON has no NaN or infinity");
    hazards_.OnEncoded(value);
    out_ += FloatText(value);
    return OkStatus();
  }

  Status AddToken(std::string_view token) {
    ETALON_RETURN_IF_ERROR(CheckSize(token.size()));
    budget_.Charge(token.size() / kScannedBytesPerStep);
    out_ += token;
    return OkStatus();
  }

  // `spellings` is the result of PushSpellings for the table that has `value` under `key`.
  template <typename Key>
  Status AddMember(int spellings, Key key, int value) {
    if (spellings == 0 || lua_type(lua_, value) != LUA_TNUMBER) return Add(value);
    PushKey(key);
    const std::optional<std::string_view> token = FindSpelling(lua_, spellings, value);
    return token ? AddToken(*token) : Add(value);
  }
  void PushKey(lua_Integer key) { lua_pushinteger(lua_, key); }
  void PushKey(std::string_view key) { PushView(lua_, key); }

  Status AddString(std::string_view bytes) {
    ETALON_RETURN_IF_ERROR(CheckSize(bytes.size()));
    budget_.Charge(bytes.size() / kScannedBytesPerStep);
    if (!text::IsUtf8(bytes)) {
      return InvalidArgument(fmt::format("the string \"{}\" is not valid UTF-8; use base64.encode",
                                         text::Printable(bytes)));
    }
    out_ += '"';
    while (!bytes.empty()) {
      const auto* special = std::find_if(bytes.begin(), bytes.end(), [](char c) {
        return c == '"' || c == '\\' || static_cast<unsigned char>(c) < 0x20;
      });
      out_.append(bytes.begin(), special);
      if (special == bytes.end()) break;
      AddEscape(*special);
      ETALON_RETURN_IF_ERROR(CheckSize(0));
      bytes = {special + 1, bytes.end()};
    }
    out_ += '"';
    return OkStatus();
  }

  void AddEscape(char c) {
    constexpr std::string_view kCharacters = "\"\\\b\f\n\r\t";
    constexpr std::string_view kLetters = "\"\\bfnrt";
    budget_.Charge(2);
    if (const std::size_t i = kCharacters.find(c); i != std::string_view::npos) {
      out_ += '\\';
      out_ += kLetters[i];
    } else {
      fmt::format_to(std::back_inserter(out_), "\\u{:04x}", static_cast<int>(c));
    }
  }

  Status AddTable(int table) {
    const void* identity = lua_topointer(lua_, table);
    if (std::count(open_.begin(), open_.begin() + depth_, identity) != 0) {
      return InvalidArgument("a table contains itself");
    }
    if (depth_ == kMaxJsonDepth) {
      return InvalidArgument(fmt::format("tables are nested deeper than {} levels", kMaxJsonDepth));
    }
    const int spellings = PushSpellings(lua_, table);
    luaL_checkstack(lua_, 4, nullptr);
    open_[depth_++] = identity;
    Status status = IsArray(table) ? AddArray(table, spellings) : AddObject(table, spellings);
    if (spellings != 0) lua_remove(lua_, spellings);
    --depth_;
    return status;
  }

  bool IsArray(int table) {
    if (lua_rawlen(lua_, table) > 0) return true;
    if (lua_getmetatable(lua_, table) == 0) return false;
    luaL_getmetatable(lua_, kArrayMetatable);
    const bool marked = lua_rawequal(lua_, -1, -2) != 0;
    lua_pop(lua_, 2);
    return marked;
  }

  static Status MixedKeys() {
    return InvalidArgument("the keys of a table must be all strings, or 1 to n without gaps");
  }

  Status AddArray(int table, int spellings) {
    const auto length = static_cast<lua_Integer>(lua_rawlen(lua_, table));
    lua_Integer keys = 0;
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0; lua_pop(lua_, 1)) {
      budget_.Charge(1);
      ++keys;
    }
    if (keys != length) return MixedKeys();
    out_ += '[';
    for (lua_Integer i = 1; i <= length; ++i) {
      if (i > 1) out_ += ',';
      if (lua_rawgeti(lua_, table, i) == LUA_TNIL) return MixedKeys();
      ETALON_RETURN_IF_ERROR(AddMember(spellings, i, lua_gettop(lua_)));
      lua_pop(lua_, 1);
    }
    out_ += ']';
    return OkStatus();
  }

  Status AddObject(int table, int spellings) {
    // The values wait on the stack while their keys are sorted.
    const int top = lua_gettop(lua_);
    std::vector<std::pair<std::string_view, int>> members;
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0;) {
      if (lua_type(lua_, -2) != LUA_TSTRING) return MixedKeys();
      lua_insert(lua_, -2);
      members.emplace_back(ToView(lua_, -1), lua_gettop(lua_) - 1);
      budget_.Charge(std::bit_width(members.size()));
      luaL_checkstack(lua_, 4, nullptr);
    }
    std::sort(members.begin(), members.end());
    out_ += '{';
    for (const auto& [name, value] : members) {
      if (value != members.front().second) out_ += ',';
      ETALON_RETURN_IF_ERROR(AddString(name));
      out_ += ':';
      ETALON_RETURN_IF_ERROR(AddMember(spellings, name, value));
    }
    out_ += '}';
    lua_settop(lua_, top);
    return OkStatus();
  }

  lua_State* lua_;
  Budget& budget_;
  Hazards& hazards_;
  std::size_t max_bytes_;
  std::array<const void*, kMaxJsonDepth> open_;  // The tables that are being encoded.
  std::size_t depth_ = 0;
  std::string out_;
};

int JsonEncode(lua_State* lua) {
  luaL_checkany(lua, 1);
  Budget& budget = Budget::Of(lua);
  const Result<std::string> json = EncodeJson(lua, 1, budget.limits().memory_bytes);
  if (json.status().code() == Code::kOutOfRange) budget.ExceedMemory();
  if (!json.ok()) Raise(lua, "json.encode: " + json.status().message());
  PushView(lua, *json);
  return 1;
}

int JsonDecode(lua_State* lua) {
  const Status status = DecodeJson(lua, CheckView(lua, 1), kDecodedNumberWarning);
  if (!status.ok()) Raise(lua, "json.decode: " + status.message());
  return 1;
}

int JsonDecodeExact(lua_State* lua) {
  const Status status = DecodeExactJson(lua, CheckView(lua, 1));
  if (!status.ok()) Raise(lua, "json.decode_exact: " + status.message());
  return 1;
}

int JsonArray(lua_State* lua) {
  lua_settop(lua, 1);
  if (lua_isnil(lua, 1)) {
    lua_newtable(lua);
    lua_replace(lua, 1);
  }
  luaL_checktype(lua, 1, LUA_TTABLE);
  luaL_getmetatable(lua, kArrayMetatable);
  luaL_argcheck(lua, lua_getmetatable(lua, 1) == 0 || lua_rawequal(lua, 2, 3), 1,
                "the table has a metatable");
  lua_settop(lua, 2);
  lua_setmetatable(lua, 1);
  return 1;
}

int NullToString(lua_State* lua) {
  lua_pushliteral(lua, "null");
  return 1;
}

}  // namespace

void PushJsonLibrary(lua_State* lua) {
  RegisterLongNumbers(lua);
  PushSealedMetatable(lua, kArrayMetatable);
  lua_pop(lua, 1);

  constexpr luaL_Reg kFunctions[] = {{"array", JsonArray},
                                     {"decode", JsonDecode},
                                     {"decode_exact", JsonDecodeExact},
                                     {"encode", JsonEncode},
                                     {nullptr, nullptr}};
  lua_newtable(lua);
  luaL_setfuncs(lua, kFunctions, 0);

  lua_newuserdatauv(lua, 0, 0);
  PushSealedMetatable(lua, kNullMetatable);
  lua_pushcfunction(lua, NullToString);
  lua_setfield(lua, -2, "__tostring");
  lua_setmetatable(lua, -2);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, LUA_REGISTRYINDEX, kNullValue);
  lua_setfield(lua, -2, "null");
}

Status DecodeJson(lua_State* lua, std::string_view text, std::string_view warning) {
  return JsonDecoder(lua, warning).Decode(text);
}

Status DecodeExactJson(lua_State* lua, std::string_view text) {
  return JsonDecoder(lua, std::nullopt).Decode(text);
}

Result<std::string> EncodeJson(lua_State* lua, int index, std::size_t max_bytes) {
  const int top = lua_gettop(lua);
  JsonEncoder encoder(lua, max_bytes);
  Status status = encoder.Add(lua_absindex(lua, index));
  lua_settop(lua, top);
  if (!status.ok()) return status;
  return encoder.Take();
}

bool IsJsonNull(lua_State* lua, int index) {
  return luaL_testudata(lua, index, kNullMetatable) != nullptr;
}

}  // namespace etalon::function
