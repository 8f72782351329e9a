// A set of keys, held as ranges that neither overlap nor touch.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "engine/store/persistent_map.h"

namespace etalon::store {

// Copies are free and independent of each other. Threads: as PersistentMap.
class RangeSet {
 public:
  // [begin, end). The views are valid until the next change of the set.
  struct Range {
    std::string_view begin;
    std::string_view end;
  };

  RangeSet() = default;
  // `retained` is as in PersistentMap.
  explicit RangeSet(std::shared_ptr<std::uint64_t> retained) : map_(std::move(retained)) {}

  // Both need begin < end, and neither takes views into this set.
  void Add(std::string_view begin, std::string_view end);
  void Remove(std::string_view begin, std::string_view end);

  // The first range that ends after `key`.
  std::optional<Range> From(std::string_view key) const;
  std::optional<Range> Containing(std::string_view key) const;
  // The range with begin < key <= end.
  std::optional<Range> Reaching(std::string_view key) const;
  // An empty `end` means no end.
  bool Overlaps(std::string_view begin, std::string_view end) const;

  // The key is the end of a range, and the value is its begin.
  const PersistentMap& map() const { return map_; }

 private:
  PersistentMap map_;
};

}  // namespace etalon::store
