#include "engine/function/string_library.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <optional>
#include <string_view>

#include "engine/function/budget.h"
#include "engine/function/pattern.h"

namespace etalon::function {
namespace {

// Finds the successive matches of a pattern in a subject. Both strings must outlive it.
class Search {
 public:
  Search(lua_State* lua, std::string_view subject, std::string_view pattern, bool may_anchor)
      : lua_(lua),
        subject_(subject),
        anchored_(may_anchor && pattern.starts_with('^')),
        pattern_(Budget::Of(lua), pattern.substr(anchored_ ? 1 : 0)) {}

  // Finds the first match at or after `start`. If `after_match`, another match ends at `start`, and
  // an empty match there does not count.
  bool Find(std::size_t start, bool after_match) {
    if (anchored_ && after_match) return false;
    for (begin_ = start; begin_ <= subject_.size(); ++begin_) {
      const std::optional<std::size_t> end = pattern_.MatchAt(subject_, begin_);
      if (end && !(after_match && *end == start)) {
        end_ = *end;
        return true;
      }
      if (anchored_) break;
    }
    return false;
  }

  std::size_t begin() const { return begin_; }
  std::size_t end() const { return end_; }
  std::string_view text() const { return subject_.substr(begin_, end_ - begin_); }
  bool has_captures() const { return pattern_.capture_count() > 0; }
  // A pattern without captures has one value, the whole match.
  int value_count() const { return std::max(static_cast<int>(pattern_.capture_count()), 1); }

  void PushValue(int number) const {
    if (!has_captures()) return PushView(lua_, text());
    const Pattern::Capture capture = pattern_.capture(number);
    if (capture.is_position)
      return lua_pushinteger(lua_, static_cast<lua_Integer>(capture.begin) + 1);
    PushView(lua_, subject_.substr(capture.begin, capture.end - capture.begin));
  }

  int PushValues() const {
    luaL_checkstack(lua_, value_count(), "too many captures");
    for (int i = 0; i < value_count(); ++i) PushValue(i);
    return value_count();
  }

 private:
  lua_State* lua_;
  std::string_view subject_;
  bool anchored_;
  Pattern pattern_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
};

// The offset for the optional third argument, which counts from 1 or backwards from -1. It may lie
// beyond the subject.
std::size_t StartOffset(lua_State* lua, std::string_view subject) {
  const lua_Integer position = luaL_optinteger(lua, 3, 1);
  if (position >= 0) return std::max<lua_Integer>(position, 1) - 1;
  return std::max<lua_Integer>(static_cast<lua_Integer>(subject.size()) + position, 0);
}

int PushNoMatch(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

int PushRange(lua_State* lua, std::size_t begin, std::size_t end) {
  lua_pushinteger(lua, static_cast<lua_Integer>(begin) + 1);
  lua_pushinteger(lua, static_cast<lua_Integer>(end));
  return 2;
}

int FindPlain(lua_State* lua, std::string_view subject, std::string_view text, std::size_t start) {
  // Unlike std::string_view::find, memmem takes linear time.
  const auto* found = static_cast<const char*>(
      memmem(subject.data() + start, subject.size() - start, text.data(), text.size()));
  const std::size_t offset = found != nullptr ? found - subject.data() : subject.size();
  Budget::Of(lua).Charge((offset - start + text.size()) / kScannedBytesPerStep + 1);
  return found != nullptr ? PushRange(lua, offset, offset + text.size()) : PushNoMatch(lua);
}

int StringFind(lua_State* lua) {
  const std::string_view subject = CheckView(lua, 1);
  const std::string_view pattern = CheckView(lua, 2);
  const std::size_t start = StartOffset(lua, subject);
  if (start > subject.size()) return PushNoMatch(lua);
  if (lua_toboolean(lua, 4) != 0 || pattern.find_first_of("$%(*+-.?[^") == std::string_view::npos) {
    return FindPlain(lua, subject, pattern, start);
  }
  Search search(lua, subject, pattern, /*may_anchor=*/true);
  if (!search.Find(start, /*after_match=*/false)) return PushNoMatch(lua);
  const int count = PushRange(lua, search.begin(), search.end());
  return count + (search.has_captures() ? search.PushValues() : 0);
}

int StringMatch(lua_State* lua) {
  const std::string_view subject = CheckView(lua, 1);
  Search search(lua, subject, CheckView(lua, 2), /*may_anchor=*/true);
  if (!search.Find(StartOffset(lua, subject), /*after_match=*/false)) return PushNoMatch(lua);
  return search.PushValues();
}

// The upvalues are the subject, the pattern, the offset, and whether a match ends there.
int NextMatch(lua_State* lua) {
  Search search(lua, ToView(lua, lua_upvalueindex(1)), ToView(lua, lua_upvalueindex(2)),
                /*may_anchor=*/false);
  if (!search.Find(lua_tointeger(lua, lua_upvalueindex(3)),
                   lua_toboolean(lua, lua_upvalueindex(4)) != 0)) {
    return 0;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(search.end()));
  lua_replace(lua, lua_upvalueindex(3));
  lua_pushboolean(lua, 1);
  lua_replace(lua, lua_upvalueindex(4));
  return search.PushValues();
}

int StringGmatch(lua_State* lua) {
  const std::string_view subject = CheckView(lua, 1);
  CheckView(lua, 2);
  const std::size_t start = StartOffset(lua, subject);
  lua_settop(lua, 2);
  lua_pushinteger(lua, static_cast<lua_Integer>(start));
  lua_pushboolean(lua, 0);
  lua_pushcclosure(lua, NextMatch, 4);
  return 1;
}

void AddView(luaL_Buffer& out, std::string_view text) {
  luaL_addlstring(&out, text.data(), text.size());
}

// Appends `format` with its %0 to %9 and %% expanded.
void AddExpansion(lua_State* lua, const Search& search, std::string_view format, luaL_Buffer& out) {
  for (std::size_t at = 0; (at = format.find('%')) != std::string_view::npos;
       format.remove_prefix(at + 2)) {
    Budget::Of(lua).Charge(1);
    AddView(out, format.substr(0, at));
    const char escaped = at + 1 < format.size() ? format[at + 1] : '\0';
    if (escaped == '%') {
      AddView(out, "%");
    } else if (escaped == '0') {
      AddView(out, search.text());
    } else if (!absl::ascii_isdigit(escaped)) {
      Raise(lua, "in a replacement, '%' must be followed by a digit or '%'");
    } else if (escaped - '1' < search.value_count()) {
      search.PushValue(escaped - '1');
      luaL_addvalue(&out);
    } else {
      Raise(lua, fmt::format("'%{}' in the replacement names no capture", escaped));
    }
  }
  AddView(out, format);
}

// Appends what gsub's third argument makes of the current match.
void AddReplacement(lua_State* lua, const Search& search, luaL_Buffer& out) {
  if (lua_isstring(lua, 3) != 0) return AddExpansion(lua, search, ToView(lua, 3), out);
  if (lua_istable(lua, 3)) {
    search.PushValue(0);
    lua_gettable(lua, 3);
  } else {
    lua_pushvalue(lua, 3);
    lua_call(lua, search.PushValues(), 1);
  }
  if (lua_isstring(lua, -1) != 0) return luaL_addvalue(&out);
  if (lua_toboolean(lua, -1) != 0) {
    Raise(lua, fmt::format("a replacement must be a string, not a {}", luaL_typename(lua, -1)));
  }
  lua_pop(lua, 1);
  AddView(out, search.text());
}

int StringGsub(lua_State* lua) {
  const std::string_view subject = CheckView(lua, 1);
  Search search(lua, subject, CheckView(lua, 2), /*may_anchor=*/true);
  luaL_argexpected(lua, lua_isstring(lua, 3) || lua_istable(lua, 3) || lua_isfunction(lua, 3), 3,
                   "string, table or function");
  const lua_Integer limit = luaL_optinteger(lua, 4, LUA_MAXINTEGER);
  luaL_Buffer out;
  luaL_buffinit(lua, &out);
  lua_Integer count = 0;
  std::size_t done = 0;
  for (; count < limit && search.Find(done, /*after_match=*/count > 0); ++count) {
    Budget::Of(lua).Charge(2);
    AddView(out, subject.substr(done, search.begin() - done));
    AddReplacement(lua, search, out);
    done = search.end();
  }
  AddView(out, subject.substr(done));
  luaL_pushresult(&out);
  lua_pushinteger(lua, count);
  return 2;
}

int StringRep(lua_State* lua) {
  const std::string_view text = CheckView(lua, 1);
  const lua_Integer count = luaL_checkinteger(lua, 2);
  const std::string_view separator = lua_isnoneornil(lua, 3) ? "" : CheckView(lua, 3);
  const std::size_t period = text.size() + separator.size();
  if (count <= 0 || period == 0) {
    lua_pushliteral(lua, "");
    return 1;
  }
  Budget& budget = Budget::Of(lua);
  if (static_cast<std::size_t>(count - 1) > budget.limits().memory_bytes / period) {
    budget.ExceedMemory();
  }
  const std::size_t size = period * count - separator.size();
  budget.Charge(size / kCopiedBytesPerStep);
  luaL_Buffer out;
  char* bytes = luaL_buffinitsize(lua, &out, size);
  text.copy(bytes, text.size());
  if (count > 1) separator.copy(bytes + text.size(), separator.size());
  for (std::size_t filled = period; filled < size; filled *= 2) {
    std::memcpy(bytes + filled, bytes, std::min(filled, size - filled));
  }
  luaL_pushresultsize(&out, size);
  return 1;
}

}  // namespace

void AddStringFunctions(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {{"find", StringFind}, {"gmatch", StringGmatch},
                                     {"gsub", StringGsub}, {"match", StringMatch},
                                     {"rep", StringRep},   {nullptr, nullptr}};
  luaL_setfuncs(lua, kFunctions, 0);
}

}  // namespace etalon::function
