#include "sim/workloads/payments.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "sim/workloads/answers.h"
#include "sim/workloads/questions.h"

namespace etalon::sim {
namespace {

constexpr std::uint64_t kPaymentsClient = 0x9a1d;
constexpr std::size_t kPayingCustomers = 6;

constexpr char kPaymentsModule[] = R"lua(
local payments = {}

local function add(space, key) space:put(key, tostring((space:get(key) or 0) + 1)) end

payments.pay = etalon.read_write(function(tx, number)
  add(tx.space.accounts, tostring(number))
  add(tx.space.customers, "total")
end)

payments.pay_all = etalon.read_write(function(tx, number)
  for _, _, owner in tx.space.customers:scan() do
    add(tx.space.accounts:of(owner), tostring(number))
    add(tx.space.customers:of(owner), "total")
  end
end)

payments.audit = etalon.read_only(function(tx)
  local records = {}
  for number, times in tx.space.accounts:scan() do
    if times ~= "1" then error("payment " .. number .. " was applied " .. times .. " times") end
    records[#records + 1] = number .. "=1"
  end
  local total = tonumber(tx.space.customers:get("total") or 0)
  if total ~= #records then error("the total is " .. total .. " after " .. #records .. " payments") end
  for key, value in tx.space.rows:scan() do records[#records + 1] = key .. "=" .. value end
  return " " .. table.concat(records, " ") .. " "
end)

return payments
)lua";

bool SucceededEverywhere(const v1::ClientResponse& response) {
  const auto& results = response.map_call().results();
  return StatusOf(response).ok() && response.map_call().status().code() == 0 &&
         std::all_of(results.begin(), results.end(),
                     [](const v1::MapResult& result) { return result.status().code() == 0; });
}

}  // namespace

v1::FunctionSet Payments::Functions() {
  v1::FunctionSet set;
  set.set_version(1);
  set.add_modules()->set_name("payments");
  set.mutable_modules(0)->set_source(kPaymentsModule);
  for (const char* name : {"payments.audit", "payments.pay", "payments.pay_all"}) {
    set.add_declarations()->set_name(name);
  }
  set.mutable_declarations(0)->set_read_only(true);
  return set;
}

Payments::Payments(Collection& collection) : collection_(collection) {
  for (std::size_t i = 0; i < kPayingCustomers; ++i) {
    customers_.push_back({DrawKey(collection, "payer-", i)});
  }
}

void Payments::Start() {
  stopping_ = false;
  Burst();
}

void Payments::Burst() {
  if (stopping_) return;
  Random& random = collection_.world().random();
  for (std::size_t i = 0; i < customers_.size(); ++i) random.Chance(3, 4) ? Pay(i) : Overwrite(i);
  if (random.Chance(1, 2)) PayAll();
  collection_.world().After(random.Between(Duration::zero(), kTimeout), [this] { Burst(); });
}

void Payments::Pay(std::size_t i) {
  const std::string number = std::to_string(++sequence_);
  Write(CallOf(customers_[i].sharding_key, "payments.pay", number, kTimeout),
        [this, i, number] { customers_[i].expected.insert(" " + number + "=1 "); });
}

void Payments::Overwrite(std::size_t i) {
  const std::string key = std::to_string(++sequence_);
  const auto put = [&](const char* value) {
    v1::PutArgs args;
    args.set_space("rows");
    args.set_key(key);
    args.set_value(value);
    return CallOf(customers_[i].sharding_key, "put", args.SerializeAsString(), kTimeout);
  };
  Write(put("old"), [this, i, key, second = put("new")] {
    Write(second, [this, i, key] { customers_[i].expected.insert(" " + key + "=new "); });
  });
}

void Payments::PayAll() {
  v1::ClientRequest request;
  v1::MapCallRequest& map = *request.mutable_map_call();
  map.set_function("payments.pay_all");
  map.set_args(std::to_string(++sequence_));
  map.set_write(true);
  map.set_timeout_millis(kTimeout.count());
  Write(std::move(request), [] {});
}

void Payments::Write(v1::ClientRequest request, const std::function<void()>& acknowledged) {
  v1::RequestId& id = RequestIdOf(request);
  id.set_client(kPaymentsClient);
  id.set_sequence(++sequence_);
  id.set_ttl_millis(kTtl.count());
  ++in_flight_;
  Attempt(request, collection_.world().now() + kTimeout, acknowledged);
}

void Payments::Attempt(const v1::ClientRequest& request, SteadyTime end,
                       const std::function<void()>& acknowledged) {
  const auto done = [this, request, end, acknowledged](const v1::ClientResponse& response) {
    const bool succeeded = SucceededEverywhere(response);
    if (!succeeded && collection_.world().now() < end) {
      return collection_.world().After(kTimeout / 8, [this, request, end, acknowledged] {
        Attempt(request, end, acknowledged);
      });
    }
    --in_flight_;
    ++(succeeded ? acknowledged_ : unknown_);
    if (succeeded) acknowledged();
  };
  collection_.Client(collection_.AnyRouter(), request, done);
}

bool Payments::Verify(Duration limit) {
  for (std::size_t i = 0; i < customers_.size(); ++i) {
    const Customer& customer = customers_[i];
    const std::uint64_t before = acknowledged_;
    // A stream may break at any time.
    for (int tries = 0; tries < 3 && acknowledged_ == before; ++tries) {
      Pay(i);
      if (!collection_.world().RunUntil([this] { return idle(); }, limit)) return false;
    }
    if (acknowledged_ == before) Fail(customer.label() + " cannot pay after all faults have ended");
    const std::optional<v1::ClientResponse> audit =
        collection_.AskRouter(collection_.AnyRouter(),
                              CallOf(customer.sharding_key, "payments.audit", "", kTimeout), limit);
    if (!audit) return false;
    if (!StatusOf(*audit).ok()) Fail(customer.label() + ": " + StatusOf(*audit).message());
    for (const std::string& record : customer.expected) {
      if (audit->call().result().find(record) != std::string::npos) continue;
      Fail(customer.label() + ": the acknowledged write" + record + "was lost or undone");
    }
  }
  return failures().empty();
}

}  // namespace etalon::sim
