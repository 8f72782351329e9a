#include "sim/workloads/ledgers.h"

#include <fmt/format.h>

#include <utility>

#include "sim/workloads/answers.h"
#include "sim/workloads/questions.h"

namespace etalon::sim {
namespace {

constexpr std::uint64_t kLedgersClient = 0x1ed9;
constexpr std::uint32_t kLedgersTtlMillis = 600'000;
constexpr std::chrono::milliseconds kLedgersTimeout(4000);
constexpr Duration kLedgersBurst = std::chrono::milliseconds(6);

constexpr char kLedgerModule[] = R"lua(
local ledger = {}

local function check_sum(tx)
  local sum = 0
  for _, value in tx.space.accounts:scan() do sum = sum + tonumber(value) end
  if sum ~= 400 then error("the accounts hold " .. sum) end
end

local function add(space, key, amount)
  local value = tonumber(space:get(key)) + amount
  space:put(key, tostring(value))
  return value
end

ledger.open = etalon.read_write(function(tx)
  for i = 0, 3 do tx.space.accounts:insert("a" .. i, "100") end
  tx.space.customers:insert("count", "0")
  tx.space.customers:insert("rounds", "0")
end)

ledger.pay = etalon.read_write(function(tx, args)
  local count = add(tx.space.customers, "count", 1)
  if add(tx.space.accounts, "a" .. args.from, -args.amount) < 0 then
    error({code = "OVERDRAWN", message = "the writes before this error are discarded"})
  end
  for _ = 1, args.work do end
  add(tx.space.accounts, "a" .. args.to, args.amount)
  check_sum(tx)
  return count
end)

ledger.audit = etalon.read_only(function(tx)
  local count = tx.space.customers:get("count")
  if count then check_sum(tx) end
  return tonumber(count or 0)
end)

ledger.rounds = etalon.read_only(function(tx) return tonumber(tx.space.customers:get("rounds")) end)

ledger.round = etalon.read_write(function(tx)
  local customers = 0
  for _, _, owner in tx.space.customers:scan({start = "rounds", stop = "roundt"}) do
    add(tx.space.customers:of(owner), "rounds", 1)
    customers = customers + 1
  end
  return customers
end)

return ledger
)lua";

// The outcome of a map call as if it were one call, whose result is the sum of all results.
Status SumOfMap(const v1::ClientResponse& response, std::string* result) {
  ETALON_RETURN_IF_ERROR(FromProto(response.status()));
  ETALON_RETURN_IF_ERROR(FromProto(response.map_call().status()));
  std::uint64_t sum = 0;
  for (const v1::MapResult& one : response.map_call().results()) {
    ETALON_RETURN_IF_ERROR(FromProto(one.status()));
    sum += std::stoull(one.result());
  }
  *result = std::to_string(sum);
  return OkStatus();
}

bool IsOutcomeOfCall(const Status& status) {
  return status.ok() || status.reason() == Reason::kFunctionFailed ||
         status.reason() == Reason::kFunctionLimit || status.reason() == Reason::kConditionFailed;
}

}  // namespace

v1::FunctionSet Ledgers::Functions(std::uint64_t version) {
  v1::FunctionSet set;
  set.set_version(version);
  v1::FunctionModule& module = *set.add_modules();
  module.set_name("ledger");
  module.set_source("-- Version " + std::to_string(version) + kLedgerModule);
  for (const std::string name : {"audit", "open", "pay", "round", "rounds"}) {
    v1::FunctionDeclaration& declared = *set.add_declarations();
    declared.set_name("ledger." + name);
    declared.set_read_only(name == "audit" || name == "rounds");
  }
  return set;
}

Ledgers::Ledgers(Collection& collection, Options options)
    : collection_(collection), options_(options) {
  for (int i = 0; i < options.customers; ++i) {
    customers_.push_back({DrawKey(collection, "ledger-", i)});
  }
}

void Ledgers::Start() {
  const bool again = std::exchange(stopping_, false);
  if (again) MapRound();
  for (std::size_t i = 0; i < customers_.size(); ++i) {
    if (again) {
      for (int c = 0; c < options_.clients; ++c) Act(i);
      continue;
    }
    Write(Request(i, "ledger.open", ""), [this, i](const Status& status, const std::string&) {
      if (!status.ok()) return Fail(customers_[i].label() + ": open: " + status.ToString());
      for (int c = 0; c < options_.clients; ++c) Act(i);
      if (++opened_ == customers_.size()) MapRound();
    });
  }
}

void Ledgers::Later(std::function<void()> next) {
  // Clients act in bursts, so that they contend even if they rest for long.
  SimWorld& world = collection_.world();
  const Duration burst = options_.pause - world.now().time_since_epoch() % options_.pause;
  world.After(burst + world.random().Between(Duration::zero(), kLedgersBurst), std::move(next));
}

void Ledgers::Act(std::size_t i) {
  Later([this, i] {
    if (stopping_) return;
    const std::uint64_t choice = collection_.world().random().Below(6);
    if (choice == 0) return Audit(i);
    choice == 1 ? Increment(i) : Pay(i);
  });
}

v1::ClientRequest Ledgers::Request(std::size_t i, const std::string& function,
                                   const std::string& args) const {
  return CallOf(customers_[i].sharding_key, function, args, kLedgersTimeout);
}

void Ledgers::NoteFailure(const Status& status) {
  // A simulated client reports a broken stream like this, and those break in calm seeds too.
  if (options_.nothing_fails && status.reason() != Reason::kOutcomeUnknown) {
    Fail("a call failed: " + status.ToString());
  }
}

void Ledgers::Read(const v1::ClientRequest& request, const Done& done) {
  ++in_flight_;
  collection_.Client(collection_.AnyRouter(), request,
                     [this, done](const v1::ClientResponse& response) {
                       --in_flight_;
                       const Status status = StatusOf(response);
                       if (!IsOutcomeOfCall(status)) NoteFailure(status);
                       done(status, response.call().result());
                     });
}

void Ledgers::Write(v1::ClientRequest request, const Done& done) {
  v1::RequestId& id = RequestIdOf(request);
  id.set_client(kLedgersClient);
  id.set_sequence(++sequence_);
  id.set_ttl_millis(kLedgersTtlMillis);
  ++in_flight_;
  Send(request, done);
}

void Ledgers::Send(const v1::ClientRequest& request, const Done& done) {
  collection_.Client(
      collection_.AnyRouter(), request, [this, request, done](const v1::ClientResponse& response) {
        std::string result = response.call().result();
        const Status status = request.has_call() ? StatusOf(response) : SumOfMap(response, &result);
        if (!IsOutcomeOfCall(status)) {
          ++unknown_;
          NoteFailure(status);
          return Later([this, request, done] { Send(request, done); });
        }
        // Some responses count as lost, so that retries meet moves and doublings more often.
        if (collection_.world().random().Chance(1, request.has_call() ? 16 : 2)) {
          return Later([this, request, done] { Send(request, done); });
        }
        --in_flight_;
        done(status, result);
      });
}

void Ledgers::Count(std::size_t i, std::uint64_t count, std::uint64_t floor) {
  collection_.world().Mix(count);
  ++acknowledged_;
  if (count <= floor || !customers_[i].counts.insert(count).second) {
    Fail(fmt::format("{}: count {} was acknowledged twice, or after count {}",
                     customers_[i].label(), count, floor));
  }
}

void Ledgers::Pay(std::size_t i) {
  Random& random = collection_.world().random();
  const std::uint64_t from = random.Below(4);
  const std::uint64_t to = random.Below(4);
  const std::uint64_t amount = random.Below(80);
  const int work = random.Chance(1, 40) ? 150'000 : 0;  // Too much for the fast tier.
  const std::string args =
      fmt::format(R"({{"from":{},"to":{},"amount":{},"work":{}}})", from, to, amount, work);
  Write(Request(i, "ledger.pay", args),
        [this, i, floor = customers_[i].highest()](const Status& status, const std::string& count) {
          if (status.ok()) {
            Count(i, std::stoull(count), floor);
          } else if (status.hint().text != "OVERDRAWN") {
            Fail(customers_[i].label() + ": pay: " + status.ToString());
          }
          Act(i);
        });
}

void Ledgers::Increment(std::size_t i) {
  const std::uint64_t seen = customers_[i].highest();
  v1::TxnArgs txn;
  v1::Condition& condition = *txn.add_conditions();
  condition.set_space("customers");
  condition.set_key("count");
  condition.set_kind(v1::Condition::EQUALS);
  condition.set_value(std::to_string(seen));
  v1::Mutation& mutation = *txn.add_mutations();
  mutation.set_space("customers");
  mutation.set_key("count");
  mutation.set_put(std::to_string(seen + 1));
  Write(Request(i, "txn", txn.SerializeAsString()),
        [this, i, seen](const Status& status, const std::string&) {
          if (status.ok()) Count(i, seen + 1, seen);
          Act(i);
        });
}

void Ledgers::Audit(std::size_t i) {
  v1::ClientRequest request = Request(i, "ledger.audit", "");
  const bool linearizable = collection_.world().random().Chance(1, 2);
  if (!linearizable) request.mutable_call()->set_mode(v1::MODE_BRO);
  const std::uint64_t floor = linearizable && !options_.stale_reads ? customers_[i].highest() : 0;
  Read(request, [this, i, floor](const Status& status, const std::string& count) {
    reads_ += status.ok() ? 1 : 0;
    if (status.ok() ? std::stoull(count) < floor : IsOutcomeOfCall(status)) {
      Fail(fmt::format("{}: audit after count {}: {} {}", customers_[i].label(), floor,
                       status.ToString(), count));
    }
    Act(i);
  });
}

void Ledgers::MapRound() {
  if (stopping_) return;
  v1::ClientRequest request;
  v1::MapCallRequest& map = *request.mutable_map_call();
  map.set_function("ledger.round");
  map.set_write(true);
  Write(request, [this](const Status& status, const std::string& customers) {
    if (!status.ok() || std::stoull(customers) != customers_.size()) {
      return Fail(fmt::format("round {} reached {} customers: {}", rounds_ + 1, customers,
                              status.ToString()));
    }
    ++rounds_;
    Later([this] { MapRound(); });
  });
}

bool Ledgers::Verify(Duration limit) {
  for (std::size_t i = 0; i < customers_.size(); ++i) {
    for (const auto& [function, expected] :
         {std::pair<std::string, std::uint64_t>("ledger.audit", customers_[i].counts.size()),
          {"ledger.rounds", rounds_}}) {
      const auto answer =
          collection_.AskRouter(collection_.AnyRouter(), Request(i, function, ""), limit);
      if (!answer) return false;
      if (answer->call().result() == std::to_string(expected)) continue;
      Fail(fmt::format("{}: {} returns '{}' at the end instead of {}: {}", customers_[i].label(),
                       function, answer->call().result(), expected, StatusOf(*answer).ToString()));
    }
  }
  return failures().empty();
}

}  // namespace etalon::sim
