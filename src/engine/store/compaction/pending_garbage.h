// Estimates the records that are hidden by range deletions which no checkpoint has written yet.
// From the checkpoint on, the TableCatalog counts them.
#pragma once

#include <atomic>
#include <cstdint>
#include <utility>

#include "engine/store/compaction/table_list.h"
#include "engine/store/delta/pending_changes.h"
#include "engine/store/keys.h"

namespace etalon::store {

// Core executor only, except for OnFrozenWritten.
class PendingGarbage {
 public:
  // `changes` must not contain this deletion yet. Metadata is not counted.
  void OnDeleteRange(const KeyRange& range, const PendingChanges::View& changes,
                     const TableList& tables);
  void OnFreeze() { frozen_ = std::exchange(recent_, 0); }
  void OnFrozenWritten() { frozen_ = 0; }

  std::uint64_t bytes() const { return recent_ + frozen_; }

 private:
  std::uint64_t recent_ = 0;
  std::atomic<std::uint64_t> frozen_ = 0;
};

}  // namespace etalon::store
