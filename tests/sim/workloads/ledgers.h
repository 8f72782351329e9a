// Stored functions. Several clients of each customer move money between its accounts with a
// read-write function, which also increments the customer's counter. Plain transactions increment
// the same counter, a read-only function audits the accounts, and a map call pays every customer
// once per round. Each write is retried with its request ID until its outcome is known. So the sums
// never change, each counter value is acknowledged exactly once, and no round is applied twice.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "common/status.h"
#include "etalon/v1/router.pb.h"
#include "etalon/v1/topology.pb.h"
#include "sim/collection.h"
#include "sim/workloads/keys.h"
#include "sim/workloads/workload.h"

namespace etalon::sim {

class Ledgers final : public Workload {
 public:
  struct Options {
    int customers = 6;
    int clients = 3;                                 // Of each customer.
    Duration pause = std::chrono::milliseconds(10);  // Between two bursts of calls.
    bool nothing_fails = false;  // Then only the function's own errors are allowed.
    bool stale_reads = false;    // Leases are not to be trusted, so any read may be old.
  };

  // What the collection's settings must hold. Versions differ only in their text.
  static v1::FunctionSet Functions(std::uint64_t version);

  Ledgers(Collection& collection, Options options);
  // After Stop, it goes on with the same accounts.
  void Start() override;
  void Stop() override { stopping_ = true; }
  bool idle() const override { return in_flight_ == 0; }
  bool Verify(Duration limit) override;
  std::uint64_t rounds() const { return rounds_; }

 private:
  struct Customer : WorkloadKey {
    std::set<std::uint64_t> counts = {};  // The acknowledged values of its counter.

    std::uint64_t highest() const { return counts.empty() ? 0 : *counts.rbegin(); }
  };
  using Done = std::function<void(const Status& status, const std::string& result)>;

  void Later(std::function<void()> next);
  void Act(std::size_t i);
  void Pay(std::size_t i);
  void Increment(std::size_t i);
  void Audit(std::size_t i);
  void Count(std::size_t i, std::uint64_t count, std::uint64_t floor);
  void MapRound();
  v1::ClientRequest Request(std::size_t i, const std::string& function,
                            const std::string& args) const;
  void Read(const v1::ClientRequest& request, const Done& done);
  // Gives the call a request ID and sends it until its outcome is known.
  void Write(v1::ClientRequest request, const Done& done);
  void Send(const v1::ClientRequest& request, const Done& done);
  // Called for each failure that is not the outcome of a call.
  void NoteFailure(const Status& status);

  Collection& collection_;
  const Options options_;
  std::vector<Customer> customers_;
  std::size_t opened_ = 0;
  std::uint64_t rounds_ = 0;  // Acknowledged.
  std::uint64_t sequence_ = 0;
  int in_flight_ = 0;
  bool stopping_ = false;
};

}  // namespace etalon::sim
