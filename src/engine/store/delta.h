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

#include "engine/store/batch.h"
#include "engine/store/persistent_map.h"
#include "engine/store/run_list.h"
#include "engine/store/store.h"

namespace etalon::store {

// Copies are free and independent of each other. Threads: as PersistentMap.
class Delta {
 public:
  Delta() = default;
  // `retained` is as in PersistentMap.
  explicit Delta(std::shared_ptr<std::uint64_t> retained) : records_(std::move(retained)) {}

  // Returns the number of changes that were stored one by one, as opposed to in runs.
  std::size_t Apply(std::span<const Batch::Op> ops);

  bool empty() const { return records_.empty() && runs_.empty() && dropped_.empty(); }
  // Whether the changes decide what `key` holds; then `*value` says it. If not, ask below.
  bool Get(std::string_view key, std::optional<std::string>* value) const;

  // What was put, and tombstones of what was deleted. They count before the dropped ranges.
  const PersistentMap& records() const { return records_; }
  // Runs that were put. They count after the records and before the dropped ranges.
  const RunList& runs() const { return runs_; }
  // The ranges of what lies below that were deleted. They neither meet nor touch; the key is the
  // end of a range and the value its begin.
  const PersistentMap& dropped() const { return dropped_; }
  // Of the keys and values of records and runs in [begin, end). An empty `end` means no end.
  std::uint64_t Bytes(std::string_view begin, std::string_view end) const {
    return records_.Bytes(begin, end) + runs_.Bytes(begin, end);
  }

  // Walks the records and the runs as one map, like PersistentMap::Cursor.
  class Cursor {
   public:
    explicit Cursor(const Delta& delta) : records_(delta.records_), runs_(delta.runs_) {}

    void Seek(std::string_view key);
    bool Valid() const { return in_run_ || records_.Valid(); }
    std::string_view key() const { return in_run_ ? runs_.key() : records_.key(); }
    std::string_view value() const { return in_run_ ? runs_.value() : records_.value(); }
    bool tombstone() const { return !in_run_ && records_.tombstone(); }
    void Next();

   private:
    void Settle();

    PersistentMap::Cursor records_;
    RunList::Cursor runs_;
    bool in_run_ = false;
  };

 private:
  std::size_t Apply(const Batch::Op& op);
  std::size_t PutRun(const RunList::Run& run);
  void Drop(const std::string& begin, const std::string& end);

  PersistentMap records_;
  RunList runs_;
  PersistentMap dropped_;
};

// A kCached iterator fails with WouldBlock rather than step over more deleted keys in one move.
inline constexpr std::size_t kMaxCachedSkips = 1024;

// [begin, end) of `below` as `delta` changes it; an empty `end` means no end. `below` has the same
// bounds and stands on its first key. The delta is shared, because only one thread may copy it.
std::unique_ptr<Iterator> NewDeltaIterator(std::shared_ptr<const Delta> delta,
                                           std::unique_ptr<Iterator> below, std::string_view begin,
                                           std::string_view end,
                                           ReadMode mode = ReadMode::kBlocking);

}  // namespace etalon::store
