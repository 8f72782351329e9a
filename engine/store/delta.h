// Changes over something that lies below them and does not change: a database, or older changes.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/store/batch.h"
#include "engine/store/persistent_map.h"
#include "engine/store/store.h"

namespace etalon::store {

// Copies are free and independent of each other. Threads: as PersistentMap.
class Delta {
 public:
  void Apply(std::span<const Batch::Op> ops);

  bool empty() const { return records_.empty() && dropped_.empty(); }
  // Whether the changes decide what `key` holds; then `*value` says it. If not, ask below.
  bool Get(std::string_view key, std::optional<std::string>* value) const;

  // What was put, and tombstones of what was deleted. They count before the dropped ranges.
  const PersistentMap& records() const { return records_; }
  // The ranges of what lies below that were deleted. They neither meet nor touch; the key is the
  // end of a range and the value its begin.
  const PersistentMap& dropped() const { return dropped_; }

 private:
  void Apply(const Batch::Op& op);
  void Drop(const std::string& begin, const std::string& end);

  PersistentMap records_;
  PersistentMap dropped_;
};

// [begin, end) of `below` as `delta` changes it; an empty `end` means no end. `below` has the same
// bounds and stands on its first key.
std::unique_ptr<Iterator> NewDeltaIterator(const Delta& delta, std::unique_ptr<Iterator> below,
                                           std::string_view begin, std::string_view end);

}  // namespace etalon::store
