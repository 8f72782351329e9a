// The rule of a backup: its buckets cover every routing value exactly once, whatever their levels.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/ids.h"

namespace etalon::backup {

inline constexpr std::uint8_t kHighestLevel = 20;

class Coverage {
 public:
  // `bucket_count` must not be 0.
  explicit Coverage(std::uint32_t bucket_count) : bucket_count_(bucket_count) {}

  // Whether the bucket exists, and none of its routing values is covered yet. With a `count`, the
  // same for that many buckets in key order.
  bool Accepts(BucketId bucket, std::uint32_t count = 1) const;
  // Returns false and changes nothing unless it accepts the bucket.
  bool Add(BucketId bucket, std::uint32_t count = 1);

  bool complete() const { return covered_ == Total(); }
  double fraction() const { return static_cast<double>(covered_) / static_cast<double>(Total()); }
  // The first bucket of level 0 that is not wholly covered.
  std::optional<std::uint32_t> FirstMissing() const;
  // The highest level of any added bucket, and the uncovered buckets of that level in ascending
  // order.
  std::uint8_t level() const { return level_; }
  std::vector<std::uint32_t> Missing() const;

 private:
  std::uint64_t Total() const { return std::uint64_t{bucket_count_} << 32; }

  const std::uint32_t bucket_count_;
  // A bucket of any level is one range of places (engine/store/keys.h). This maps begin to end.
  std::map<std::uint64_t, std::uint64_t> ranges_;
  std::uint64_t covered_ = 0;
  std::uint8_t level_ = 0;
};

// Where the bucket begins in the key order of a store.
std::uint64_t FirstPlaceOf(BucketId bucket, std::uint32_t bucket_count);
std::uint64_t PlacesIn(BucketId bucket);

}  // namespace etalon::backup
