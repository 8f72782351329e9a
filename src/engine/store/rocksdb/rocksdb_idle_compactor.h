// Frees the space of deleted records while the store takes few writes. Under load, RocksDB's own
// compactions do that, and further ones would only rewrite the same tables more often.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/time.h"
#include "engine/store/rocksdb/rocksdb_catalog.h"
#include "engine/store/rocksdb/rocksdb_low_space.h"
#include "engine/store/rocksdb/rocksdb_survey.h"

namespace etalon::store {

class IdleCompactor {
 public:
  // The store is idle if it takes longer than `idle_after` to write this much.
  static constexpr std::uint64_t kBusyBytes = std::uint64_t{1} << 20;

  // An `idle_after` of zero turns it off. `db` and `catalog` outlive it.
  IdleCompactor(rocksdb::DB& db, const TableCatalog& catalog, std::uint64_t min_bytes,
                Duration idle_after)
      : db_(db), catalog_(catalog), min_bytes_(min_bytes), idle_after_(idle_after) {}

  // Thread-safe.
  void OnWritten(std::uint64_t bytes) { written_.fetch_add(bytes, std::memory_order_relaxed); }

  // Runs at most one survey and one compaction, and waits for them. Returns whether to call it
  // again even if the tables do not change. It tries `low_space` first, unless that is null. Only
  // for the reclaimer's thread.
  bool Step(const TableList& tables, LowSpaceCompactor* low_space = nullptr);

 private:
  using TableIds = std::vector<std::pair<std::string, int>>;  // Names and levels.

  SteadyTime Now() const;
  bool IsIdle();
  void CompactNext(const TableList& tables, LowSpaceCompactor* low_space);

  rocksdb::DB& db_;
  const TableCatalog& catalog_;
  const std::uint64_t min_bytes_;
  const Duration idle_after_;
  std::atomic<std::uint64_t> written_ = 0;  // Since `busy_at_`.
  SteadyTime busy_at_ = Now();
  SteadyTime next_survey_at_;
  TableIds surveyed_;  // The tables with deletions at the last survey.
  Survey survey_;      // The part of it that is still to be compacted.
};

}  // namespace etalon::store
