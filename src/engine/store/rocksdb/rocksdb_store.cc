#include "engine/store/rocksdb/rocksdb_store.h"

#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/sst_file_reader.h>

// Newer releases of RocksDB define Cache here.
#if __has_include(<rocksdb/advanced_cache.h>)
#include <rocksdb/advanced_cache.h>
#endif

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "engine/store/checkpoint_queue.h"
#include "engine/store/compaction/pending_garbage.h"
#include "engine/store/delta/pending_changes.h"
#include "engine/store/delta/record_ranges.h"
#include "engine/store/rocksdb/record_cache.h"
#include "engine/store/rocksdb/rocksdb_block_cache.h"
#include "engine/store/rocksdb/rocksdb_catalog.h"
#include "engine/store/rocksdb/rocksdb_copy_backfill.h"
#include "engine/store/rocksdb/rocksdb_database.h"
#include "engine/store/rocksdb/rocksdb_files.h"
#include "engine/store/rocksdb/rocksdb_low_space.h"
#include "engine/store/rocksdb/rocksdb_metadata_env.h"
#include "engine/store/rocksdb/rocksdb_options.h"
#include "engine/store/rocksdb/rocksdb_pacer.h"
#include "engine/store/rocksdb/rocksdb_read_guard.h"
#include "engine/store/rocksdb/rocksdb_reclaimer.h"
#include "engine/store/rocksdb/rocksdb_verifier.h"
#include "engine/store/rocksdb/rocksdb_writer.h"
#include "engine/store/rocksdb/worker.h"
#include "engine/store/table_waiters.h"
#include "engine/store/write_pressure.h"
#include "env/task_scope.h"

namespace etalon::store {
namespace {

// A checkpoint may put the frozen changes into the database before they are let go: then both say
// the same.
class RocksSnapshot final : public Snapshot {
 public:
  RocksSnapshot(std::shared_ptr<const PendingChanges::View> changes,
                std::shared_ptr<const Database> database)
      : changes_(std::move(changes)),
        database_(std::move(database)),
        snapshot_(database_->db->GetSnapshot(), [owner = database_](const rocksdb::Snapshot* last) {
          owner->db->ReleaseSnapshot(last);
        }) {}

  Result<std::optional<std::string>> Get(std::string_view key) const override {
    return Read(key, ReadMode::kBlocking);
  }
  std::unique_ptr<Iterator> NewIterator(std::string_view begin,
                                        std::string_view end) const override {
    return Iterate(begin, end, ReadMode::kBlocking);
  }

  Result<std::optional<std::string>> Read(std::string_view key, ReadMode mode) const override {
    if (std::optional<std::string> value; changes_->Get(key, &value)) return value;
    return database_->Get(snapshot_.get(), key, mode);
  }
  std::unique_ptr<Iterator> Iterate(std::string_view begin, std::string_view end,
                                    ReadMode mode) const override {
    return Start({std::string(begin), std::string(end), mode});
  }
  std::unique_ptr<Iterator> IterateReverse(std::string_view begin, std::string_view end,
                                           ReadMode mode) const override {
    return Start({std::string(begin), std::string(end), mode, /*reverse=*/true});
  }

 private:
  std::unique_ptr<Iterator> Start(Walk walk) const {
    const auto shared = std::make_shared<const Walk>(std::move(walk));
    return IterateChanges(changes_, NewDatabaseIterator(database_, snapshot_, shared), shared);
  }

  const std::shared_ptr<const PendingChanges::View> changes_;
  const std::shared_ptr<const Database> database_;
  const std::shared_ptr<const rocksdb::Snapshot> snapshot_;  // Iterators share it.
};

// The part of the cache's memory that holds single records instead of blocks.
std::size_t RecordCacheBytes(const RocksDbOptions& options) {
  return std::min(options.block_cache_bytes / 8, std::size_t{64} << 20);
}

rocksdb::Env& BaseEnv(const RocksDbOptions& options) {
  return options.env != nullptr ? *options.env : *rocksdb::Env::Default();
}

// What an open database reports to.
struct Monitors {
  std::shared_ptr<BackgroundState> background;
  std::shared_ptr<TableCatalog> catalog;
  std::shared_ptr<const CacheCounters> lookups;
  std::shared_ptr<const rocksdb::Cache> cache;
  std::shared_ptr<Frontiers> frontiers = std::make_shared<Frontiers>();
};

// A small compaction may need all the space. While those run, only CopyBackfill makes copies,
// between two of them.
std::function<bool()> MayCopyMetadata(const RocksDbOptions& options, const Database& database,
                                      const Monitors& monitors) {
  return [enabled = options.copy_table_metadata, &database, state = monitors.background] {
    return enabled && !state->low_space() && database.HasSpareSpace();
  };
}

// Writes continue during a compaction, so it must hurry a few checkpoints before they are slowed.
CompactionPause PauseUnlessUrgent(const RocksDbOptions& options, const Monitors& monitors) {
  constexpr std::uint64_t kLeadFiles = 7;
  return [options, catalog = monitors.catalog, state = monitors.background](std::uint64_t bytes) {
    const double pressure = WritePressure({.write_buffer_bytes = options.write_buffer_bytes,
                                           .level0_files = catalog->level0_files() + kLeadFiles,
                                           .debt_bytes = catalog->debt_bytes(),
                                           .table_bytes = catalog->table_bytes()});
    if (pressure <= 0 && !state->low_space() && !state->stopped()) options.pause_compaction(bytes);
  };
}

class RocksDbStore final : public Store {
 public:
  RocksDbStore(Executor& core, RocksDbOptions options, std::shared_ptr<Database> database,
               Monitors monitors)
      : core_(core),
        options_(std::move(options)),
        database_(std::move(database)),
        monitors_(std::move(monitors)),
        checkpoints_([this] { BeginCheckpoint(); }),
        writer_(std::in_place, database_, *monitors_.background, *monitors_.frontiers),
        reclaimer_(std::in_place, *database_->db, *monitors_.catalog, *monitors_.background,
                   *monitors_.frontiers,
                   CopyBackfill(*database_, BaseEnv(options_), options_.copy_table_metadata),
                   options_),
        verifier_(std::in_place, database_, BaseEnv(options_),
                  MayCopyMetadata(options_, *database_, monitors_)) {}

  ~RocksDbStore() override { CloseDatabase(); }

  UniqueFunction<void()> Close() override {
    tasks_.Close();
    return [this] { CloseDatabase(); };
  }

  Status Write(Batch&& batch) override {
    const Status failed = BackgroundError();
    if (changes_.bytes() >= kWriteBuffers * options_.write_buffer_bytes) {
      return failed.ok() ? TooMuchWaits() : failed;
    }
    // A full disk is healed by a later checkpoint, and that writes what comes until then as well.
    if (!failed.ok() && failed.code() != Code::kResourceExhausted) return failed;
    bool moves_buckets = !batch.tables().empty();
    for (const Batch::Op& op : batch.ops()) {
      // The summaries cannot resolve a record range, and searching them all would delay the loop.
      if (op.kind != Batch::Kind::kDeleteRange || IsRecordRange(op.key, op.value)) continue;
      moves_buckets = true;
      garbage_.OnDeleteRange({op.key, op.value}, changes_.view(), *monitors_.catalog->tables());
    }
    for (const TableRef& table : batch.tables()) AddTable(table);
    reclaimer_->OnWritten(moves_buckets ? IdleCompactor::kBusyBytes : batch.bytes());
    changes_.Apply(batch);
    batch.clear();
    if (failed.ok() && !writing_) CheckpointIfDue();
    return OkStatus();
  }

  Result<std::optional<std::string>> Get(std::string_view key) const override {
    return Read(key, ReadMode::kBlocking);
  }

  Result<std::optional<std::string>> Read(std::string_view key, ReadMode mode) const override {
    if (std::optional<std::string> value; changes_.view().Get(key, &value)) return value;
    if (const auto cached = records_.Get(key)) {
      ++record_hits_;
      return std::optional<std::string>(*cached);
    }
    ETALON_ASSIGN_OR_RETURN(std::optional<std::string> value, database_->Get(nullptr, key, mode));
    if (value) records_.Put(key, *value);
    return value;
  }

  std::unique_ptr<Snapshot> NewSnapshot() const override {
    return std::make_unique<RocksSnapshot>(changes_.Share(), database_);
  }

  void Checkpoint(Done done) override { checkpoints_.Add(std::move(done)); }

  void Purge(std::string_view begin, std::string_view end, Done done) override {
    Checkpoint(tasks_.Bind([this, range = KeyRange{std::string(begin), std::string(end)},
                            done = std::move(done)](const Status& status) mutable {
      if (!status.ok()) return done(status);
      auto finish =
          tasks_.Bind([this, done = std::move(done)](const rocksdb::Status& purged) mutable {
            done(database_->Convert(purged));
          });
      reclaimer_->purger().Add(
          std::move(range.begin), std::move(range.end),
          [&core = core_, finish = std::move(finish)](const rocksdb::Status& purged) mutable {
            core.Post([finish = std::move(finish), purged]() mutable { finish(purged); });
          });
    }));
  }

  std::string PurgeActivity() const override {
    std::string activity = reclaimer_->purger().activity();
    return activity.empty() ? Store::PurgeActivity() : activity;
  }

  void AwaitTables(UniqueFunction<void()> done) override { waiters_.Await(std::move(done)); }

  void Export(std::string_view dir, Done done) override {
    // An earlier callback of the same checkpoint may end the store.
    Checkpoint(tasks_.Bind([this, path = options_.root + '/' + std::string(dir),
                            done = std::move(done)](const Status& status) mutable {
      if (!status.ok()) return done(status);
      OnFlusher([this, path] { return writer_->Export(path); },
                [path, done = std::move(done)](const rocksdb::Status& exported) mutable {
                  done(ExportStatus(path, exported));
                });
    }));
  }

  std::uint64_t ApproximateBytes(std::string_view begin, std::string_view end) const override {
    if (!end.empty() && end <= begin) return 0;
    const std::uint64_t pending =
        changes_.view().recent.Bytes(begin, end) + changes_.view().frozen.Bytes(begin, end);
    const std::shared_ptr<const TableList> tables = monitors_.catalog->tables();
    std::uint64_t bytes = CompressedBytes(*tables, pending);
    for (const TableInfo& table : *tables) bytes += table.BytesIn(begin, end);
    return bytes;
  }

  std::uint64_t GarbageBytes() const override {
    return monitors_.catalog->garbage_bytes() + garbage_.bytes();
  }

  Status Health() const override {
    if (Status failed = BackgroundError(); !failed.ok()) return failed;
    const bool behind = changes_.bytes() >= kOverloadedBuffers * options_.write_buffer_bytes;
    return behind ? TooMuchWaits() : OkStatus();
  }

  Status Damage() const override {
    const BackgroundState& state = *monitors_.background;
    if (database_->damaged()) return database_->Damage();
    if (state.compactions_with_damage() > 0) return database_->Convert(state.damage());
    // An added table that cannot be read is damage for as long as it cannot be ingested.
    Status failed = BackgroundError();
    return failed.code() == Code::kDataLoss ? failed : OkStatus();
  }

  void ForgetDamage() override {
    monitors_.background->SetDamage(rocksdb::Status::OK());
    database_->ForgetDamage();
  }

  void Verify(std::string cursor, std::uint64_t max_bytes,
              UniqueFunction<void(Result<Verified>)> done) override {
    reader_.Post([this, cursor = std::move(cursor), max_bytes,
                  done = tasks_.Bind(std::move(done))]() mutable {
      core_.Post([part = verifier_->Verify(cursor, max_bytes), done = std::move(done)]() mutable {
        done(std::move(part));
      });
    });
  }

  double Pressure() const override {
    const TableCatalog& catalog = *monitors_.catalog;
    return WritePressure({.write_buffer_bytes = options_.write_buffer_bytes,
                          .change_bytes = changes_.bytes(),
                          .level0_files = catalog.level0_files(),
                          .debt_bytes = catalog.debt_bytes(),
                          .table_bytes = catalog.table_bytes()});
  }

  void SetReserve(std::uint64_t bytes) override {
    reclaimer_->SetReserve(bytes);
    database_->reserve_bytes = bytes;
  }

  std::uint64_t SnapshotIndexBytes() const override { return changes_.RetainedBytes(); }

  std::map<std::string, double> Gauges() const override {
    const TableCatalog& catalog = *monitors_.catalog;
    const std::map<std::string, std::uint64_t> counts = {
        {"tables", catalog.tables()->size()},
        {"table_bytes", catalog.table_bytes()},
        {"level0_files", catalog.level0_files()},
        {"compaction_debt_bytes", catalog.debt_bytes()},
        {"garbage_bytes", GarbageBytes()},
        {"cache_hits", monitors_.lookups->hits.load() + record_hits_},
        {"cache_misses", monitors_.lookups->misses.load()},
        {"cache_bytes", monitors_.cache->GetUsage() + records_.bytes()},
        {"cache_limit_bytes", monitors_.cache->GetCapacity() + records_.max_bytes()},
        {"change_bytes", changes_.bytes()},
        {"change_limit_bytes", kWriteBuffers * options_.write_buffer_bytes},
        {"pinned_change_bytes", changes_.PinnedBytes() + changes_.RetainedBytes()}};
    std::map<std::string, double> gauges = {{"pressure", Pressure()}};
    for (const auto& [name, count] : counts) gauges[name] = static_cast<double>(count);
    return gauges;
  }

 private:
  void CloseDatabase() {
    if (!database_) return;
    database_->abandoned = true;
    monitors_.background->Stop();
    monitors_.catalog->Close();
    // Waits for RocksDB's own threads: no file is made any more, though snapshots may keep the
    // database open.
    rocksdb::CancelAllBackgroundWork(database_->db.get(), /*wait=*/true);
    flusher_.Stop();
    reader_.Stop();
    verifier_.reset();
    reclaimer_.reset();
    writer_.reset();
    database_.reset();
  }

  // A failed export says nothing about the store's own files.
  static Status ExportStatus(const std::string& path, const rocksdb::Status& status) {
    if (status.ok()) return OkStatus();
    const std::string message = "cannot export the store to " + path + ": " + status.ToString();
    return status.IsNoSpace() ? ResourceExhausted(message, Reason::kDiskFull) : Internal(message);
  }

  Status BackgroundError() const {
    const BackgroundState& state = *monitors_.background;
    return state.failed() ? database_->Convert(state.error()) : OkStatus();
  }
  Status TooMuchWaits() const { return database_->Behind("too many writes are pending"); }

  // Runs `job` on the flusher and then `done` on the core, unless the store has ended.
  void OnFlusher(UniqueFunction<rocksdb::Status()> job,
                 UniqueFunction<void(const rocksdb::Status&)> done) {
    flusher_.Post(
        [this, token = tasks_.token(), job = std::move(job), done = std::move(done)]() mutable {
          const rocksdb::Status status = job();
          core_.Post([this, token, status, ingested = writer_->tables_ingested(),
                      done = std::move(done)]() mutable {
            if (token.canceled()) return;
            if (ingested != waiters_.ingested()) changes_.ForgetShortcuts();
            waiters_.OnIngested(ingested);
            done(status);
          });
        });
  }

  // The flusher runs its jobs in order, so the table precedes every later checkpoint.
  void AddTable(const TableRef& table) {
    waiters_.OnAdded();
    if (options_.auto_compactions) reclaimer_->OnTableAdded();
    OnFlusher(
        [this, file = TableRef{options_.root + '/' + table.path, table.last_key},
         older_snapshots = changes_.HasOlderViews()] {
          rocksdb::Status status = writer_->AddTable(file, older_snapshots);
          if (status.ok()) monitors_.catalog->Refresh(*database_->db);
          return status;
        },
        [](const rocksdb::Status&) {});
  }

  void CheckpointIfDue() {
    if (changes_.recent_bytes() >= options_.write_buffer_bytes) Checkpoint([](const Status&) {});
  }

  void BeginCheckpoint() {
    writing_ = true;
    // What an earlier one failed to write comes first, in a file of its own.
    const bool left_over = !changes_.view().frozen.empty();
    if (!left_over) Freeze();
    WriteFrozen(/*last=*/!left_over);
  }

  void Freeze() {
    changes_.Freeze();
    garbage_.OnFreeze();
  }

  // The flusher reads the frozen changes; they stay as they are until it has answered.
  void WriteFrozen(bool last) {
    OnFlusher(
        [this] {
          rocksdb::Status status = writer_->Write(changes_.view().frozen);
          if (!status.ok()) return status;
          monitors_.catalog->Refresh(*database_->db);
          garbage_.OnFrozenWritten();
          return status;
        },
        [this, last](const rocksdb::Status& status) { Written(last, status); });
  }

  void Written(bool last, const rocksdb::Status& status) {
    if (status.ok()) {
      changes_.ReleaseFrozen(core_);
      records_.Clear();  // Until now, the frozen changes hid the records that they outdate.
      if (!last) {
        Freeze();
        return WriteFrozen(/*last=*/true);
      }
      CheckpointIfDue();  // an owner that waits for room writes nothing meanwhile
    }
    writing_ = false;
    checkpoints_.Finish(database_->Convert(status));
  }

  Executor& core_;
  const RocksDbOptions options_;
  std::shared_ptr<Database> database_;
  const Monitors monitors_;
  CheckpointQueue checkpoints_;
  PendingChanges changes_;
  PendingGarbage garbage_;
  TableWaiters waiters_;
  mutable RecordCache records_{RecordCacheBytes(options_)};
  mutable std::uint64_t record_hits_ = 0;
  bool writing_ = false;  // a checkpoint goes on
  TaskScope tasks_;
  std::optional<TableWriter> writer_;  // Only the flusher uses it.
  Worker flusher_;
  std::optional<Reclaimer> reclaimer_;
  std::optional<FileVerifier> verifier_;  // Only the reader uses it.
  Worker reader_;
};

class RocksDbFactory final : public StoreFactory {
 public:
  RocksDbFactory(Executor& core, RocksDbOptions options)
      : core_(core),
        options_(std::move(options)),
        env_(NewTableEnv(BaseEnv(options_), options_.max_open_tables)),
        cache_(NewBlockCache(options_.block_cache_bytes - RecordCacheBytes(options_))) {}

  Result<std::unique_ptr<Store>> Open(std::string_view dir, OpenMode mode) override {
    ETALON_RETURN_IF_ERROR(CheckRocksDbLibrary());
    auto database = std::make_shared<Database>();
    database->dir = options_.root + '/' + std::string(dir);
    database->env =
        NewMetadataEnv(*env_, database->dir, [&owner = *database] { return owner.damaged(); });
    rocksdb::Options rocks = ToRocksOptions(options_, cache_, mode);
    rocks.env = database->env.get();
    rocks.disable_auto_compactions |= LowSpaceCompactor::MustStartActive(*env_, database->dir);
    Monitors monitors{std::make_shared<BackgroundState>(), TableCatalog::Install(rocks),
                      ReadGuard::Install(rocks), cache_};
    rocks.listeners.push_back(monitors.background);
    rocks.listeners.push_back(
        NewMetadataCopier(BaseEnv(options_), MayCopyMetadata(options_, *database, monitors)));
    rocks.sst_partitioner_factory = monitors.frontiers;
    if (options_.pause_compaction) {
      rocks.compaction_filter_factory = NewCompactionPacer(PauseUnlessUrgent(options_, monitors));
    }
    RemoveOrphanedCopies(*env_, database->dir);
    rocksdb::DB* db = nullptr;
    rocksdb::Status opened = TableWriter::RemoveLeftovers(*env_, database->dir);
    if (opened.ok()) opened = rocksdb::DB::Open(rocks, database->dir, &db);
    if (!opened.ok()) {
      // This records the damage, so the second attempt reads the copies of the tables' metadata.
      const Status failure = database->Convert(opened);
      if (!OpenDamaged(rocks, database->dir, opened, &db)) return failure;
      database->lacks_tables = true;
      monitors.background->SetDamage(opened);
    }
    database->db.reset(db);
    monitors.catalog->Refresh(*db);
    std::unique_ptr<Store> store =
        std::make_unique<RocksDbStore>(core_, options_, std::move(database), std::move(monitors));
    return store;
  }

 private:
  // Opens the database although it cannot open every table. If a table is missing, the manifest may
  // be outdated, and RocksDB would remove the tables that it does not list.
  static bool OpenDamaged(rocksdb::Options options, const std::string& dir,
                          const rocksdb::Status& failure, rocksdb::DB** db) {
    if (!failure.IsCorruption() || failure.ToString().find("No such file") != std::string::npos) {
      return false;
    }
    options.paranoid_checks = false;
    options.disable_auto_compactions = true;
    return rocksdb::DB::Open(options, dir, db).ok();
  }

  Executor& core_;
  const RocksDbOptions options_;
  const std::shared_ptr<rocksdb::Env> env_;
  const std::shared_ptr<rocksdb::Cache> cache_;
};

}  // namespace

std::unique_ptr<StoreFactory> NewRocksDbFactory(Executor& core, RocksDbOptions options) {
  return std::make_unique<RocksDbFactory>(core, std::move(options));
}

Status VerifyRocksDbFile(const std::string& path) {
  if (!path.ends_with(".sst")) return OkStatus();
  // With the store's filter policy, the filters are verified too.
  rocksdb::SstFileReader reader(ToRocksOptions({}, NewBlockCache(0), OpenMode::kExisting));
  rocksdb::Status status = reader.Open(path);
  if (status.ok()) status = reader.VerifyChecksum();
  if (status.ok()) return OkStatus();
  const std::string message = "the table " + path + " failed verification: " + status.ToString();
  return status.IsIOError() ? Internal(message) : DataLoss(message);
}

}  // namespace etalon::store
