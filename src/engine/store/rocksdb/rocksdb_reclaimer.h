// Frees the disk space of deleted ranges, which RocksDB's choice of compactions ignores.
//
// Tables of the last level that a deletion covers are removed without being read. For the rest,
// the tables that hold the deletions are marked, level by level; RocksDB compacts marked tables
// only while no level is over its size, so writes go first. All work is derived from the current
// tables, so it continues after a restart or a failure.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/version.h>

#include <atomic>
#include <cstdint>
#include <set>
#include <string>
#include <thread>
#include <utility>

#include "common/time.h"
#include "engine/store/compaction/reclaim_delay.h"
#include "engine/store/compaction/table_list.h"
#include "engine/store/rocksdb/rocksdb_catalog.h"
#include "engine/store/rocksdb/rocksdb_copy_backfill.h"
#include "engine/store/rocksdb/rocksdb_idle_compactor.h"
#include "engine/store/rocksdb/rocksdb_low_space.h"
#include "engine/store/rocksdb/rocksdb_purger.h"
#include "engine/store/rocksdb/rocksdb_store.h"

namespace etalon::store {

class Reclaimer {
 public:
  // RocksDB 10 has no call that removes a single table, so compactions free covered tables too.
  static constexpr bool kRemovesTables = ROCKSDB_MAJOR < 10;

  // Starts a thread, which also runs `copies`, a LowSpaceCompactor, and an IdleCompactor while no
  // range is to be reclaimed. The references other than `options` outlive the reclaimer.
  Reclaimer(rocksdb::DB& db, TableCatalog& catalog, BackgroundState& background,
            Frontiers& frontiers, CopyBackfill copies, const RocksDbOptions& options);
  // Closes the catalog and waits for the thread.
  ~Reclaimer();
  Reclaimer(const Reclaimer&) = delete;
  Reclaimer& operator=(const Reclaimer&) = delete;
  Reclaimer(Reclaimer&&) = delete;
  Reclaimer& operator=(Reclaimer&&) = delete;

  // As Store::SetReserve. Thread-safe.
  void SetReserve(std::uint64_t bytes) { low_space_.SetReserve(bytes); }
  // As IdleCompactor::OnWritten.
  void OnWritten(std::uint64_t bytes) { idle_.OnWritten(bytes); }
  // Each transfer that arrives takes a checkpoint. A dozen of these small tables would make RocksDB
  // rewrite the whole next level, so this has them merged with each other. Thread-safe.
  void OnTableAdded() { merges_level0_ = true; }
  // The thread runs its steps too.
  Purger& purger() { return purger_; }
  const Purger& purger() const { return purger_; }

 private:
  void Run();
  // Returns whether to try again even if the tables do not change.
  bool Step(const TableList& tables);
  bool StepWithLowSpace(const TableList& tables, const ReclaimPlan& plan);
  // Returns whether any table was removed.
  bool RemoveDeadTables(const ReclaimPlan& plan);
  bool AwaitsMoreGarbage(const ReclaimPlan& plan);
  bool IsWorthCompacting(const ReclaimPlan::Source& source) const;
  void MarkForCompaction(const ReclaimPlan& plan);

  rocksdb::DB& db_;
  TableCatalog& catalog_;
  const std::uint64_t min_bytes_;
  const std::uint64_t max_merge_bytes_;
  ReclaimDelay delay_;
  CopyBackfill copies_;
  IdleCompactor idle_;
  LowSpaceCompactor low_space_;
  Purger purger_{db_, catalog_, low_space_};
  std::atomic<bool> merges_level0_ = false;
  std::set<std::pair<std::string, int>> marked_;  // Names and levels of the latest round.
  std::thread thread_;                            // Last, because it uses the other members.
};

}  // namespace etalon::store
