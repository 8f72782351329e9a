// How a checkpoint writes the range deletions of applications.
//
// RocksDB and the table summaries keep every range deletion in memory, and reads search them. Moves
// delete few ranges, but applications may delete any number. So one that hides little is written as
// tombstones of single records, and one that hides nothing is not written at all.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "engine/store/delta/range_set.h"
#include "engine/store/keys.h"
#include "engine/store/store.h"

namespace etalon::store {

// Whether the range selects records within a routing value, and not whole buckets or metadata.
bool IsRecordRange(std::string_view begin, std::string_view end);

// Yields the keys that the small record ranges of a set delete, in ascending order.
class RecordRangeKeys {
 public:
  // A range is large if its records take this many times the bytes of its two bounds.
  static constexpr std::uint64_t kLargeRatio = 1024;

  // Returns an iterator that stands on the first record of the range, or null to end early.
  using Open = std::function<std::unique_ptr<Iterator>(const RangeSet::Range&)>;

  // Appends the ranges that are large or unreadable to `kept` as it passes them. `ranges` and
  // `kept` outlive this object.
  RecordRangeKeys(const RangeSet& ranges, Open open, std::vector<KeyRange>& kept);

  bool Valid() const { return records_ != nullptr; }
  std::string_view key() const { return records_->key(); }
  void Next();

 private:
  void OpenNextRange();
  bool ReadsToTheEnd();
  void KeepRange();

  const RangeSet& ranges_;
  const Open open_;
  std::vector<KeyRange>& kept_;
  RangeSet::Range range_;
  std::unique_ptr<Iterator> records_;
};

}  // namespace etalon::store
