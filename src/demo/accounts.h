// Accounts that all writers share, and the stored functions that move and count their money.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "common/random.h"
#include "common/status.h"
#include "demo/client.h"

namespace etalon::show {

// Writes the module of those functions into `directory`, which it creates.
Status WriteAccountsModule(const std::string& directory);

// Uses the space "accounts". Threads: Transfer from any; Open and Verify while none is in flight.
class Accounts {
 public:
  // Each of `owners` is a different sharding key. There is at least one.
  Accounts(Client& client, std::vector<std::string> owners);

  // Creates the accounts and returns the errors.
  std::vector<std::string> Open();
  // Moves money between two accounts of a random owner.
  void Transfer(Random& random, Client::Done done);
  // Adds up all buckets with a map call. Returns an error if the amount of money has changed, or if
  // the transfers that the function counted are not the acknowledged ones.
  std::vector<std::string> Verify();

  std::uint64_t transfers() const { return transfers_; }

 private:
  Client& client_;
  const std::vector<std::string> owners_;
  std::atomic<std::uint64_t> transfers_{0};  // Those that were acknowledged.
};

}  // namespace etalon::show
