// Writers whose records show exactly how many of their writes a past state has.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "etalon/client.h"
#include "tests/collection/collection.h"

namespace etalon::e2e {

std::int64_t WallMillis();

// Values by sharding key and key.
using CustomerRecords = std::map<std::string, std::map<std::string, std::string>>;

// Runs `etalonctl export` with these options, which must succeed.
CustomerRecords ExportCustomers(const Collection& collection,
                                std::vector<std::string> options = {});

// Each customer makes numbered transactions with puts, deletes and range deletes in "accounts".
class Ledger {
 public:
  // Unix times. The state must have every write that was acknowledged before the first, and none
  // that began after the second.
  struct Span {
    std::int64_t acknowledged_before = 0;
    std::int64_t begun_until = 0;
  };

  Ledger(const Collection& collection, std::size_t customers);

  // Waits until each customer has had more writes acknowledged.
  void AwaitProgress() const;
  // A write that is failing is left with an unknown outcome.
  void Stop() { threads_.clear(); }
  int failed_calls() const;

  // The test fails unless each customer's records are those after one of its writes in the span.
  void ExpectState(const CustomerRecords& records, const Span& span) const;
  void ExpectState(const CustomerRecords& records,
                   const std::function<Span(const std::string& customer)>& span_of) const;
  std::vector<std::string> Customers() const;

 private:
  struct History {
    std::vector<std::int64_t> begun;
    std::vector<std::int64_t> acknowledged;
  };

  void Run(const std::stop_token& stop, const std::string& customer);
  bool TryWrite(const std::string& customer, std::size_t number);

  const Collection& collection_;
  std::unique_ptr<client::Client> client_;
  mutable std::mutex mutex_;
  std::map<std::string, History> histories_;
  int failed_calls_ = 0;
  std::vector<std::jthread> threads_;
};

}  // namespace etalon::e2e
