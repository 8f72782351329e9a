// The references that running stored functions hold on their buckets.
//
// A write reference lasts until the function's effects are applied, and delays the freeze of a
// moving bucket by at most kMaxDelay. It only saves work: effects that follow the freeze are
// rejected at apply, and the function runs again on the bucket's owner. A read reference stands for
// a store snapshot, which keeps the bucket's records even if the bucket is deleted.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "common/ids.h"
#include "common/time.h"

namespace etalon::storage {

class FunctionRefs {
 public:
  static constexpr Duration kMaxDelay = std::chrono::milliseconds(250);

  void Acquire(RoutingValue value, bool read_only) { HeldOf(read_only).insert(value); }
  void Release(RoutingValue value, bool read_only);
  std::uint64_t Count(bool read_only) const { return (read_only ? reads_ : writes_).size(); }
  std::uint32_t CountOf(std::uint64_t modulus, std::uint32_t bucket, bool read_only) const;

  // A closed bucket waits for its freeze, and gives no new write references.
  void Close(std::uint64_t modulus, const std::vector<std::uint32_t>& buckets, SteadyTime now);
  void Open(std::uint64_t modulus, const std::vector<std::uint32_t>& buckets);
  bool any_closed() const { return !closed_.empty(); }
  bool IsClosed(RoutingValue value) const { return ClosedAt(value) != nullptr; }
  // Whether no write reference delays the freeze of a closed bucket.
  bool Drained(SteadyTime now) const;

 private:
  std::multiset<RoutingValue>& HeldOf(bool read_only) { return read_only ? reads_ : writes_; }
  // Null if the bucket is open.
  const SteadyTime* ClosedAt(RoutingValue value) const;

  std::multiset<RoutingValue> reads_;
  std::multiset<RoutingValue> writes_;
  std::map<std::uint64_t, std::map<std::uint32_t, SteadyTime>> closed_;  // By modulus and bucket.
};

}  // namespace etalon::storage
