// Writes whose request IDs have a short TTL, and whose clients stop at their timeout as the
// libraries do. Functions and map calls count how often each payment was applied, and a put is
// followed by another that it must not undo. A write may fail, but is applied at most once.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "etalon/v1/router.pb.h"
#include "etalon/v1/topology.pb.h"
#include "sim/collection.h"
#include "sim/workloads/keys.h"
#include "sim/workloads/workload.h"

namespace etalon::sim {

class Payments final : public Workload {
 public:
  static constexpr std::chrono::milliseconds kTimeout{2000};
  static constexpr std::chrono::milliseconds kTtl = kTimeout + std::chrono::seconds(10);

  // What the collection's settings must hold.
  static v1::FunctionSet Functions();

  explicit Payments(Collection& collection);
  void Start() override;
  void Stop() override { stopping_ = true; }
  bool idle() const override { return in_flight_ == 0; }
  // Also requires that a new payment of each customer succeeds.
  bool Verify(Duration limit) override;

 private:
  struct Customer : WorkloadKey {
    std::set<std::string> expected = {};  // The records of acknowledged writes, as " key=value ".
  };

  void Burst();
  void Pay(std::size_t i);
  void Overwrite(std::size_t i);
  void PayAll();
  // `acknowledged` runs only if the write succeeds within kTimeout.
  void Write(v1::ClientRequest request, const std::function<void()>& acknowledged);
  void Attempt(const v1::ClientRequest& request, SteadyTime end,
               const std::function<void()>& acknowledged);

  Collection& collection_;
  std::vector<Customer> customers_;
  std::uint64_t sequence_ = 0;
  int in_flight_ = 0;
  bool stopping_ = false;
};

}  // namespace etalon::sim
