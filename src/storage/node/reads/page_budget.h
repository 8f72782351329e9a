// Decides when a page of records is full.
#pragma once

#include <cstdint>

namespace etalon::storage {

inline constexpr std::uint64_t kScanPageBytes = std::uint64_t{1} << 20;

// The first record always fits, so every page makes progress.
class PageBudget {
 public:
  static constexpr std::uint32_t kMaxExpired = 4096;
  // Of what is read and not returned: expired records, and the values of a page of keys.
  static constexpr std::uint64_t kMaxOmittedBytes = std::uint64_t{64} << 20;

  explicit PageBudget(std::uint32_t limit) : limit_(limit) {}

  // Both count one record, or return false if the page must end before it.
  bool Add(std::uint64_t bytes, std::uint64_t omitted_bytes = 0) {
    if (records_ > 0 && (records_ >= limit_ || bytes_ + bytes > kScanPageBytes)) return false;
    ++records_;
    bytes_ += bytes;
    return Omit(omitted_bytes);
  }
  bool SkipExpired(std::uint64_t bytes) { return ++expired_ <= kMaxExpired && Omit(bytes); }

 private:
  bool Omit(std::uint64_t bytes) {
    if (omitted_bytes_ >= kMaxOmittedBytes) return false;
    omitted_bytes_ += bytes;
    return true;
  }

  const std::uint32_t limit_;
  std::uint32_t records_ = 0;
  std::uint32_t expired_ = 0;
  std::uint64_t bytes_ = 0;
  std::uint64_t omitted_bytes_ = 0;
};

}  // namespace etalon::storage
