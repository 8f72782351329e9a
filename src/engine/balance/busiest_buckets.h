// Finds the buckets that receive the most calls, in constant memory. It samples one call in 16 and
// counts the samples with the Space-Saving algorithm, which keeps every bucket that has more than
// 1/64 of them.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "common/ids.h"

namespace etalon::balance {

class BusiestBuckets {
 public:
  struct Entry {
    std::uint32_t bucket = 0;
    std::uint64_t calls = 0;      // Estimated, since the bucket took this entry.
    std::uint64_t inherited = 0;  // The calls of the buckets that had the entry before.
  };

  void Count(RoutingValue value) {
    // Multiples of the golden ratio have no period that a client's pattern of calls could match.
    if (++calls_ * 0x9E3779B97F4A7C15U <= UINT64_MAX / kCallsPerSample) Sample(value);
  }
  // Forgets all calls. None is attributed to a bucket before the first reset.
  void Reset(std::uint64_t modulus);

  std::uint64_t modulus() const { return modulus_; }
  std::uint64_t calls() const { return calls_; }
  // The busiest first.
  std::vector<Entry> Sorted() const;

 private:
  static constexpr std::uint64_t kCallsPerSample = 16;

  void Sample(RoutingValue value);

  std::uint64_t calls_ = 0;
  std::uint64_t modulus_ = 0;
  std::array<Entry, 64> entries_;
};

}  // namespace etalon::balance
