#include "storage/node/functions/function_refs.h"

#include <algorithm>

namespace etalon::storage {

void FunctionRefs::Release(RoutingValue value, bool read_only) {
  std::multiset<RoutingValue>& held = HeldOf(read_only);
  held.erase(held.find(value));
}

std::uint32_t FunctionRefs::CountOf(std::uint64_t modulus, std::uint32_t bucket,
                                    bool read_only) const {
  const std::multiset<RoutingValue>& held = read_only ? reads_ : writes_;
  return static_cast<std::uint32_t>(std::count_if(
      held.begin(), held.end(), [&](RoutingValue v) { return v.value() % modulus == bucket; }));
}

void FunctionRefs::Close(std::uint64_t modulus, const std::vector<std::uint32_t>& buckets,
                         SteadyTime now) {
  for (const std::uint32_t bucket : buckets) closed_[modulus].emplace(bucket, now);
}

void FunctionRefs::Open(std::uint64_t modulus, const std::vector<std::uint32_t>& buckets) {
  auto& closed = closed_[modulus];
  for (const std::uint32_t bucket : buckets) closed.erase(bucket);
  if (closed.empty()) closed_.erase(modulus);
}

const SteadyTime* FunctionRefs::ClosedAt(RoutingValue value) const {
  for (const auto& [modulus, buckets] : closed_) {
    const auto found = buckets.find(static_cast<std::uint32_t>(value.value() % modulus));
    if (found != buckets.end()) return &found->second;
  }
  return nullptr;
}

bool FunctionRefs::Drained(SteadyTime now) const {
  return std::none_of(writes_.begin(), writes_.end(), [&](RoutingValue value) {
    const SteadyTime* since = ClosedAt(value);
    return since != nullptr && now < *since + kMaxDelay;
  });
}

}  // namespace etalon::storage
