// The `tx` argument of a stored function, and its spaces.
#pragma once

#include "engine/function/lua_api.h"
#include "engine/function/transaction.h"

namespace etalon::function {

// Pushes the `tx` object. It holds no state, so one serves all runs: each use goes to whatever
// `current` points to at that time. `current` outlives the Lua state.
void PushTransactionObject(lua_State* lua, Transaction*& current);

}  // namespace etalon::function
