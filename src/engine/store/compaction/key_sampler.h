// Picks keys of a table at random, each with a chance in proportion to the size of its record. The
// share of them that no longer exists is the share of the table that a compaction would free.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/random.h"

namespace etalon::store {

// The same records always give the same samples.
class KeySampler {
 public:
  static constexpr std::size_t kMaxKeys = 64;
  // The samples stay in memory while the table exists, so longer keys are recorded as empty.
  static constexpr std::size_t kMaxKeyBytes = 256;

  void Add(std::string_view key, std::uint64_t bytes) {
    for (bytes_ += bytes; next_ < bytes_;) Take(key);
  }
  std::string Encode() const;
  // Returns views into `encoded`, or none if it is malformed.
  static std::vector<std::string_view> Decode(std::string_view encoded);

 private:
  void Take(std::string_view key);

  std::vector<std::string> keys_;  // One from each stride.
  std::uint64_t stride_ = 8192;
  std::uint64_t bytes_ = 0;
  std::uint64_t next_ = stride_ / 2;  // The offset of the next sample.
  Random random_{1};
};

}  // namespace etalon::store
