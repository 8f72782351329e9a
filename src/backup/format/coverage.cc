#include "backup/format/coverage.h"

#include <algorithm>
#include <iterator>

#include "engine/store/keys.h"

namespace etalon::backup {

std::uint64_t PlacesIn(BucketId bucket) { return std::uint64_t{1} << (32 - bucket.level); }

std::uint64_t FirstPlaceOf(BucketId bucket, std::uint32_t bucket_count) {
  return store::PlaceOf(RoutingValue(bucket.number), bucket_count);
}

bool Coverage::Accepts(BucketId bucket, std::uint32_t count) const {
  if (bucket.level > kHighestLevel) return false;
  if (bucket.number >= std::uint64_t{bucket_count_} << bucket.level) return false;
  const std::uint64_t begin = FirstPlaceOf(bucket, bucket_count_);
  if (count == 0 || count * PlacesIn(bucket) > Total() - begin) return false;
  const auto after = ranges_.lower_bound(begin + count * PlacesIn(bucket));
  return after == ranges_.begin() || std::prev(after)->second <= begin;
}

bool Coverage::Add(BucketId bucket, std::uint32_t count) {
  if (!Accepts(bucket, count)) return false;
  const std::uint64_t begin = FirstPlaceOf(bucket, bucket_count_);
  ranges_.emplace(begin, begin + count * PlacesIn(bucket));
  covered_ += count * PlacesIn(bucket);
  level_ = std::max(level_, bucket.level);
  return true;
}

std::optional<std::uint32_t> Coverage::FirstMissing() const {
  std::uint64_t next = 0;
  for (const auto& [begin, end] : ranges_) {
    if (begin != next) break;
    next = end;
  }
  if (next == Total()) return std::nullopt;
  return static_cast<std::uint32_t>(next >> 32);
}

std::vector<std::uint32_t> Coverage::Missing() const {
  std::vector<std::uint32_t> missing;
  for (std::uint32_t number = 0; number < bucket_count_ << level_; ++number) {
    if (Accepts({level_, number})) missing.push_back(number);
  }
  return missing;
}

}  // namespace etalon::backup
