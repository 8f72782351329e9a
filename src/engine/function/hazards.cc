#include "engine/function/hazards.h"

#include <algorithm>

#include "engine/function/number_text.h"

namespace etalon::function {
namespace {

// Its address is the key in the registry.
constexpr char kHazardsKey = 0;

}  // namespace

void Hazards::Attach(lua_State* lua) {
  lua_pushlightuserdata(lua, this);
  lua_rawsetp(lua, LUA_REGISTRYINDEX, &kHazardsKey);
}

Hazards& Hazards::Of(lua_State* lua) {
  lua_rawgetp(lua, LUA_REGISTRYINDEX, &kHazardsKey);
  auto* hazards = static_cast<Hazards*>(lua_touserdata(lua, -1));
  lua_pop(lua, 1);
  return *hazards;
}

void Hazards::OnFalseAndError() {
  if (wrote_) Warn(kFalseCommittedWarning);
}

void Hazards::OnDecoded(double value, std::string_view token, std::string_view warning) {
  if (FloatText(value) == token) return;
  // A function usually encodes what it has decoded last.
  if (watched_.size() == kMaxWatchedNumbers) watched_.clear();
  watched_[value] = warning;
}

void Hazards::OnEncoded(double value) {
  if (const auto found = watched_.find(value); found != watched_.end()) Warn(found->second);
}

void Hazards::Warn(std::string_view warning) {
  if (std::count(warnings_.begin(), warnings_.end(), warning) == 0) warnings_.push_back(warning);
}

}  // namespace etalon::function
