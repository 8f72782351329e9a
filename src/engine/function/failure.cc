#include "engine/function/failure.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/text/utf8.h"

namespace etalon::function {
namespace {

// The longest prefix of at most `limit` bytes that does not split a UTF-8 character.
std::string_view CutAtCharacter(std::string_view bytes, std::size_t limit) {
  if (bytes.size() <= limit) return bytes;
  std::size_t end = limit;
  while (end > 0 && limit - end < 3 && (static_cast<unsigned char>(bytes[end]) & 0xC0) == 0x80) {
    --end;
  }
  return bytes.substr(0, end);
}

std::string TextField(lua_State* lua, int table, const char* name, std::size_t limit) {
  lua_pushstring(lua, name);
  lua_rawget(lua, table);
  std::string text = lua_isstring(lua, -1) != 0 ? BoundedText(ToView(lua, -1), limit) : "";
  lua_pop(lua, 1);
  return text;
}

}  // namespace

SourceLine::SourceLine(lua_State* lua, lua_Debug& frame) {
  lua_getinfo(lua, "Sl", &frame);
  std::copy_n(frame.short_src, file_.size(), file_.begin());
  line_ = frame.currentline;
}

SourceLine SourceLine::Current(lua_State* lua) {
  // Lua nests at most 200 C calls, so this ends soon even on a deep stack.
  lua_Debug frame{};
  for (int level = 0; lua_getstack(lua, level, &frame) != 0; ++level) {
    if (const SourceLine line(lua, frame); line.known()) return line;
  }
  return {};
}

std::string SourceLine::Prefix(std::string_view message) const {
  if (!known() || StartsWithFile(message)) return std::string(message);
  return fmt::format("{}:{}: {}", file_.data(), line_, message);
}

std::string Traceback(lua_State* lua) {
  constexpr int kMaxFrames = 12;
  std::string trace;
  int frames = 0;
  lua_Debug frame{};
  for (int level = 0; lua_getstack(lua, level, &frame) != 0; ++level) {
    lua_getinfo(lua, "Slnt", &frame);
    if (frame.currentline <= 0) continue;
    if (!trace.empty()) trace += '\n';
    if (++frames > kMaxFrames) return BoundedText(trace + "...");
    trace += fmt::format("{}:{}", frame.short_src, frame.currentline);
    if (frame.name != nullptr) trace += ": in " + text::Printable(frame.name);
    if (frame.istailcall != 0) trace += " (tail call)";
  }
  return BoundedText(trace);
}

bool StartsWithFile(std::string_view message) {
  const auto* end = std::find_if_not(message.begin(), message.end(), [](char c) {
    return absl::ascii_isalnum(c) || c == '_' || c == '-';
  });
  return end != message.begin() && std::string_view(end, message.end()).starts_with(".lua:");
}

std::string BoundedText(std::string_view bytes, std::size_t limit) {
  constexpr std::string_view kEllipsis = "...";
  const std::string_view head = CutAtCharacter(bytes, limit);
  std::string result = text::IsUtf8(head) ? std::string(head) : text::Printable(head, limit);
  if (head.size() == bytes.size() && result.size() <= limit) return result;
  result.resize(CutAtCharacter(result, limit - kEllipsis.size()).size());
  return result.append(kEllipsis);
}

Status DescribeError(lua_State* lua, int index, const SourceLine& where, std::string traceback) {
  index = lua_absindex(lua, index);
  std::string code;
  std::string message;
  if (lua_isstring(lua, index) != 0) {
    message = BoundedText(ToView(lua, index));
  } else if (lua_istable(lua, index)) {
    code = TextField(lua, index, "code", kMaxCodeBytes);
    message = TextField(lua, index, "message", kMaxMessageBytes);
    if (message.empty()) message = code;
    if (message.empty()) message = "the error is a table without a code or a message";
  } else {
    message = fmt::format("the error is a {} value", luaL_typename(lua, index));
  }
  return FailedPrecondition(Reason::kFunctionFailed, BoundedText(where.Prefix(message)),
                            Hint{.text = std::move(code), .traceback = std::move(traceback)});
}

}  // namespace etalon::function
