// Parts of a collection, as ranges of places (engine/store/keys.h). A routing value, a bucket of
// any level and a data file are each one such range.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/ids.h"
#include "common/status.h"

namespace etalon::backup {

// [begin, end)
struct PlaceRange {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;

  bool empty() const { return begin >= end; }
  bool Covers(PlaceRange other) const { return begin <= other.begin && other.end <= end; }
  // At level 0. The range must not be empty.
  std::uint32_t first_bucket() const { return static_cast<std::uint32_t>(begin >> 32U); }
  std::uint32_t last_bucket() const { return static_cast<std::uint32_t>((end - 1) >> 32U); }
  bool operator==(const PlaceRange&) const = default;
};

// Of `count` buckets of one level that follow each other in key order.
PlaceRange PlacesOf(BucketId first, std::uint32_t bucket_count, std::uint32_t count = 1);
PlaceRange PlacesOf(RoutingValue value, std::uint32_t bucket_count);
// The one place of a data key.
PlaceRange PlacesOfKey(std::string_view data_key);

class PlaceSet {
 public:
  static PlaceSet All();

  // These take ranges that are not empty.
  void Add(PlaceRange range);
  bool Covers(PlaceRange range) const;
  bool Overlaps(PlaceRange range) const;

  // In ascending order. No two of them touch.
  std::vector<PlaceRange> ranges() const;

 private:
  std::map<std::uint64_t, std::uint64_t> ranges_;  // From begin to end. No two of them touch.
};

struct SelectedRecords {
  std::string payload;
  std::uint64_t records = 0;
};

// Takes and returns a serialized ChunkPayload. DATA_LOSS if it is invalid.
Result<SelectedRecords> SelectRecords(std::string_view payload, const PlaceSet& places);

}  // namespace etalon::backup
