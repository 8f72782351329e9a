#include "engine/store/rocksdb_store.h"

#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/listener.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstdarg>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "engine/store/checkpoint_queue.h"
#include "engine/store/delta.h"
#include "engine/store/rocksdb_database.h"
#include "engine/store/rocksdb_read_guard.h"
#include "engine/store/worker.h"

namespace etalon::store {
namespace {

// Ranges dropped and not yet compacted; more than these are left to RocksDB's own compactions.
constexpr std::size_t kReclaimRanges = 4096;
// So many write buffers may wait for the disk; then writes are refused. Health tells one earlier.
constexpr std::uint64_t kWriteBuffers = 4;
// A checkpoint waits while so many files wait for a compaction: each costs every read a little.
constexpr int kTooManyFiles = 64;
constexpr std::uint64_t kSyncEvery = 256u << 10;  // bytes of a file that is being written

// The table format, for checkpoints and compactions alike. RocksDB's defaults change between its
// releases, and an older release takes a newer table for a damaged one, so a rollback would discard
// healthy disks. Changing any of these needs a new data format.
constexpr std::uint32_t kTableFormatVersion = 5;
constexpr rocksdb::ChecksumType kTableChecksum = rocksdb::kXXH3;
constexpr rocksdb::CompressionType kTableCompression = rocksdb::kLZ4Compression;

// What is not in the database yet, the newer changes first.
struct Changes {
  Delta recent;
  Delta frozen;  // a checkpoint writes them, or has failed to

  Result<std::optional<std::string>> Get(const Database& database,
                                         const rocksdb::ReadOptions& options,
                                         std::string_view key) const {
    std::optional<std::string> value;
    if (recent.Get(key, &value) || frozen.Get(key, &value)) return value;
    return database.Get(options, key);
  }
};

// A checkpoint may put the frozen changes into the database before they are let go: then both say
// the same.
class RocksSnapshot final : public Snapshot {
 public:
  RocksSnapshot(Changes changes, std::shared_ptr<const Database> database)
      : changes_(std::move(changes)),
        database_(std::move(database)),
        snapshot_(database_->db->GetSnapshot(), [owner = database_](const rocksdb::Snapshot* last) {
          owner->db->ReleaseSnapshot(last);
        }) {}

  Result<std::optional<std::string>> Get(std::string_view key) const override {
    rocksdb::ReadOptions options;
    options.snapshot = snapshot_.get();
    return changes_.Get(*database_, options, key);
  }
  std::unique_ptr<Iterator> NewIterator(std::string_view begin,
                                        std::string_view end) const override {
    std::unique_ptr<Iterator> it = NewDatabaseIterator(database_, snapshot_, begin, end);
    for (const Delta* delta : {&changes_.frozen, &changes_.recent}) {
      if (!delta->empty()) it = NewDeltaIterator(*delta, std::move(it), begin, end);
    }
    return it;
  }

 private:
  const Changes changes_;
  const std::shared_ptr<const Database> database_;
  const std::shared_ptr<const rocksdb::Snapshot> snapshot_;  // Iterators share it.
};

// RocksDB's log of itself. It must not go to the disk of the store: once that is full, RocksDB 7.8
// built with its assertions (as Debian does) ends the process at the second line that it cannot
// write.
class NoLog final : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char*, va_list) override {}
};

// What RocksDB's background work, or a checkpoint, met last.
class Progress final : public rocksdb::EventListener {
 public:
  // A full disk must not stop RocksDB: 7.8 takes no file any more after that, not even after its
  // Resume. It need not: compactions are tried again, and a manifest that was cut is followed by a
  // new one.
  void OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status* error) override {
    SetError(*error);
    if (error->IsNoSpace()) *error = rocksdb::Status::OK();
  }
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason, rocksdb::Status,
                            bool* auto_recovery) override {
    *auto_recovery = false;
  }
  void OnStallConditionsChanged(const rocksdb::WriteStallInfo&) override {
    const std::lock_guard lock(mutex_);
    ++stall_changes_;
    changed_.notify_all();
  }

  void SetError(const rocksdb::Status& error) {
    const std::lock_guard lock(mutex_);
    error_ = error;
    changed_.notify_all();
  }
  rocksdb::Status error() const {
    const std::lock_guard lock(mutex_);
    return error_;
  }
  void Stop() {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
    changed_.notify_all();
  }

  // Until compactions have left room for another file, or an error came up.
  rocksdb::Status AwaitRoom(rocksdb::DB& db) {
    std::unique_lock lock(mutex_);
    while (!stopped_ && error_.ok()) {
      const std::uint64_t seen = stall_changes_;
      lock.unlock();  // RocksDB may tell of a change while it holds what this asks for
      std::uint64_t full = 0;
      db.GetIntProperty(rocksdb::DB::Properties::kIsWriteStopped, &full);
      lock.lock();
      if (full == 0) break;
      changed_.wait(lock,
                    [this, seen] { return stopped_ || !error_.ok() || stall_changes_ != seen; });
    }
    return stopped_ ? rocksdb::Status::ShutdownInProgress() : error_;
  }

 private:
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  rocksdb::Status error_;
  std::uint64_t stall_changes_ = 0;
  bool stopped_ = false;
};

// Ranges that were dropped, merged where they touch, with about how many bytes they held.
class DroppedRanges {
 public:
  using Ranges = std::map<std::string, std::string>;  // begin -> end

  void Add(const std::string& begin, const std::string& end, std::uint64_t bytes) {
    bytes_ += bytes;
    if (bytes == 0 || ranges_.size() >= kReclaimRanges) return;
    std::string from = begin;
    std::string to = end;
    auto it = ranges_.upper_bound(from);
    if (it != ranges_.begin() && std::prev(it)->second >= from) --it;
    while (it != ranges_.end() && it->first <= to) {
      from = std::min(from, it->first);
      to = std::max(to, it->second);
      it = ranges_.erase(it);
    }
    ranges_.emplace(std::move(from), std::move(to));
  }
  std::uint64_t bytes() const { return bytes_; }
  Ranges Take() {
    bytes_ = 0;
    return std::exchange(ranges_, {});
  }

 private:
  Ranges ranges_;
  std::uint64_t bytes_ = 0;
};

// The file that a checkpoint writes. RocksDB takes it over by giving it a second name and removing
// this one; both may be there after a crash or a failure, so a new file never takes the place of an
// old one: the old name goes first.
std::string NewTablePath(const std::string& dir) { return dir + "/CHECKPOINT.new"; }

rocksdb::Status RemoveNewTable(rocksdb::Env& env, const std::string& dir) {
  rocksdb::Status removed = env.DeleteFile(NewTablePath(dir));
  return removed.IsNotFound() || removed.IsPathNotFound() ? rocksdb::Status::OK() : removed;
}

// Frees a map in pieces of less than a millisecond: a large one at once would hold the core up.
void FreeInPieces(Executor& core, PersistentMap map) {
  core.Post([&core, map = std::move(map)]() mutable {
    PersistentMap::Cursor piece(map);
    piece.Seek("");
    for (int i = 0; i < 1000 && piece.Valid(); ++i) piece.Next();
    if (!piece.Valid()) return;
    map.EraseRange("", std::string(piece.key()));
    FreeInPieces(core, std::move(map));
  });
}

class RocksDbStore final : public Store {
 public:
  RocksDbStore(Executor& core, const RocksDbOptions& options, std::shared_ptr<Database> database,
               std::shared_ptr<Progress> progress)
      : core_(core),
        write_buffer_bytes_(options.write_buffer_bytes),
        reclaim_bytes_(options.reclaim_bytes),
        database_(std::move(database)),
        progress_(std::move(progress)),
        checkpoints_([this] { BeginCheckpoint(); }) {}

  ~RocksDbStore() override {
    stopping_ = true;  // ends a checkpoint or compaction of ours
    progress_->Stop();
    // Waits for RocksDB's own threads: no file is made any more, though snapshots may keep the
    // database open.
    rocksdb::CancelAllBackgroundWork(database_->db.get(), /*wait=*/true);
    flusher_.Stop();
    reclaimer_.Stop();
  }

  Status Write(Batch&& batch) override {
    const Status failed = Convert(progress_->error());
    if (WaitingBytes() >= kWriteBuffers * write_buffer_bytes_) {
      return failed.ok() ? TooMuchWaits() : failed;
    }
    // A full disk is healed by a later checkpoint, and that writes what comes until then as well.
    if (!failed.ok() && failed.code() != Code::kResourceExhausted) return failed;
    changes_.recent.Apply(batch.ops());
    recent_bytes_ += batch.bytes();
    batch.clear();
    if (failed.ok() && !writing_) CheckpointIfDue();
    return OkStatus();
  }

  Result<std::optional<std::string>> Get(std::string_view key) const override {
    return changes_.Get(*database_, rocksdb::ReadOptions(), key);
  }

  std::unique_ptr<Snapshot> NewSnapshot() const override {
    return std::make_unique<RocksSnapshot>(changes_, database_);
  }

  void Checkpoint(Done done) override { checkpoints_.Add(std::move(done)); }

  std::uint64_t ApproximateBytes(std::string_view begin, std::string_view end) const override {
    if (!end.empty() && end <= begin) return 0;
    const std::uint64_t waiting =
        changes_.recent.records().Bytes(begin, end) + changes_.frozen.records().Bytes(begin, end);
    if (!end.empty()) return waiting + BytesOnDisk(begin, end);
    const std::string last = LastKeyOnDisk();
    return waiting + (last < begin ? 0 : BytesOnDisk(begin, last + '\0'));
  }

  Status Health() const override {
    if (Status damage = database_->Damage(); !damage.ok()) return damage;
    if (Status failed = Convert(progress_->error()); !failed.ok()) return failed;
    const bool behind = WaitingBytes() >= (kWriteBuffers - 1) * write_buffer_bytes_;
    return behind ? TooMuchWaits() : OkStatus();
  }

 private:
  Status Convert(const rocksdb::Status& status) const { return database_->Convert(status); }

  std::uint64_t WaitingBytes() const { return recent_bytes_ + frozen_bytes_; }
  Status TooMuchWaits() const { return database_->Behind("too many writes are pending"); }

  std::uint64_t BytesOnDisk(std::string_view begin, std::string_view end) const {
    const rocksdb::Range range(ToSlice(begin), ToSlice(end));
    std::uint64_t bytes = 0;
    const rocksdb::Status status =
        database_->db->GetApproximateSizes(rocksdb::SizeApproximationOptions(),
                                           database_->db->DefaultColumnFamily(), &range, 1, &bytes);
    return status.ok() ? bytes : 0;  // only an estimate; what failed is met again by a read
  }
  std::string LastKeyOnDisk() const {
    const std::unique_ptr<rocksdb::Iterator> it(database_->db->NewIterator(rocksdb::ReadOptions()));
    it->SeekToLast();
    return it->Valid() ? it->key().ToString() : std::string();
  }

  // ---- checkpoints, on the core

  void CheckpointIfDue() {
    if (recent_bytes_ >= write_buffer_bytes_) Checkpoint([](const Status&) {});
  }

  void BeginCheckpoint() {
    writing_ = true;
    // What an earlier one failed to write comes first, in a file of its own.
    const bool left_over = !changes_.frozen.empty();
    if (!left_over) Freeze();
    WriteFrozen(/*last=*/!left_over);
  }

  void Freeze() {
    changes_.frozen = std::exchange(changes_.recent, {});
    frozen_bytes_ = std::exchange(recent_bytes_, 0);
  }

  // The flusher reads the frozen changes; they stay as they are until it has answered.
  void WriteFrozen(bool last) {
    flusher_.Post([this, last, alive = std::weak_ptr<void>(alive_)] {
      const rocksdb::Status status = WriteDown(changes_.frozen);
      core_.Post([this, last, alive, status] {
        if (!alive.expired()) Written(last, status);
      });
    });
  }

  void Written(bool last, const rocksdb::Status& status) {
    if (status.ok()) {
      FreeInPieces(core_, std::exchange(changes_.frozen, {}).records());
      frozen_bytes_ = 0;
      if (!last) {
        Freeze();
        return WriteFrozen(/*last=*/true);
      }
      CheckpointIfDue();  // an owner that waits for room writes nothing meanwhile
    }
    writing_ = false;
    checkpoints_.Finish(Convert(status));
  }

  // ---- checkpoints, on the flusher

  // A failure leaves the database as it was.
  rocksdb::Status WriteDown(const Delta& delta) {
    if (!progress_->error().ok()) {
      keeps_files_ = true;
      progress_->SetError(rocksdb::Status::OK());
    }
    rocksdb::Status status = progress_->AwaitRoom(*database_->db);
    if (status.ok() && !delta.empty()) {
      status = WriteTable(delta);
      if (status.ok()) status = TakeTable();
      if (status.ok()) Reclaim(delta.dropped());
    }
    if (!status.ok()) progress_->SetError(status);
    return status;
  }

  rocksdb::Status WriteTable(const Delta& delta) const {
    rocksdb::DB& db = *database_->db;
    rocksdb::Status status = RemoveNewTable(*db.GetEnv(), database_->dir);
    if (!status.ok()) return status;
    const rocksdb::EnvOptions files(db.GetDBOptions());
    rocksdb::SstFileWriter table(files, db.GetOptions(), db.DefaultColumnFamily(),
                                 /*invalidate_page_cache=*/false);
    status = table.Open(NewTablePath(database_->dir));
    PersistentMap::Cursor record(delta.records());
    for (record.Seek(""); status.ok() && record.Valid(); record.Next()) {
      if (stopping_) return rocksdb::Status::ShutdownInProgress();
      const rocksdb::Slice key = ToSlice(record.key());
      status = record.tombstone() ? table.Delete(key) : table.Put(key, ToSlice(record.value()));
    }
    // A range that is deleted here hides nothing of the same file.
    PersistentMap::Cursor range(delta.dropped());
    for (range.Seek(""); status.ok() && range.Valid(); range.Next()) {
      status = table.DeleteRange(ToSlice(range.value()), ToSlice(range.key()));
    }
    return status.ok() ? table.Finish() : status;
  }

  // All of the file becomes part of the database, durably, or nothing.
  rocksdb::Status TakeTable() {
    rocksdb::IngestExternalFileOptions options;
    options.move_files = true;
    options.allow_blocking_flush = false;  // there is nothing to flush
    options.write_global_seqno = false;
    // While there is a snapshot, every file gets a sequence number of its own. The first one would
    // get 0 otherwise, and compactions overlook a snapshot at 0.
    const rocksdb::ManagedSnapshot numbered(database_->db.get());
    rocksdb::Status taken =
        database_->db->IngestExternalFile({NewTablePath(database_->dir)}, options);
    // The manifest is whole again by now.
    if (taken.ok() && std::exchange(keeps_files_, false)) {
#if ROCKSDB_MAJOR >= 9
      taken = database_->db->EnableFileDeletions();
#else
      taken = database_->db->EnableFileDeletions(/*force=*/true);
#endif
    }
    return taken;
  }

  void Reclaim(const PersistentMap& dropped) {
    PersistentMap::Cursor range(dropped);
    for (range.Seek(""); range.Valid(); range.Next()) {
      dropped_.Add(std::string(range.value()), std::string(range.key()),
                   BytesOnDisk(range.value(), range.key()));
    }
    if (dropped_.bytes() < reclaim_bytes_ || reclaiming_.exchange(true)) return;
    reclaimer_.Post([this, ranges = dropped_.Take()] {
      rocksdb::CompactRangeOptions options;
      options.exclusive_manual_compaction = false;
      options.canceled = &stopping_;
      for (const auto& [begin, end] : ranges) {
        const rocksdb::Slice from(begin);
        const rocksdb::Slice to(end);
        // Only space is at stake: what fails here is left to RocksDB's own compactions.
        if (!database_->db->CompactRange(options, &from, &to).ok()) break;
      }
      reclaiming_ = false;
    });
  }

  Executor& core_;
  const std::uint64_t write_buffer_bytes_;
  const std::uint64_t reclaim_bytes_;
  const std::shared_ptr<Database> database_;
  const std::shared_ptr<Progress> progress_;
  CheckpointQueue checkpoints_;
  Changes changes_;
  std::uint64_t recent_bytes_ = 0;  // written since the last freeze
  std::uint64_t frozen_bytes_ = 0;
  bool writing_ = false;   // a checkpoint goes on
  DroppedRanges dropped_;  // in the database, not compacted yet; the flusher's
  // After an error RocksDB may keep files that it needs no longer, until it is told; the flusher's.
  bool keeps_files_ = false;
  std::atomic<bool> reclaiming_ = false;
  std::atomic<bool> stopping_ = false;
  std::shared_ptr<void> alive_ = std::make_shared<char>();
  Worker flusher_;
  Worker reclaimer_;
};

rocksdb::Options ToRocks(const RocksDbOptions& options,
                         const std::shared_ptr<rocksdb::Cache>& cache, OpenMode mode) {
  rocksdb::Options out;
  if (options.env != nullptr) out.env = options.env;
  out.create_if_missing = mode == OpenMode::kFresh;
  out.error_if_exists = mode == OpenMode::kFresh;
  out.paranoid_checks = true;
  out.avoid_flush_during_shutdown = true;
  out.avoid_unnecessary_blocking_io = true;
  out.max_background_jobs = 2;
  out.max_bgerror_resume_count = 0;
  out.max_open_files = -1;
  // A file that is synced at its end alone has tens of megabytes to write then, and the replica's
  // log, for which calls wait, stands behind them.
  out.bytes_per_sync = kSyncEvery;
  out.strict_bytes_per_sync = true;

  // Nothing is written to RocksDB but whole files; the memtable stays empty.
  // Keys are hashed, so each compaction of these files writes all of the next level again.
  out.level0_file_num_compaction_trigger = 8;
  out.level0_slowdown_writes_trigger = kTooManyFiles;
  out.level0_stop_writes_trigger = kTooManyFiles;
  out.soft_pending_compaction_bytes_limit = 0;
  out.hard_pending_compaction_bytes_limit = 0;
  out.level_compaction_dynamic_level_bytes = true;

  out.compression = kTableCompression;
  out.bottommost_compression = kTableCompression;

  rocksdb::BlockBasedTableOptions table;
  table.format_version = kTableFormatVersion;
  table.checksum = kTableChecksum;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  table.block_cache = cache;
  out.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));

  out.info_log = std::make_shared<NoLog>();
  out.stats_dump_period_sec = 0;
  out.stats_persist_period_sec = 0;
  ReadGuard::Install(out);
  return out;
}

class RocksDbFactory final : public StoreFactory {
 public:
  RocksDbFactory(Executor& core, RocksDbOptions options)
      : core_(core),
        options_(std::move(options)),
        cache_(rocksdb::NewLRUCache(options_.block_cache_bytes)) {}

  Result<std::unique_ptr<Store>> Open(std::string_view dir, OpenMode mode) override {
    // RocksDB would report this as an invalid argument, which is translated to data loss.
    const auto supported = rocksdb::GetSupportedCompressions();
    if (std::find(supported.begin(), supported.end(), kTableCompression) == supported.end()) {
      return Internal("the RocksDB library was built without LZ4, which the store requires");
    }
    auto database = std::make_shared<Database>();
    auto progress = std::make_shared<Progress>();
    database->dir = options_.root + '/' + std::string(dir);
    rocksdb::Options rocks = ToRocks(options_, cache_, mode);
    rocks.listeners.push_back(progress);
    rocksdb::DB* db = nullptr;
    rocksdb::Status opened = RemoveNewTable(*rocks.env, database->dir);
    if (opened.ok()) opened = rocksdb::DB::Open(rocks, database->dir, &db);
    database->db.reset(db);
    if (!opened.ok()) return database->Convert(opened);
    std::unique_ptr<Store> store =
        std::make_unique<RocksDbStore>(core_, options_, std::move(database), std::move(progress));
    return store;
  }

 private:
  Executor& core_;
  const RocksDbOptions options_;
  const std::shared_ptr<rocksdb::Cache> cache_;
};

}  // namespace

std::unique_ptr<StoreFactory> NewRocksDbFactory(Executor& core, RocksDbOptions options) {
  return std::make_unique<RocksDbFactory>(core, std::move(options));
}

}  // namespace etalon::store
