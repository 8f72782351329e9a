#pragma once

#include <absl/container/flat_hash_set.h>

#include <cstddef>
#include <cstdint>
#include <vector>

#include "ctl/files/record.h"

namespace etalon::ctl {

// Counts the records that have the sharding key, space and key of an earlier one, in bounded
// memory.
//
// It remembers 64-bit hashes. Beyond `capacity` different keys it keeps only a sample of them, and
// scales up the repeats that it finds there. A count above 0 therefore always rests on a repeat
// that it has seen, but it can miss a few repeats that are far apart in a large file.
class RepeatedKeys {
 public:
  static constexpr std::size_t kDefaultCapacity = 1'000'000;

  explicit RepeatedKeys(std::size_t capacity = kDefaultCapacity);

  // Returns true if the record is known to be a repeat.
  bool Add(const Record& record);

  std::uint64_t count() const;
  bool exact() const { return scale_ == 1; }

 private:
  bool InSample(std::uint64_t hash) const;

  std::size_t capacity_;
  // A direct-mapped cache. Without it, one frequent key would be either missed or multiplied.
  std::vector<std::uint64_t> recent_;
  absl::flat_hash_set<std::uint64_t> sample_;
  std::uint64_t scale_ = 1;  // One in so many keys is in the sample.
  std::uint64_t records_ = 0;
  std::uint64_t repeats_ = 0;
};

}  // namespace etalon::ctl
