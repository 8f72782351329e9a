#include "engine/transfer/deleted_ranges.h"

#include <algorithm>
#include <utility>

namespace etalon::transfer {

bool DeletedRanges::Add(const store::KeyRange& range, const std::string& limit) {
  const std::string& end = std::min(range.end, limit);
  if (end <= range.begin) return false;
  const auto [it, added] = ends_.try_emplace(range.begin);
  if (added) key_bytes_ += range.begin.size();
  if (it->second < end) SetEnd(it->second, end);
  return added;
}

void DeletedRanges::ClipTo(const std::string& limit) {
  for (auto it = ends_.lower_bound(limit); it != ends_.end(); it = ends_.erase(it)) {
    key_bytes_ -= it->first.size() + it->second.size();
  }
  for (auto& [begin, end] : ends_) {
    if (limit < end) SetEnd(end, limit);
  }
}

store::KeyRange DeletedRanges::TakeFirst() {
  auto first = ends_.extract(ends_.begin());
  key_bytes_ -= first.key().size() + first.mapped().size();
  return {std::move(first.key()), std::move(first.mapped())};
}

std::uint64_t DeletedRanges::bytes() const {
  constexpr std::uint64_t kHeapPerRange = 144;
  return key_bytes_ + ends_.size() * kHeapPerRange;
}

void DeletedRanges::SetEnd(std::string& end, const std::string& key) {
  key_bytes_ = key_bytes_ - end.size() + key.size();
  end = key;
}

}  // namespace etalon::transfer
