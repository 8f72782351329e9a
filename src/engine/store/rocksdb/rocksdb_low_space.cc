#include "engine/store/rocksdb/rocksdb_low_space.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "engine/store/rocksdb/rocksdb_compaction.h"
#include "engine/store/write_pressure.h"

namespace etalon::store {
namespace {

constexpr Duration kFirstPauseAfterFailure = std::chrono::seconds(2);
constexpr Duration kLongestPauseAfterFailure = std::chrono::minutes(5);

}  // namespace

bool LowSpaceCompactor::MustStartActive(rocksdb::Env& env, const std::string& dir) {
  std::vector<rocksdb::Env::FileAttributes> files;
  std::uint64_t free = 0;
  if (!env.GetChildrenFileAttributes(dir, &files).ok() || !env.GetFreeSpace(dir, &free).ok()) {
    return false;
  }
  std::uint64_t bytes = 0;
  for (const rocksdb::Env::FileAttributes& file : files) bytes += file.size_bytes;
  return free / 2 < bytes;
}

LowSpaceCompactor::LowSpaceCompactor(rocksdb::DB& db, TableCatalog& catalog,
                                     BackgroundState& background, Frontiers& frontiers,
                                     const RocksDbOptions& options)
    : db_(db),
      catalog_(catalog),
      background_(background),
      frontiers_(frontiers),
      enabled_(options.auto_compactions),
      space_{.free_bytes = std::numeric_limits<std::uint64_t>::max(),
             .write_buffer_bytes = options.write_buffer_bytes,
             .table_bytes = options.table_bytes,
             .threads = options.compaction_threads},
      active_(enabled_ && db.GetOptions().disable_auto_compactions) {}

SteadyTime LowSpaceCompactor::Now() const { return SteadyTime(Duration(db_.GetEnv()->NowNanos())); }

void LowSpaceCompactor::NoteFailures() {
  const std::uint64_t failures = background_.compactions_without_space();
  const SteadyTime now = Now();
  if (std::exchange(failures_, failures) != failures) {
    if (now > retry_at_ + kLongestPauseAfterFailure) pause_ = {};
    pause_ = std::clamp(2 * pause_, kFirstPauseAfterFailure, kLongestPauseAfterFailure);
    retry_at_ = now + pause_;
  }
  if (now >= retry_at_) step_failed_ = false;
}

bool LowSpaceCompactor::Update() {
  const std::shared_ptr<const TableList> tables = catalog_.tables();
  // A failed attempt can leave a manifest behind, so each waits for a change of the tables.
  if (tables != resumed_for_ && background_.ResumeDeletions(db_)) resumed_for_ = tables;
  if (!enabled_) return false;
  NoteFailures();
  // A failed measurement leaves the previous one in effect.
  if (std::uint64_t free = 0; db_.GetEnv()->GetFreeSpace(db_.GetName(), &free).ok()) {
    space_.free_bytes = free;
  }
  space_.reserve_bytes = reserve_bytes_;
  const bool failed = Now() < retry_at_;
  if (failed) space_.free_bytes = std::min(space_.free_bytes, space_.reserve_bytes);
  halted_ = background_.compactions_with_damage() > 0;
  if (!halted_) merge_failed_ = false;
  const bool low =
      halted_ || failed || space_.IsLow(*tables) || (active_ && space_.HasSurplusLevel(*tables));
  const bool changed = std::exchange(active_, low) != low;
  background_.SetLowSpace(low);
  if (changed) SetAutoCompactions(db_, !low);
  // RocksDB limits level 0 only while its compactions are on.
  background_.SetLevel0Full(low &&
                            std::cmp_greater_equal(catalog_.level0_files(), kMaxLevel0Files));
  return changed;
}

bool LowSpaceCompactor::MayRun() const {
  // One of RocksDB's may still be running, and the space that it will take is unknown.
  std::uint64_t running = 0;
  db_.GetIntProperty(rocksdb::DB::Properties::kNumRunningCompactions, &running);
  return !step_failed_ && running == 0;
}

bool LowSpaceCompactor::HasSpaceFor(std::uint64_t bytes) const {
  return !halted_ && MayRun() && bytes <= space_.Limit();
}

// Deletes on a full disk, like a trickle of any writes, add a small table with each checkpoint.
bool LowSpaceCompactor::MergeLevel0() {
  if (merge_failed_ || catalog_.level0_files() < kLevel0Trigger) return false;
  const std::uint64_t damaged = background_.compactions_with_damage();
  const std::uint64_t merge_bytes = std::min(space_.write_buffer_bytes / 4, space_.Limit() / 2);
  const bool merged = MergeSmallLevel0Tables(db_, merge_bytes);
  merge_failed_ = background_.compactions_with_damage() > damaged;
  if (merged) catalog_.Refresh(db_);
  return merged;
}

bool LowSpaceCompactor::Step(const TableFilter& wanted) {
  if (!active_ || !MayRun()) return false;
  if (MergeLevel0()) return true;
  if (background_.compactions_with_damage() > 0) return false;
  const std::shared_ptr<const TableList> tables = catalog_.tables();
  const bool all_deletions = space_.IsFull() && HasManyDeletions(*tables);
  const std::optional<SmallCompaction> plan =
      PlanSmallCompaction(*tables, space_, OldestSnapshot(db_), settled_, [&](const TableInfo& t) {
        return (all_deletions && t.deletions > 0) || (wanted && wanted(t));
      });
  return plan && !AwaitsLinks(*plan) && Run(*plan);
}

// An export or a transfer's file keeps the space of a table after it is rewritten. Such links may
// last until the next checkpoint, so the wait must end before level 0 is full.
bool LowSpaceCompactor::AwaitsLinks(const SmallCompaction& plan) const {
  const auto linked = [this](const std::string& name) {
    std::uint64_t links = 0;
    return db_.GetEnv()->NumFileLinks(db_.GetName() + name, &links).ok() && links > 1;
  };
  return std::cmp_less(catalog_.level0_files(), kMaxLevel0Files / 2) &&
         std::ranges::any_of(plan.inputs, linked);
}

bool LowSpaceCompactor::Run(const SmallCompaction& plan) {
  rocksdb::CompactionOptions options;
  options.compression = db_.GetOptions().compression;
  options.output_file_size_limit = plan.table_bytes;
  options.max_subcompactions = 1;
  std::vector<std::string> outputs;
  frontiers_.SetCuts(plan.cuts);
  const rocksdb::Status status =
      db_.CompactFiles(options, plan.inputs, plan.output_level, /*output_path_id=*/-1, &outputs);
  frontiers_.SetCuts({});
  step_failed_ = status.IsNoSpace();
  if (!status.ok()) return false;
  // RocksDB does not report the end of such a compaction.
  catalog_.Refresh(db_);
  if (!plan.in_place) {
    settled_.clear();
    return true;
  }
  for (const std::string& path : outputs) settled_.insert(path.substr(path.rfind('/')));
  return true;
}

bool LowSpaceCompactor::CompactRangeOf(const TableInfo& table) {
  // Later checkpoints are left alone, or a steady trickle of them would keep this running.
  const std::uint64_t sequence = db_.GetLatestSequenceNumber();
  const auto overlaps = [&](const TableInfo& other) {
    return (other.level > 0 || other.bounds.sequence <= sequence) &&
           other.bounds.smallest <= table.bounds.largest &&
           table.bounds.smallest <= other.bounds.largest;
  };
  while (!catalog_.closed() && Step(overlaps)) Update();
  const std::shared_ptr<const TableList> tables = catalog_.tables();
  return std::ranges::find(*tables, table.name, &TableInfo::name) == tables->end();
}

}  // namespace etalon::store
