// A Lua state for one input of a fuzz target.
#pragma once

#include <functional>
#include <string>

#include "common/status.h"
#include "engine/function/budget.h"
#include "engine/function/hazards.h"
#include "engine/function/lua_api.h"
#include "env/clock.h"

namespace etalon::function {

// Its clock stands still, so that no outcome depends on the load of the machine.
class LuaRun {
 public:
  using Body = std::function<Result<std::string>(lua_State*)>;

  LuaRun() { hazards_.Attach(lua()); }

  lua_State* lua() const { return budget_.lua(); }

  // Calls `body` in protected mode. A Lua error is FUNCTION_FAILED, and a limit FUNCTION_LIMIT.
  Result<std::string> Call(const Limits& limits, const Body& body) {
    Result<std::string> result = std::string();
    auto enter = [&] { result = body(lua()); };
    lua_pushlightuserdata(lua(), &enter);
    const lua_CFunction trampoline = [](lua_State* state) {
      BoundObject<decltype(enter)>(state)();
      return 0;
    };
    lua_pushcclosure(lua(), trampoline, 1);
    budget_.Start(limits);
    const int outcome = lua_pcall(lua(), 0, 0, 0);
    if (const Status limit = budget_.Finish(); !limit.ok()) {
      result = limit;
    } else if (outcome != LUA_OK) {
      result = FailedPrecondition(Reason::kFunctionFailed, std::string(ToView(lua(), -1)));
    }
    lua_settop(lua(), 0);
    return result;
  }

 private:
  struct StoppedClock final : Clock {
    SteadyTime Now() const override { return {}; }
  };

  StoppedClock clock_;
  Hazards hazards_;
  Budget budget_{clock_};
};

}  // namespace etalon::function
