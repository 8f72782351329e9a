// Changes over something that lies below them and does not change: a database, or older changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/store/batch.h"
#include "engine/store/delta/range_set.h"
#include "engine/store/keys.h"
#include "engine/store/persistent_map.h"
#include "engine/store/store.h"

namespace etalon::store {

// Copies are free and independent of each other. Threads: as PersistentMap.
class Delta {
 public:
  Delta() = default;
  // `retained` is as in PersistentMap.
  explicit Delta(std::shared_ptr<std::uint64_t> retained)
      : records_(retained), dropped_(std::move(retained)) {}

  void Apply(std::span<const Batch::Op> ops);

  bool empty() const { return records_.empty() && dropped().empty(); }
  // Whether the changes decide what `key` holds; then `*value` says it. If not, ask below.
  bool Get(std::string_view key, std::optional<std::string>* value) const;

  // What was put, and tombstones of what was deleted. They count before the dropped ranges.
  const PersistentMap& records() const { return records_; }
  // The ranges of what lies below that were deleted. They neither meet nor touch; the key is the
  // end of a range and the value its begin.
  const PersistentMap& dropped() const { return dropped_.map(); }
  const RangeSet& dropped_ranges() const { return dropped_; }
  // Of the keys and values of records in [begin, end). An empty `end` means no end.
  std::uint64_t Bytes(std::string_view begin, std::string_view end) const {
    return records_.Bytes(begin, end);
  }

 private:
  void Apply(const Batch::Op& op);

  PersistentMap records_;
  RangeSet dropped_;
};

// The dropped ranges of `delta`, sorted, without those that are found to delete nothing. `below` is
// an unbounded iterator. If it fails, the result is still correct. Record ranges are left to
// RecordRangeKeys.
std::vector<KeyRange> DeletionsWithEffect(const Delta& delta, Iterator& below);

// A kCached iterator fails with WouldBlock rather than step over more deleted keys in one move.
inline constexpr std::size_t kMaxCachedSkips = 1024;

}  // namespace etalon::store
