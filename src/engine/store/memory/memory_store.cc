#include "engine/store/memory/memory_store.h"

#include <algorithm>
#include <deque>
#include <list>
#include <optional>
#include <utility>

#include "engine/store/checkpoint_queue.h"
#include "engine/store/memory/memory_checkpoint.h"
#include "engine/store/persistent_map.h"
#include "engine/store/table_waiters.h"
#include "engine/store/walk.h"
#include "env/task_scope.h"

namespace etalon::store {
namespace {

constexpr std::size_t kWritePiece = 1u << 20;
// Written bytes are synced this often, so that no sync is long: the replica's log waits behind it.
constexpr std::uint64_t kSyncEvery = 8u << 20;

class MemoryIterator final : public Iterator {
 public:
  MemoryIterator(std::shared_ptr<const PersistentMap> map, Walk walk)
      : map_(std::move(map)), cursor_(*map_), walk_(std::move(walk)) {
    walk_.Seek(cursor_, walk_.start());
  }

  bool Valid() const override { return cursor_.Valid() && !walk_.EndsBefore(cursor_.key()); }
  std::string_view key() const override { return cursor_.key(); }
  std::string_view value() const override { return cursor_.value(); }
  void Next() override { walk_.Step(cursor_); }
  void Seek(std::string_view key) override { walk_.Seek(cursor_, walk_.Clamp(key)); }
  Status status() const override { return OkStatus(); }

 private:
  const std::shared_ptr<const PersistentMap> map_;
  PersistentMap::Cursor cursor_;
  const Walk walk_;
};

std::optional<std::string> Lookup(const PersistentMap& map, std::string_view key) {
  const PersistentMap::Record* record = map.Find(key);
  return record == nullptr ? std::nullopt : std::optional<std::string>(record->value());
}

class MemorySnapshot final : public Snapshot {
 public:
  explicit MemorySnapshot(const PersistentMap& map) : map_(std::make_shared<PersistentMap>(map)) {}

  Result<std::optional<std::string>> Get(std::string_view key) const override {
    return Lookup(*map_, key);
  }
  std::unique_ptr<Iterator> NewIterator(std::string_view begin,
                                        std::string_view end) const override {
    return std::make_unique<MemoryIterator>(map_, Walk{std::string(begin), std::string(end)});
  }
  std::unique_ptr<Iterator> IterateReverse(std::string_view begin, std::string_view end,
                                           ReadMode mode) const override {
    return std::make_unique<MemoryIterator>(
        map_, Walk{std::string(begin), std::string(end), mode, /*reverse=*/true});
  }

 private:
  const std::shared_ptr<const PersistentMap> map_;
};

// Replaces the checkpoint file of one directory. Its end drops the callback of a Write in progress.
class CheckpointWriter {
 public:
  CheckpointWriter(Disk& disk, std::string dir) : disk_(disk), dir_(std::move(dir)) {}

  static std::string FilePath(std::string_view dir) { return std::string(dir) + "/CHECKPOINT"; }

  // One at a time. `prepare` runs before anything is written.
  void Write(PersistentMap map, Store::Done done, DiskJob prepare = {}) {
    encoder_.emplace(std::move(map));
    offset_ = 0;
    done_ = std::move(done);
    prepare.push_back(DiskOp::Remove(TemporaryPath()));
    Submit(std::move(prepare));
  }

 private:
  std::string TemporaryPath() const { return FilePath(dir_) + ".new"; }

  // One piece at a time: other users of the disk get their turn between them, and the pieces of a
  // large store do not gather in memory.
  void NextPiece() {
    const std::string bytes = encoder_->Next(kWritePiece);
    DiskJob job;
    if (bytes.empty()) {
      job.push_back(DiskOp::Sync(TemporaryPath()));
      job.push_back(DiskOp::Rename(TemporaryPath(), FilePath(dir_)));
      job.push_back(DiskOp::SyncDir(dir_));
      encoder_.reset();
      Submit(std::move(job));
      return;
    }
    const std::uint64_t synced = offset_ / kSyncEvery;
    for (std::size_t at = 0; at < bytes.size(); at += kWritePiece) {
      std::string piece = bytes.substr(at, kWritePiece);
      const std::uint64_t size = piece.size();
      job.push_back(DiskOp::Write(TemporaryPath(), offset_, std::move(piece)));
      offset_ += size;
    }
    if (offset_ / kSyncEvery != synced) job.push_back(DiskOp::Sync(TemporaryPath()));
    Submit(std::move(job));
  }

  void Submit(DiskJob job) {
    disk_.Submit(std::move(job),
                 tasks_.Bind([this](Status status) { JobDone(std::move(status)); }));
  }

  void JobDone(Status status) {
    if (status.ok() && encoder_) return NextPiece();
    if (!status.ok()) {
      encoder_.reset();
      // Gives the space back; if that fails too, the next checkpoint begins with it.
      disk_.Submit({DiskOp::Remove(TemporaryPath())}, [](const Status&) {});
      status = status.Annotate("checkpoint of the store in " + dir_);
    }
    std::exchange(done_, nullptr)(std::move(status));  // It may destroy this writer.
  }

  Disk& disk_;
  const std::string dir_;
  std::optional<CheckpointEncoder> encoder_;  // of the running checkpoint, until its last job
  std::uint64_t offset_ = 0;
  Store::Done done_;
  TaskScope tasks_;
};

class MemoryStore final : public Store {
 public:
  MemoryStore(Disk& disk, std::string dir, PersistentMap map)
      : disk_(disk),
        file_(CheckpointWriter::FilePath(dir)),
        map_(std::move(map)),
        writer_(disk, std::move(dir)),
        checkpoints_([this] { BeginCheckpoint(); }) {}

  Status Write(Batch&& batch) override {
    if (!unreadable_.ok()) return unreadable_;
    for (const TableRef& table : batch.tables()) {
      waiters_.OnAdded();
      tables_.push_back({table.path, {}});
      if (tables_.size() == 1) ReadTable();
    }
    for (const Batch::Op& op : batch.ops()) {
      Apply(op);
      if (!tables_.empty()) tables_.back().later.push_back(op);
    }
    batch.clear();
    return OkStatus();
  }

  Result<std::optional<std::string>> Get(std::string_view key) const override {
    return Lookup(map_, key);
  }

  std::unique_ptr<Snapshot> NewSnapshot() const override {
    return std::make_unique<MemorySnapshot>(map_);
  }

  void Checkpoint(Done done) override { checkpoints_.Add(std::move(done)); }

  void AwaitTables(UniqueFunction<void()> done) override { waiters_.Await(std::move(done)); }

  // A Disk has no hard links, so the file is written a second time.
  void Export(std::string_view dir, Done done) override {
    // An earlier callback of the same checkpoint may end the store.
    Checkpoint(tasks_.Bind(
        [this, path = std::string(dir), done = std::move(done)](const Status& status) mutable {
          if (!status.ok()) return done(status);
          const auto writer = exports_.emplace(exports_.end(), disk_, path);
          auto finish = [this, writer, done = std::move(done)](const Status& written) mutable {
            exports_.erase(writer);
            done(written);
          };
          WhenComplete([this, writer, path, finish = std::move(finish)]() mutable {
            writer->Write(map_, std::move(finish), {DiskOp::MakeDir(path)});
          });
        }));
  }

  std::uint64_t ApproximateBytes(std::string_view begin, std::string_view end) const override {
    return map_.Bytes(begin, end);
  }

  Status Health() const override { return unreadable_.ok() ? health_ : unreadable_; }

  Status Damage() const override { return unreadable_; }

  // Every checkpoint writes the whole file, so it is also read as one part. All records are in
  // memory, so a file that cannot be read is written again, and is no damage.
  void Verify(std::string /*cursor*/, std::uint64_t /*max_bytes*/,
              UniqueFunction<void(Result<Verified>)> done) override {
    auto size = std::make_shared<Result<std::uint64_t>>(std::uint64_t{0});
    disk_.readers().Run(
        ReadPriority::kLow,
        [&disk = disk_, path = file_, size] { *size = VerifyCheckpoint(disk, path); },
        tasks_.Bind([this, size, done = std::move(done)]() mutable {
          if (size->ok() || !unreadable_.ok()) {
            return done(Verified{"", size->ok() ? size->value() : 0, unreadable_});
          }
          Checkpoint([done = std::move(done)](const Status& written) mutable {
            written.ok() ? done(Verified()) : done(written);
          });
        }));
  }

 private:
  struct QueuedTable {
    std::string path;
    std::vector<Batch::Op> later;  // The changes from here up to the next table.
  };

  void Apply(const Batch::Op& op) {
    switch (op.kind) {
      case Batch::Kind::kPut:
        map_.Put(op.key, op.value);
        break;
      case Batch::Kind::kDelete:
        map_.Erase(op.key);
        break;
      case Batch::Kind::kDeleteRange:
        map_.EraseRange(op.key, op.value);
        break;
    }
  }

  void ReadTable() {
    auto read = std::make_shared<Result<PersistentMap>>(PersistentMap());
    disk_.readers().Run(
        ReadPriority::kBackground,
        [&disk = disk_, path = tables_.front().path, read] { *read = ReadCheckpoint(disk, path); },
        tasks_.Bind([this, read] {
          if (read->ok()) return Ingest(read->value());
          const Status& why = read->status();
          const bool corrupt = why.code() == Code::kNotFound || why.code() == Code::kDataLoss;
          unreadable_ = DataLoss("cannot ingest a table: " + why.message(),
                                 corrupt ? Reason::kCorrupt : Reason::kNone);
          if (std::exchange(checkpoint_waits_, false)) FailCheckpoint();
        }));
  }

  void Ingest(const PersistentMap& records) {
    PersistentMap::Cursor record(records);
    for (record.Seek(""); record.Valid(); record.Next()) map_.Put(record.key(), record.value());
    for (const QueuedTable& table : tables_) {
      for (const Batch::Op& op : table.later) Apply(op);
    }
    tables_.pop_front();
    if (!tables_.empty()) ReadTable();
    waiters_.OnIngested(waiters_.ingested() + 1);
  }

  // A copy of the map must not have a batch without its table.
  void WhenComplete(UniqueFunction<void()> then) {
    if (tables_.empty()) return then();
    waiters_.Await([this, then = std::move(then)]() mutable { WhenComplete(std::move(then)); });
  }

  // It passes a copy, because a callback may destroy the store.
  void FailCheckpoint() { checkpoints_.Finish(Status(unreadable_)); }

  void BeginCheckpoint() {
    if (!unreadable_.ok()) {
      // The empty job defers the failure, which must not be reported from within.
      return disk_.readers().Run(
          ReadPriority::kBackground, [] {}, tasks_.Bind([this] { FailCheckpoint(); }));
    }
    checkpoint_waits_ = true;
    WhenComplete([this] {
      checkpoint_waits_ = false;
      writer_.Write(map_, [this](const Status& status) {
        health_ = status;
        checkpoints_.Finish(status);
      });
    });
  }

  Disk& disk_;
  const std::string file_;
  PersistentMap map_;
  Status health_;
  std::deque<QueuedTable> tables_;
  TableWaiters waiters_;
  Status unreadable_;              // Why the first of them cannot be ingested.
  bool checkpoint_waits_ = false;  // A checkpoint is waiting for tables.
  CheckpointWriter writer_;
  std::list<CheckpointWriter> exports_;
  CheckpointQueue checkpoints_;
  TaskScope tasks_;
};

}  // namespace

Result<std::unique_ptr<Store>> MemoryStoreFactory::Open(std::string_view dir, OpenMode mode) {
  PersistentMap map;
  if (mode == OpenMode::kExisting) {
    auto read = ReadCheckpoint(disk_, CheckpointWriter::FilePath(dir));
    if (!read.ok() && read.status().code() == Code::kNotFound) {
      return DataLoss("the store in " + std::string(dir) +
                      " has lost its checkpoint. The replica must be rebuilt from its peers");
    }
    ETALON_ASSIGN_OR_RETURN(map, std::move(read));
  }
  std::unique_ptr<Store> store =
      std::make_unique<MemoryStore>(disk_, std::string(dir), std::move(map));
  return store;
}

}  // namespace etalon::store
