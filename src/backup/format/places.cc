#include "backup/format/places.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <limits>

#include "backup/format/coverage.h"
#include "engine/bucket/chunk_records.h"
#include "engine/store/keys.h"

namespace etalon::backup {

PlaceRange PlacesOf(BucketId first, std::uint32_t bucket_count, std::uint32_t count) {
  const std::uint64_t begin = FirstPlaceOf(first, bucket_count);
  return {begin, begin + count * PlacesIn(first)};
}

PlaceRange PlacesOf(RoutingValue value, std::uint32_t bucket_count) {
  const std::uint64_t place = store::PlaceOf(value, bucket_count);
  return {place, place + 1};
}

PlaceRange PlacesOfKey(std::string_view data_key) {
  std::uint64_t place = 0;
  for (std::size_t i = 1; i <= sizeof(place) && i < data_key.size(); ++i) {
    place = place << 8U | static_cast<unsigned char>(data_key[i]);
  }
  return {place, place + 1};
}

PlaceSet PlaceSet::All() {
  PlaceSet all;
  all.Add({0, std::numeric_limits<std::uint64_t>::max()});
  return all;
}

void PlaceSet::Add(PlaceRange range) {
  const auto after = ranges_.upper_bound(range.end);
  while (after != ranges_.begin() && std::prev(after)->second >= range.begin) {
    const auto touched = std::prev(after);
    range = {std::min(range.begin, touched->first), std::max(range.end, touched->second)};
    ranges_.erase(touched);
  }
  ranges_.emplace_hint(after, range.begin, range.end);
}

bool PlaceSet::Covers(PlaceRange range) const {
  const auto after = ranges_.upper_bound(range.begin);
  return after != ranges_.begin() && std::prev(after)->second >= range.end;
}

bool PlaceSet::Overlaps(PlaceRange range) const {
  const auto after = ranges_.lower_bound(range.end);
  return after != ranges_.begin() && std::prev(after)->second > range.begin;
}

std::vector<PlaceRange> PlaceSet::ranges() const {
  std::vector<PlaceRange> ranges;
  ranges.reserve(ranges_.size());
  for (const auto& [begin, end] : ranges_) ranges.push_back({begin, end});
  return ranges;
}

Result<SelectedRecords> SelectRecords(std::string_view payload, const PlaceSet& places) {
  const auto records = bucket::ParseChunkRecords(payload);
  if (!records) return DataLoss("a backup file has invalid records");
  SelectedRecords selected;
  for (const bucket::ChunkRecord& record : *records) {
    if (record.key.empty()) return DataLoss("a backup file has a record without a key");
    if (!places.Covers(PlacesOfKey(record.key))) continue;
    bucket::AppendChunkRecord(record, &selected.payload);
    ++selected.records;
  }
  return selected;
}

}  // namespace etalon::backup
