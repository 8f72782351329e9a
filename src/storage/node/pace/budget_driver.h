// Measures a replica for its BudgetController, and sets the process's budget to the lowest one of
// the shard's replicas. Core executor only.
#pragma once

#include <cstdint>

#include "storage/node/base/node_resources.h"
#include "storage/node/membership/member_link.h"
#include "storage/node/pace/budget_controller.h"

namespace etalon::storage {

class BudgetDriver {
 public:
  // `link` must outlive the instance.
  BudgetDriver(const NodeResources& node, MemberLink& link) : node_(node), link_(link) {}

  // `due` is the time for which the tick was scheduled. `leader` is empty if unknown.
  void OnTick(SteadyTime due, MemberId leader);
  bool serves_calls() const { return controller_.serves_calls(); }

 private:
  BudgetController::Sample TakeSample(SteadyTime due);

  const NodeResources node_;
  MemberLink& link_;
  BudgetController controller_{node_.options.transfers.rate_unit};
  SteadyTime sampled_at_ = node_.Now();
  std::uint64_t spent_bytes_ = node_.budget.spent_bytes();
};

}  // namespace etalon::storage
