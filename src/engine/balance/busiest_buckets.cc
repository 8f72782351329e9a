#include "engine/balance/busiest_buckets.h"

#include <algorithm>

namespace etalon::balance {

void BusiestBuckets::Reset(std::uint64_t modulus) {
  calls_ = 0;
  modulus_ = modulus;
  entries_.fill({});
}

void BusiestBuckets::Sample(RoutingValue value) {
  if (modulus_ == 0) return;
  const auto bucket = static_cast<std::uint32_t>(value.value() % modulus_);
  Entry* least = entries_.data();
  for (Entry& entry : entries_) {
    if (entry.bucket == bucket) {
      entry.calls += kCallsPerSample;
      return;
    }
    if (entry.calls + entry.inherited < least->calls + least->inherited) least = &entry;
  }
  *least = {bucket, kCallsPerSample, least->calls + least->inherited};
}

std::vector<BusiestBuckets::Entry> BusiestBuckets::Sorted() const {
  std::vector<Entry> sorted(entries_.begin(), entries_.end());
  std::erase_if(sorted, [](const Entry& entry) { return entry.calls == 0; });
  std::sort(sorted.begin(), sorted.end(), [](const Entry& a, const Entry& b) {
    return a.calls != b.calls ? a.calls > b.calls : a.bucket < b.bucket;
  });
  return sorted;
}

}  // namespace etalon::balance
