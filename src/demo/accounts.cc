#include "demo/accounts.h"

#include <fmt/format.h>

#include <mutex>
#include <nlohmann/json.hpp>
#include <utility>

#include "operator/platform/local/files.h"
#include "rpc/client/window.h"

namespace etalon::show {
namespace {

constexpr std::uint64_t kAccountsPerOwner = 4;
constexpr std::uint64_t kOpeningBalance = 1000;

// A transfer that is lost or applied twice conserves the money, so each account also counts them.
constexpr char kAccountsModule[] = R"(local accounts = {}

-- Moves args.amount from the account args.from to args.to, or as much as args.from holds.
accounts.transfer = etalon.strict.read_write(function(tx, args)
  local space = tx.space.accounts
  local from = json.decode_exact(space:get(args.from))
  local amount = math.min(args.amount, from.balance)
  from.balance, from.transfers = from.balance - amount, from.transfers + 1
  space:put(args.from, json.encode(from))
  local to = json.decode_exact(space:get(args.to))
  to.balance = to.balance + amount
  space:put(args.to, json.encode(to))
  return amount
end)

-- Adds up the accounts of one sharding key or, in a map call, of one bucket.
accounts.total = etalon.strict.read_only(function(tx)
  local total = { balance = 0, transfers = 0 }
  for _, value in tx.space.accounts:scan() do
    local account = json.decode_exact(value)
    total.balance = total.balance + account.balance
    total.transfers = total.transfers + account.transfers
  end
  return total
end)

return accounts
)";

}  // namespace

Status WriteAccountsModule(const std::string& directory) {
  ETALON_RETURN_IF_ERROR(controller::MakeDirs(directory));
  return controller::ReplaceFile(directory + "/accounts.lua", kAccountsModule);
}

Accounts::Accounts(Client& client, std::vector<std::string> owners)
    : client_(client), owners_(std::move(owners)) {}

std::vector<std::string> Accounts::Open() {
  std::vector<std::string> errors;
  std::mutex mutex;
  rpc::Window window(256);
  const std::string opening = fmt::format(R"({{"balance":{},"transfers":0}})", kOpeningBalance);
  for (const std::string& owner : owners_) {
    client::Transaction txn(owner);
    for (std::uint64_t i = 0; i < kAccountsPerOwner; ++i) {
      txn.Put("accounts", std::to_string(i), opening);
    }
    window.Enter();
    client_.Txn(txn, [&](const Client::Outcome& outcome) {
      if (!outcome.ok()) {
        const std::lock_guard lock(mutex);
        errors.push_back(outcome.error().ToString());
      }
      window.Leave();
    });
  }
  window.Drain();
  return errors;
}

void Accounts::Transfer(Random& random, Client::Done done) {
  const std::string& owner = owners_[random.Below(owners_.size())];
  const std::uint64_t from = random.Below(kAccountsPerOwner);
  const std::uint64_t to = (from + 1 + random.Below(kAccountsPerOwner - 1)) % kAccountsPerOwner;
  const std::uint64_t amount = 1 + random.Below(kOpeningBalance / 2);
  client_.Call(owner, "accounts.transfer",
               fmt::format(R"({{"from":"{}","to":"{}","amount":{}}})", from, to, amount),
               [this, done = std::move(done)](Client::Outcome outcome) {
                 if (outcome.ok()) ++transfers_;
                 done(std::move(outcome));
               });
}

std::vector<std::string> Accounts::Verify() {
  std::int64_t money = 0;
  std::int64_t transfers = 0;
  auto results = client_.MapCall("accounts.total");
  for (const api::v1::MapResult& result : results) {
    if (result.has_error()) {
      return {fmt::format("accounts.total failed on bucket {}: {}", result.bucket(),
                          client::ErrorOf(result).ToString())};
    }
    auto total = nlohmann::json::parse(result.result_json(), nullptr, false);
    if (!total.is_object() || !total["balance"].is_number_integer() ||
        !total["transfers"].is_number_integer()) {
      return {fmt::format("accounts.total returned {} for bucket {}", result.result_json(),
                          result.bucket())};
    }
    money += total["balance"].get<std::int64_t>();
    transfers += total["transfers"].get<std::int64_t>();
  }
  if (const auto& error = results.error()) return {"accounts.total failed: " + error->ToString()};
  std::vector<std::string> wrong;
  const std::uint64_t opening = owners_.size() * kAccountsPerOwner * kOpeningBalance;
  if (std::cmp_not_equal(money, opening)) {
    wrong.push_back(fmt::format("the accounts hold {} instead of {}", money, opening));
  }
  if (std::cmp_not_equal(transfers, transfers_.load())) {
    wrong.push_back(fmt::format("{} transfers were applied, but {} were acknowledged", transfers,
                                transfers_.load()));
  }
  return wrong;
}

}  // namespace etalon::show
