#include "router/node/windows.h"

namespace etalon::router {
namespace {

std::uint64_t WindowCost(std::uint64_t bytes) {
  constexpr std::uint64_t kPerCall = 64;
  return bytes + kPerCall;
}

// No other limit counts parked calls, so this includes their state in the node and in gRPC.
std::uint64_t ParkingCost(std::size_t calls, std::uint64_t bytes) {
  constexpr std::uint64_t kPerCall = std::uint64_t{1} << 10;
  constexpr std::uint64_t kPerClient = std::uint64_t{16} << 10;
  return calls == 0 ? 0 : bytes + calls * kPerCall + kPerClient;
}

bool IsIdleAccount(const Windows::Account& account) {
  return account.cost == 0 && account.parked_calls == 0 && account.pacer.empty();
}

}  // namespace

std::pair<Windows::Client, std::string_view> Windows::Add(const NodeName& name,
                                                          std::uint64_t bytes) {
  auto client = accounts_.find(name);
  if (client == accounts_.end()) {
    // Large reads of a stream that has ended are held until their deadline, and never executed.
    const auto unread = [this, name] {
      return clients_.UnreadBytes(name).value_or(ReadPacer::kBudgetBytes);
    };
    client = accounts_.emplace(name, Account{ReadPacer(unread), clients_.User(name)}).first;
  }
  const std::uint64_t cost = WindowCost(bytes);
  client->second.cost += cost;
  cost_ += cost;
  // A call that is larger than a limit is admitted when it is alone.
  const auto exceeds = [cost](std::uint64_t sum, std::uint64_t limit) {
    return sum > limit && sum != cost;
  };
  if (exceeds(client->second.cost, client_bytes_)) return {client, "bytes in flight per client"};
  if (exceeds(cost_, total_bytes_)) return {client, "bytes in flight per router"};
  return {client, {}};
}

// The account stays until the next sweep, so that sequential calls do not create it each time.
void Windows::Remove(Client client, std::uint64_t bytes) {
  client->second.cost -= WindowCost(bytes);
  cost_ -= WindowCost(bytes);
}

bool Windows::Park(Client client, std::uint64_t bytes, std::string_view shard) {
  Account& account = client->second;
  const std::uint64_t before = ParkingCost(account.parked_calls, account.parked_bytes);
  const std::uint64_t after = ParkingCost(account.parked_calls + 1, account.parked_bytes + bytes);
  if (after > parking_.client_bytes || parked_cost_ - before + after > parking_.total_bytes) {
    return false;
  }
  account.cost -= WindowCost(bytes);
  cost_ -= WindowCost(bytes);
  SetParked(client, account.parked_calls + 1, account.parked_bytes + bytes, shard);
  return true;
}

void Windows::Unpark(Client client, std::uint64_t bytes) {
  Account& account = client->second;
  account.cost += WindowCost(bytes);
  cost_ += WindowCost(bytes);
  SetParked(client, account.parked_calls - 1, account.parked_bytes - bytes, {});
}

void Windows::SetParked(Client client, std::size_t calls, std::uint64_t bytes,
                        std::string_view shard) {
  Account& account = client->second;
  parked_cost_ -= ParkingCost(account.parked_calls, account.parked_bytes);
  parked_cost_ += ParkingCost(calls, bytes);
  account.parked_calls = calls;
  account.parked_bytes = bytes;
  clients_.SetParked(client->first, calls, bytes, shard);
}

bool Windows::IsOverShare(Client client) const {
  const Account& account = client->second;
  return account.parked_calls > parking_.share_calls || account.parked_bytes > parking_.share_bytes;
}

void Windows::Sweep() {
  for (auto& [name, account] : accounts_) {
    account.pacer.Age();
    if (account.pacer.held() != 0) clients_.OnReadsHeld(name, account.pacer.HeldBytes());
  }
  std::erase_if(accounts_, [](const auto& entry) { return IsIdleAccount(entry.second); });
}

}  // namespace etalon::router
