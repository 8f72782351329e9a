#include "engine/store/delta/record_ranges.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

namespace etalon::store {

bool IsRecordRange(std::string_view begin, std::string_view end) {
  constexpr std::size_t kBucketBoundBytes = 1 + sizeof(std::uint64_t);
  return begin.starts_with(kDataPrefix) && std::max(begin.size(), end.size()) > kBucketBoundBytes;
}

RecordRangeKeys::RecordRangeKeys(const RangeSet& ranges, Open open, std::vector<KeyRange>& kept)
    : ranges_(ranges), open_(std::move(open)), kept_(kept) {
  OpenNextRange();
}

void RecordRangeKeys::Next() {
  records_->Next();
  if (records_->Valid()) return;
  if (!records_->status().ok()) KeepRange();
  OpenNextRange();
}

void RecordRangeKeys::OpenNextRange() {
  while (const auto next = ranges_.From(range_.end)) {
    range_ = *next;
    if (!IsRecordRange(range_.begin, range_.end)) continue;
    records_ = open_(range_);
    if (records_ == nullptr) return;
    if (!records_->Valid() && records_->status().ok()) continue;
    if (ReadsToTheEnd()) {
      records_->Seek(range_.begin);
      if (records_->Valid()) return;
    }
    KeepRange();
  }
  records_.reset();
}

// Old tombstones count too: otherwise each checkpoint of a trimmed queue would read them again.
bool RecordRangeKeys::ReadsToTheEnd() {
  const std::uint64_t limit = kLargeRatio * (range_.begin.size() + range_.end.size());
  for (std::uint64_t bytes = 0; records_->Valid(); records_->Next()) {
    bytes += records_->key().size() + records_->value().size();
    if (bytes + records_->skipped() * records_->key().size() >= limit) return false;
  }
  return records_->status().ok();
}

void RecordRangeKeys::KeepRange() {
  kept_.push_back({std::string(range_.begin), std::string(range_.end)});
}

}  // namespace etalon::store
