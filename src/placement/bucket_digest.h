// A number for each bucket that equals the sum of the numbers of its two halves, modulo 2^64. The
// sum over a list of buckets therefore shows whether it has each routing value exactly once,
// whatever the levels of the buckets are.
#pragma once

#include <cstdint>

#include "common/ids.h"
#include "common/random.h"

namespace etalon::placement {

// Programs of different versions compare their results, so these must never change.
inline std::uint64_t BucketDigest(BucketId bucket, std::uint32_t bucket_count) {
  std::uint64_t digest = Random(bucket.number % bucket_count).Next();
  for (std::uint8_t level = 0; level < bucket.level; ++level) {
    const std::uint64_t modulus = std::uint64_t{bucket_count} << level;
    const std::uint64_t upper_half = bucket.number % modulus + modulus;
    const std::uint64_t of_upper_half = Random(upper_half).Next();
    digest = bucket.number % (2 * modulus) == upper_half ? of_upper_half : digest - of_upper_half;
  }
  return digest;
}

inline std::uint64_t DigestOfAllBuckets(std::uint32_t bucket_count) {
  std::uint64_t sum = 0;
  for (std::uint32_t number = 0; number < bucket_count; ++number) {
    sum += BucketDigest({0, number}, bucket_count);
  }
  return sum;
}

}  // namespace etalon::placement
