// Replaces RocksDB's compactions with small ones while its own might not fit on the disk. RocksDB
// would fill the disk, fail, and repeat the same compaction forever. It would also repeat one that
// meets damage, so after that only level 0 is merged, until the damage is forgotten.
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "common/time.h"
#include "engine/store/compaction/small_compactions.h"
#include "engine/store/rocksdb/rocksdb_catalog.h"
#include "engine/store/rocksdb/rocksdb_frontiers.h"
#include "engine/store/rocksdb/rocksdb_store.h"
#include "engine/store/rocksdb/rocksdb_writer.h"

namespace etalon::store {

// Only for the reclaimer's thread, except for SetReserve.
class LowSpaceCompactor {
 public:
  // Whether the database in `dir` must be opened without compactions. RocksDB would start them
  // before the first Update.
  static bool MustStartActive(rocksdb::Env& env, const std::string& dir);

  // The references must outlive it.
  LowSpaceCompactor(rocksdb::DB& db, TableCatalog& catalog, BackgroundState& background,
                    Frontiers& frontiers, const RocksDbOptions& options);

  void SetReserve(std::uint64_t bytes) { reserve_bytes_ = bytes; }

  // Frees the files that a failure has kept, measures the disk, and turns RocksDB's compactions off
  // or on. Returns whether that setting changed.
  bool Update();
  // Whether RocksDB's compactions are off.
  bool active() const { return active_; }

  // While it is active, runs at most one compaction and waits for it. Returns whether the tables
  // have changed. On a full disk, many deletions are compacted even if they are not `wanted`.
  bool Step(const TableFilter& wanted);
  // Runs steps until the newer tables over this one are merged with it. Returns whether they are.
  bool CompactRangeOf(const TableInfo& table);
  // Whether another compaction may write this much now.
  bool HasSpaceFor(std::uint64_t bytes) const;

 private:
  bool MayRun() const;
  bool MergeLevel0();
  SteadyTime Now() const;
  void NoteFailures();
  bool AwaitsLinks(const SmallCompaction& plan) const;
  bool Run(const SmallCompaction& plan);

  rocksdb::DB& db_;
  TableCatalog& catalog_;
  BackgroundState& background_;
  Frontiers& frontiers_;
  const bool enabled_;
  std::atomic<std::uint64_t> reserve_bytes_ = 0;
  CompactionSpace space_;
  bool active_;
  std::set<std::string> settled_;
  std::shared_ptr<const TableList> resumed_for_;  // The tables at the last ResumeDeletions.

  // The free space that a disk reports can be wrong, as with some quotas. After a compaction has
  // run out of space, the disk counts as full until `retry_at_`. After a small one, none runs.
  std::uint64_t failures_ = 0;
  bool step_failed_ = false;
  Duration pause_{};
  SteadyTime retry_at_;

  bool halted_ = false;        // A compaction has met damage.
  bool merge_failed_ = false;  // So has a merge of level 0.
};

}  // namespace etalon::store
