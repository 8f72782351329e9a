#include "engine/store/delta/range_set.h"

#include <string>

namespace etalon::store {

void RangeSet::Add(std::string_view begin, std::string_view end) {
  const std::optional<Range> first = Reaching(begin);
  if (first && end <= first->end) return;
  const std::optional<Range> last = Containing(end);
  if (last && last->begin <= begin) return;
  const std::string from(first ? first->begin : begin);
  const std::string to(last ? last->end : end);
  map_.EraseRange(begin, to);
  map_.Put(to, from);
}

void RangeSet::Remove(std::string_view begin, std::string_view end) {
  if (const auto first = Containing(begin); first && first->begin < begin) {
    map_.Put(begin, first->begin);
  }
  if (const auto last = Containing(end)) map_.Put(last->end, end);
  map_.EraseRange(std::string(begin) + '\0', std::string(end) + '\0');
}

std::optional<RangeSet::Range> RangeSet::From(std::string_view key) const {
  const PersistentMap::Record* range = map_.FindAfter(key, /*or_equal=*/false);
  if (range == nullptr) return std::nullopt;
  return Range{range->value(), range->key()};
}

std::optional<RangeSet::Range> RangeSet::Containing(std::string_view key) const {
  const std::optional<Range> range = From(key);
  return range && range->begin <= key ? range : std::nullopt;
}

std::optional<RangeSet::Range> RangeSet::Reaching(std::string_view key) const {
  const PersistentMap::Record* range = map_.FindAfter(key, /*or_equal=*/true);
  if (range == nullptr || key <= range->value()) return std::nullopt;
  return Range{range->value(), range->key()};
}

bool RangeSet::Overlaps(std::string_view begin, std::string_view end) const {
  const std::optional<Range> range = From(begin);
  return range && (end.empty() || range->begin < end);
}

}  // namespace etalon::store
