// Opens accounts, moves money between them concurrently, and checks that the total is unchanged.
//
//   bank ADDRESS[,ADDRESS...] [SECONDS]
//
// If ETALON_SECRET_DIR names a user's Secret, it logs in as that user, and "" selects the Secret's
// addresses.

#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <random>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "etalon/client.h"

namespace {

using etalon::client::Client;

constexpr int kCustomers = 100;
constexpr int kTellers = 16;
constexpr std::array<const char*, 2> kAccounts = {"checking", "savings"};

[[noreturn]] void Fail(const etalon::client::Error& error) {
  std::cerr << error.ToString() << "\n";
  std::_Exit(1);
}

template <class T>
T Check(etalon::client::Result<T> result) {
  if (!result.ok()) Fail(result.error());
  return *std::move(result);
}

std::string Customer(int number) { return "cpp-customer-" + std::to_string(number); }

// Gives every customer two accounts with 100 each.
void OpenAccounts(Client& client) {
  for (int number = 0; number < kCustomers; ++number) {
    for (const char* account : kAccounts)
      Check(client.Put(Customer(number), "accounts", account, R"({"balance": 100})"));
  }
}

// Moves a random amount between the accounts of one customer, and returns whether it could.
bool Transfer(Client& client, std::mt19937& random) {
  const auto below = [&](int end) { return std::uniform_int_distribution(0, end - 1)(random); };
  const int from = below(2);
  std::ostringstream args;
  args << R"({"from": ")" << kAccounts[from] << R"(", "to": ")" << kAccounts[1 - from]
       << R"(", "amount": )" << 1 + below(50) << "}";
  const auto result = client.Call(Customer(below(kCustomers)), "bank.transfer", args.str());
  if (!result.ok() && result.error().function_code() == "INSUFFICIENT_FUNDS") return false;
  Check(result);
  return true;
}

// Adds up the money in all buckets.
std::int64_t Total(Client& client) {
  std::int64_t sum = 0;
  auto results = client.MapRead(etalon::client::Buckets::All(), "bank.total");
  for (const etalon::api::v1::MapResult& result : results) {
    if (result.has_error()) Fail(etalon::client::ErrorOf(result));
    sum += std::stoll(result.result_json());
  }
  if (results.error()) Fail(*results.error());
  return sum;
}

}  // namespace

int main(int argc, char** argv) {
  double seconds = 1;
  if (argc < 2 || argc > 3 || (argc == 3 && !(std::istringstream(argv[2]) >> seconds))) {
    std::cerr << "usage: bank ADDRESS[,ADDRESS...] [SECONDS]\n";
    return 2;
  }
  std::vector<std::string> addresses;
  std::istringstream list(argv[1]);
  for (std::string address; std::getline(list, address, ',');) addresses.push_back(address);
  etalon::client::Options options;
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread runs yet.
  const char* const secret = std::getenv("ETALON_SECRET_DIR");
  if (secret != nullptr && *secret != '\0') options.secret_directory = secret;
  const auto client = Check(Client::Connect(addresses, options));

  OpenAccounts(*client);
  const std::int64_t before = Total(*client);

  std::atomic<int> transfers = 0;
  const auto end = std::chrono::steady_clock::now() + std::chrono::duration<double>(seconds);
  std::vector<std::thread> tellers(kTellers);
  for (std::thread& teller : tellers) {
    teller = std::thread([&] {
      std::mt19937 random(std::random_device{}());
      while (std::chrono::steady_clock::now() < end) {
        if (Transfer(*client, random)) ++transfers;
      }
    });
  }
  for (std::thread& teller : tellers) teller.join();

  const std::int64_t after = Total(*client);
  std::cout << transfers << " transfers, total " << after << "\n";
  if (after == before) return 0;
  std::cerr << "the total changed from " << before << " to " << after << "\n";
  return 1;
}
