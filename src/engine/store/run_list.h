// Sorted runs whose key ranges do not overlap, read as one ordered map.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/store/sorted_run.h"

namespace etalon::store {

// Copies are free and independent of each other. Any thread may read one that does not change.
class RunList {
 public:
  using Run = std::shared_ptr<const SortedRun>;
  // Adding a run takes time in proportion to their number.
  static constexpr std::size_t kMaxRuns = 2048;

  // In key order. None is empty.
  std::span<const Run> runs() const { return runs_ ? std::span<const Run>(*runs_) : kNoRuns; }
  bool empty() const { return runs().empty(); }

  // Returns false, and adds nothing, if the key range of `run` overlaps that of another one or
  // there are kMaxRuns already. `run` must have a record.
  bool Add(const Run& run);
  // Removes the records in [begin, end).
  void EraseRange(std::string_view begin, std::string_view end);

  std::optional<std::string_view> Find(std::string_view key) const;
  // Bytes of keys and values in [begin, end). An empty `end` means no end.
  std::uint64_t Bytes(std::string_view begin, std::string_view end) const;

  // Walks a list that does not change meanwhile. A new cursor is not valid.
  class Cursor {
   public:
    explicit Cursor(const RunList& list) : list_(&list) {}

    // To the first key at or after `key`.
    void Seek(std::string_view key);
    bool Valid() const { return !rest_.empty(); }
    std::string_view key() const { return rest_.front()->key(index_); }
    std::string_view value() const { return rest_.front()->value(index_); }
    void Next();

   private:
    const RunList* list_;
    std::span<const Run> rest_;
    std::size_t index_ = 0;  // In the first of them.
  };

 private:
  static constexpr std::span<const Run> kNoRuns = {};

  // The runs that end at or after `key`.
  std::span<const Run> From(std::string_view key) const;

  // Copies share the vector, so a change replaces it.
  std::shared_ptr<const std::vector<Run>> runs_;
};

}  // namespace etalon::store
