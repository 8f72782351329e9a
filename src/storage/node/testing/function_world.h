// For tests of stored functions: a CallWorld whose settings hold one module, "t".
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "engine/bucket/testing/keyed.h"
#include "storage/node/functions/function_checks.h"
#include "storage/node/testing/call_world.h"

namespace etalon::storage::testing {

inline constexpr char kTestModule[] = R"lua(
local t = {}
local rw, ro = etalon.read_write, etalon.read_only
local function add(orders)
  local n = tonumber(orders:get("n") or 0) + 1
  orders:put("n", tostring(n))
  return n
end
local function list(orders, range)
  local seen = {}
  for key, value, owner in orders:scan(range) do
    seen[#seen + 1] = (owner or "-") .. "/" .. key .. "=" .. value
  end
  table.sort(seen, function(a, b) return a:match("/.*") .. a < b:match("/.*") .. b end)
  return table.concat(seen, " ")
end
t.add = rw(function(tx, owner) return add(owner and tx.space.orders:of(owner) or tx.space.orders) end)
t.fail = rw(function(tx) error({code = "NO", message = "at " .. add(tx.space.orders)}) end)
t.loop = rw(function(tx) add(tx.space.orders) while true do end end)
t.slow = rw(function(tx) for _ = 1, 200000 do end return add(tx.space.orders) end)
t.edit = rw(function(tx, edits)
  for key, value in pairs(edits) do
    if value then tx.space.orders:put(key, value) else tx.space.orders:delete(key) end
  end
  return list(tx.space.orders)
end)
t.fill = rw(function(tx, n)
  for i = 1, n do tx.space.orders:put(tostring(i), ("x"):rep(1 << 20)) end
end)
t.big = rw(function(_, n) return ("x"):rep(n) end)
t.list = ro(function(tx, range) return list(tx.space.orders, range) end)
t.sneak = ro(function(tx) return add(tx.space.orders) end)
t.lost = ro(function(tx) return tx.space.nowhere:get("k") end)
return t
)lua";

class FunctionWorld : public CallWorld {
 public:
  explicit FunctionWorld(const v1::FormRequest& form = buckets::KeyedForm(),
                         std::uint64_t max_request_ids = 1'000'000)
      : CallWorld(form, max_request_ids) {
    Deploy(kTestModule);
  }

  Result<v1::FunctionSet> Check(const std::string& source) {
    v1::FunctionSet set;
    set.add_modules()->set_name("t");
    set.mutable_modules(0)->set_source(source);
    Result<v1::FunctionSet> checked = Internal("the check has not finished");
    checks_.Check(set, [&](Result<v1::FunctionSet> result) { checked = std::move(result); });
    Settle();
    return checked;
  }
  void Deploy(const std::string& source) {
    const Result<v1::FunctionSet> checked = Check(source);
    ASSERT_TRUE(checked.ok()) << checked.status().ToString();
    v1::Settings settings;
    settings.set_version(shard.sm->settings().version() + 1);
    *settings.mutable_functions() = *checked;
    Control(buckets::SettingsCommand(settings));
  }
  // Runs and applies until nothing is left to do.
  void RunAll() {
    for (Settle(); !proposed.empty(); Settle()) ApplyAll();
  }
  // The result, or the name of the reason of the failure.
  std::string OutcomeOf(std::uint64_t id) const {
    if (!Answered(id)) return "no answer";
    const Answer& answer = answers.at(id);
    return answer.status.ok() ? answer.result : std::string(ReasonName(answer.status.reason()));
  }
  std::string Ask(v1::Call call) {
    const std::uint64_t id = Send(std::move(call));
    RunAll();
    return OutcomeOf(id);
  }

 private:
  FunctionChecks checks_{clock(), readers()};
};

// A call of a function of the module for a sharding key.
inline v1::Call Stored(const std::string& name, const std::string& args = "",
                       const std::string& sharding_key = buckets::kPlumless) {
  v1::Call call;
  call.set_function("t." + name);
  call.set_args(args);
  return buckets::By(sharding_key, call);
}

}  // namespace etalon::storage::testing
