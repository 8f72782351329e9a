// Bounds the memory of request IDs and their results, on a leader (docs/operate/sizing.md).
//
// Large results get only a part of the memory that the IDs leave free, and those of map calls a
// smaller part. So a caller that fills its part is rejected while other writes go on.
#pragma once

#include <cstdint>

#include "common/status.h"
#include "etalon/v1/call.pb.h"
#include "storage/node/base/replica_parts.h"
#include "storage/node/base/stats.h"

namespace etalon::storage {

class RequestBudget {
 public:
  // The references must outlive the instance.
  RequestBudget(const ReplicaParts& parts, Stats& stats, std::uint64_t max_ids)
      : replica_(parts.replica), proposer_(parts.proposer), stats_(stats), max_ids_(max_ids) {}

  // OVERLOADED if the call's ID is new and does not fit beside `others` writes in progress.
  Status CheckId(const v1::Call& call, std::uint64_t others);
  // Reserves memory for the result of a function or a mutate, or fails with OVERLOADED. Returns
  // the amount to release when the call's effects are applied or lost.
  Result<std::uint64_t> ReserveResult(const v1::Call& call, std::uint64_t result_bytes);
  // Whether a reservation that may not be needed would leave plenty for those that are.
  bool HasSpare(std::uint64_t result_bytes) const;
  void Release(std::uint64_t bytes) { reserved_bytes_ -= bytes; }
  // On a leader, proposes entries from now on until the expired results are removed. A rejection
  // does that too.
  void RemoveExpired();
  void OnTick();

  // The memory that large results may take now.
  std::uint64_t ResultLimitBytes() const { return FreeBytes() / 4 * 3; }

 private:
  // The weight of the IDs and their small results, and the memory that they leave.
  std::uint64_t IdWeight() const;
  std::uint64_t FreeBytes() const;

  const ReplicaView& replica_;
  Proposer& proposer_;
  Stats& stats_;
  const std::uint64_t max_ids_;
  std::uint64_t reserved_bytes_ = 0;
  bool removing_ = false;
};

}  // namespace etalon::storage
