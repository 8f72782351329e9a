#include "engine/store/rocksdb/rocksdb_reclaimer.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <span>
#include <vector>

#include "engine/store/rocksdb/rocksdb_compaction.h"

namespace etalon::store {
namespace {

constexpr std::chrono::milliseconds kFirstReclaimRetry{50};
constexpr std::chrono::milliseconds kLastReclaimRetry{2000};
constexpr std::chrono::milliseconds kMeasureSpaceEvery{1000};
constexpr std::chrono::milliseconds kStepPurgesEvery{100};
// No compaction starts while these are removed.
constexpr std::size_t kTablesPerRemoval = 32;
// A marked table is merged with about ten others, which must free this fraction of `min_bytes`.
constexpr std::uint64_t kMinGarbageDivisor = 16;
// An idle store has time for smaller gains.
constexpr std::uint64_t kIdleGarbageDivisor = 64;

rocksdb::Status RemoveTable([[maybe_unused]] rocksdb::DB& db, const std::string& name) {
#if ROCKSDB_MAJOR >= 10
  return rocksdb::Status::NotSupported("removing a table", name);
#elif ROCKSDB_MAJOR == 9 && ROCKSDB_MINOR >= 11
  return db.DEPRECATED_DeleteFile(name);
#else
  return db.DeleteFile(name);
#endif
}

}  // namespace

Reclaimer::Reclaimer(rocksdb::DB& db, TableCatalog& catalog, BackgroundState& background,
                     Frontiers& frontiers, CopyBackfill copies, const RocksDbOptions& options)
    : db_(db),
      catalog_(catalog),
      min_bytes_(options.reclaim_bytes),
      max_merge_bytes_(options.write_buffer_bytes / 4),
      delay_(options.reclaim_delay),
      copies_(std::move(copies)),
      idle_(db, catalog, min_bytes_ / kIdleGarbageDivisor, options.idle_after),
      low_space_(db, catalog, background, frontiers, options),
      thread_([this] { Run(); }) {}

Reclaimer::~Reclaimer() {
  catalog_.Close();
  thread_.join();
}

void Reclaimer::Run() {
  std::shared_ptr<const TableList> tables;
  bool retries = false;
  bool copying = false;
  std::chrono::milliseconds pause = kFirstReclaimRetry;
  const auto timeout = [&] {
    if (copying) return std::chrono::milliseconds::zero();
    if (purger_.busy()) return kStepPurgesEvery;
    return retries ? pause : kMeasureSpaceEvery;
  };
  while (catalog_.AwaitChange(tables, timeout())) {
    purger_.Step();
    // The copies come first, so that a small compaction is planned for the space that they leave.
    copying = copies_.Step(catalog_.tables());
    const bool switched = low_space_.Update();
    if (!switched && !low_space_.active() && !retries && tables == catalog_.tables()) continue;
    // RocksDB does not report the end of such a compaction.
    if (merges_level0_.exchange(false) && MergeSmallLevel0Tables(db_, max_merge_bytes_)) {
      catalog_.Refresh(db_);
    }
    tables = catalog_.tables();
    pause = retries ? std::min(pause * 2, kLastReclaimRetry) : kFirstReclaimRetry;
    retries = Step(*tables);
  }
}

bool Reclaimer::Step(const TableList& tables) {
  const ReclaimPlan plan = PlanReclaim(tables, OldestSnapshot(db_));
  // A compaction would read these tables, so it waits until they are gone.
  if (kRemovesTables && !plan.dead.empty()) return !RemoveDeadTables(plan);
  if (low_space_.active()) return StepWithLowSpace(tables, plan);
  const auto worthwhile = [this](const ReclaimPlan::Source& s) { return IsWorthCompacting(s); };
  if (plan.garbage_bytes < min_bytes_ ||
      std::none_of(plan.sources.begin(), plan.sources.end(), worthwhile)) {
    delay_.Reset();
    return idle_.Step(tables) || plan.held_bytes > 0;
  }
  if (AwaitsMoreGarbage(plan)) return true;
  // RocksDB marks no table of the last level that is in use.
  for (const ReclaimPlan::Source& source : plan.sources) {
    if (source.table->level == tables.back().level && IsWorthCompacting(source)) {
      return !CompactRangeOf(db_, *source.table);
    }
  }
  MarkForCompaction(plan);
  return plan.held_bytes > 0;
}

// Small compactions leave each range in many small pieces, so the size of a source says little.
bool Reclaimer::StepWithLowSpace(const TableList& tables, const ReclaimPlan& plan) {
  std::set<std::string> sources;
  if (plan.garbage_bytes >= min_bytes_ / kMinGarbageDivisor) {
    for (const ReclaimPlan::Source& source : plan.sources) sources.insert(source.table->name);
  }
  if (low_space_.Step([&](const TableInfo& table) { return sources.contains(table.name); })) {
    return false;
  }
  return idle_.Step(tables, &low_space_);
}

// DeleteFilesInRange would also remove newer records, and the tables that hold the deletion.
// DeleteFile removes one table, but does not stop a compaction from choosing it meanwhile. It
// leaves a table alone that a compaction has already chosen.
bool Reclaimer::RemoveDeadTables(const ReclaimPlan& plan) {
  const auto dead = std::span(plan.dead).first(std::min(plan.dead.size(), kTablesPerRemoval));
  if (!low_space_.active()) SetAutoCompactions(db_, false);
  for (const TableInfo* table : dead) {
    if (!RemoveTable(db_, table->name).ok()) break;
  }
  if (!low_space_.active()) SetAutoCompactions(db_, true);

  std::vector<rocksdb::LiveFileMetaData> files;
  db_.GetLiveFilesMetaData(&files);
  std::set<std::string> live;
  for (const rocksdb::LiveFileMetaData& file : files) live.insert(file.name);
  const bool removed = std::any_of(dead.begin(), dead.end(), [&](const TableInfo* table) {
    return !live.contains(table->name);
  });
  if (removed) catalog_.Refresh(db_);
  return removed;
}

bool Reclaimer::AwaitsMoreGarbage(const ReclaimPlan& plan) {
  ReclaimDelay::Usage usage{.garbage_bytes = plan.garbage_bytes,
                            .table_bytes = catalog_.table_bytes()};
  rocksdb::Env& env = *db_.GetEnv();
  if (!env.GetFreeSpace(db_.GetName(), &usage.free_bytes).ok()) usage.free_bytes = 0;
  return delay_.ShouldWait(SteadyTime(Duration(env.NowNanos())), usage);
}

bool Reclaimer::IsWorthCompacting(const ReclaimPlan::Source& source) const {
  return source.garbage_bytes >= min_bytes_ / kMinGarbageDivisor;
}

// Each request also marks the tables above, including all of level 0, so a round starts only when
// the previous one has ended. RocksDB retries a failed compaction by itself.
void Reclaimer::MarkForCompaction(const ReclaimPlan& plan) {
  for (const ReclaimPlan::Source& source : plan.sources) {
    if (marked_.contains({source.table->name, source.table->level})) return;
  }
  marked_.clear();
  for (const ReclaimPlan::Source& source : plan.sources) {
    if (!IsWorthCompacting(source)) continue;
    const rocksdb::Slice key(source.table->summary->deleted().front().begin);
    if (db_.SuggestCompactRange(db_.DefaultColumnFamily(), &key, &key).ok()) {
      marked_.emplace(source.table->name, source.table->level);
    }
  }
}

}  // namespace etalon::store
