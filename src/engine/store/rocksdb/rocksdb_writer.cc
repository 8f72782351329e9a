#include "engine/store/rocksdb/rocksdb_writer.h"

#include <rocksdb/snapshot.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <cstddef>
#include <limits>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "engine/store/rocksdb/rocksdb_files.h"
#include "engine/store/rocksdb/rocksdb_full_disk.h"

namespace etalon::store {
namespace {

// The files that a checkpoint writes. RocksDB takes each over by giving it a second name and
// removing this one; both may be there after a crash or a failure, so a new file never takes the
// place of an old one: the old name goes first.
constexpr std::string_view kNewTableName = "CHECKPOINT.new";

std::string NewTablePath(const std::string& dir) { return dir + '/' + std::string(kNewTableName); }

// Yields the keys of `keys` and the first key of each range, in ascending order. RocksDB cuts a
// table only before a single key, and a small compaction must be able to separate the ranges.
class Tombstones {
 public:
  // `keys` adds to `ranges` as it advances.
  Tombstones(RecordRangeKeys& keys, const std::vector<KeyRange>& ranges)
      : keys_(keys), ranges_(ranges) {
    NoteRanges();
  }

  bool Valid() const { return keys_.Valid() || !begins_.empty(); }
  std::string_view key() const {
    if (begins_.empty()) return keys_.key();
    const std::string_view begin = *begins_.begin();
    return keys_.Valid() ? std::min(keys_.key(), begin) : begin;
  }
  void Next() {
    last_ = key();
    if (keys_.Valid() && keys_.key() == last_) keys_.Next();
    NoteRanges();
    begins_.erase(begins_.begin(), begins_.upper_bound(last_));
  }

 private:
  void NoteRanges() {
    for (; noted_ < ranges_.size(); ++noted_) begins_.insert(ranges_[noted_].begin);
  }

  RecordRangeKeys& keys_;
  const std::vector<KeyRange>& ranges_;
  std::size_t noted_ = 0;
  std::set<std::string> begins_;
  std::string last_;
};

}  // namespace

// A full disk must not stop RocksDB: 7.8 takes no file any more after that, not even after its
// Resume. It need not: compactions are tried again, and a manifest that was cut is followed by a
// new one. Nor must damage stop it: the failed compaction has changed nothing.
void BackgroundState::OnBackgroundError(rocksdb::BackgroundErrorReason reason,
                                        rocksdb::Status* error) {
  if (reason == rocksdb::BackgroundErrorReason::kCompaction) {
    if (error->IsCorruption() || error->IsPathNotFound()) {
      return SetDamage(std::exchange(*error, rocksdb::Status::OK()));
    }
    if (error->IsNoSpace()) ++compactions_without_space_;
  }
  if (reason == rocksdb::BackgroundErrorReason::kManifestWrite ||
      reason == rocksdb::BackgroundErrorReason::kManifestWriteNoWAL) {
    keeps_files_ = true;
  }
  SetError(*error);
  if (error->IsNoSpace()) *error = rocksdb::Status::OK();
}

void BackgroundState::OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason /*reason*/,
                                           rocksdb::Status /*error*/, bool* auto_recovery) {
  *auto_recovery = false;
}

void BackgroundState::OnStallConditionsChanged(const rocksdb::WriteStallInfo& /*info*/) {
  const std::lock_guard lock(mutex_);
  ++stall_changes_;
  changed_.notify_all();
}

void BackgroundState::SetLevel0Full(bool full) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(level0_full_, full) != full) ++stall_changes_;
  changed_.notify_all();
}

void BackgroundState::SetError(const rocksdb::Status& error) {
  const std::lock_guard lock(mutex_);
  error_ = error;
  failed_ = !error.ok();
  changed_.notify_all();
}

rocksdb::Status BackgroundState::error() const {
  const std::lock_guard lock(mutex_);
  return error_;
}

void BackgroundState::SetDamage(const rocksdb::Status& damage) {
  const std::lock_guard lock(mutex_);
  damage_ = damage;
  compactions_with_damage_ = damage.ok() ? 0 : compactions_with_damage_ + 1;
}

rocksdb::Status BackgroundState::damage() const {
  const std::lock_guard lock(mutex_);
  return damage_;
}

void BackgroundState::Stop() {
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  changed_.notify_all();
}

rocksdb::Status BackgroundState::AwaitLevel0(rocksdb::DB& db) {
  std::unique_lock lock(mutex_);
  while (!stopped_ && error_.ok()) {
    const std::uint64_t seen = stall_changes_;
    lock.unlock();  // RocksDB may report a change while it holds the lock that this call takes.
    std::uint64_t full = 0;
    db.GetIntProperty(rocksdb::DB::Properties::kIsWriteStopped, &full);
    lock.lock();
    if (full == 0 && !level0_full_) break;
    changed_.wait(lock,
                  [this, seen] { return stopped_ || !error_.ok() || stall_changes_ != seen; });
  }
  return stopped_ ? rocksdb::Status::ShutdownInProgress() : error_;
}

bool BackgroundState::ResumeDeletions(rocksdb::DB& db) {
  const std::unique_lock no_export(export_mutex_, std::try_to_lock);
  if (!no_export) return false;
  if (!keeps_files_.exchange(false)) return true;
  if (!WriteEmptyManifestUpdate(db).ok()) {
    keeps_files_ = true;
    return true;
  }
#if ROCKSDB_MAJOR >= 9
  db.EnableFileDeletions().PermitUncheckedError();
#else
  db.EnableFileDeletions(/*force=*/true).PermitUncheckedError();
#endif
  return true;
}

rocksdb::Status TableWriter::RemoveLeftovers(rocksdb::Env& env, const std::string& dir) {
  std::vector<std::string> names;
  rocksdb::Status status = env.GetChildren(dir, &names);
  if (status.IsNotFound() || status.IsPathNotFound()) return rocksdb::Status::OK();
  const std::string prefix = dir + '/';
  for (const std::string& name : names) {
    if (status.ok() && name.starts_with(kNewTableName)) status = env.DeleteFile(prefix + name);
  }
  return status;
}

rocksdb::Status TableWriter::Write(const Delta& delta) {
  if (state_.failed()) state_.SetError(rocksdb::Status::OK());
  rocksdb::Status status = IngestQueued();
  if (status.ok()) status = state_.AwaitLevel0(db_);
  if (status.ok() && !delta.empty()) status = WriteAndIngest(delta);
  if (!status.ok()) state_.SetError(status);
  return status;
}

rocksdb::Status TableWriter::AddTable(TableRef table, bool older_snapshots) {
  queued_.emplace_back(std::move(table), older_snapshots);
  rocksdb::Status status = IngestQueued();
  if (!status.ok()) state_.SetError(status);
  return status;
}

rocksdb::Status TableWriter::IngestQueued() {
  for (; !queued_.empty(); queued_.pop_front(), ++tables_ingested_) {
    rocksdb::Status status = state_.AwaitLevel0(db_);
    if (status.ok()) status = IngestTable(queued_.front().first, queued_.front().second);
    if (!status.ok()) return status;
  }
  return rocksdb::Status::OK();
}

rocksdb::Status TableWriter::IngestTable(const TableRef& table, bool older_snapshots) {
  // RocksDB removes the name that it is given, so it gets a hard link. Without one it makes a copy.
  const std::string link = NewTablePath(db_.GetName());
  db_.GetEnv()->DeleteFile(link).PermitUncheckedError();
  const bool linked = db_.GetEnv()->LinkFile(table.path, link).ok();
  frontiers_.Add(table.last_key + '\0');
  const std::string& path = linked ? link : table.path;
  // Compactions overlook a snapshot at sequence number 0, so the first table needs a number too.
  std::optional<rocksdb::ManagedSnapshot> forces_number;
  if (db_.GetLatestSequenceNumber() == 0) forces_number.emplace(&db_);
  return Ingest(path, older_snapshots || forces_number, linked ? Origin::kLinked : Origin::kToCopy);
}

rocksdb::Status TableWriter::Export(const std::string& path) {
  rocksdb::Checkpoint* created = nullptr;
  rocksdb::Status status = rocksdb::Checkpoint::Create(&db_, &created);
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(created);
  if (!status.ok()) return status;
  const auto exporting = state_.BeginExport();
  // The memtable is empty, and a flush would wait while level 0 is full.
  return checkpoint->CreateCheckpoint(
      path, /*log_size_for_flush=*/std::numeric_limits<std::uint64_t>::max());
}

rocksdb::Status TableWriter::WriteAndIngest(const Delta& delta) {
  rocksdb::Status status = RemoveLeftovers(*db_.GetEnv(), db_.GetName());
  // A transfer begins by deleting its ranges. RocksDB would count those deletions as keys, and keep
  // every table of the transfer above them.
  std::vector<KeyRange> deletions = DeletionsWithEffect(
      delta, *NewDatabaseIterator(database_, nullptr, std::make_shared<Walk>()));
  RecordRangeKeys deleted_keys(
      delta.dropped_ranges(), [this](const RangeSet::Range& range) { return ReadRange(range); },
      deletions);
  if (state_.stopped()) return rocksdb::Status::ShutdownInProgress();
  if (!status.ok() || (delta.records().empty() && !deleted_keys.Valid() && deletions.empty())) {
    return status;
  }
  const std::string path = NewTablePath(db_.GetName());
  rocksdb::ExternalSstFileInfo file;
  status = WriteFile(delta.records(), deleted_keys, deletions, path, &file);
  if (!status.ok()) return status;
  // RocksDB 7.8 can fail an assertion when it compacts a range deletion with sequence number 0.
  // A file that overlaps a record gets another number anyway, and must do without the snapshot.
  // The compaction that it starts would keep the numbers for that, and be repeated to clear them.
  std::optional<rocksdb::ManagedSnapshot> forces_number;
  const std::string end = file.largest_key + '\0';
  if (const auto overlapped = ReadRange({file.smallest_key, end});
      !overlapped || !overlapped->Valid()) {
    forces_number.emplace(&db_);
  }
  return Ingest(path, /*numbered=*/true, Origin::kWritten);
}

std::unique_ptr<Iterator> TableWriter::ReadRange(const RangeSet::Range& range) const {
  if (state_.stopped()) return nullptr;
  auto records = NewDatabaseIterator(
      database_, nullptr,
      std::make_shared<Walk>(Walk{std::string(range.begin), std::string(range.end)}));
  records->Seek(range.begin);
  return records;
}

rocksdb::Status TableWriter::WriteFile(const PersistentMap& records, RecordRangeKeys& range_keys,
                                       const std::vector<KeyRange>& deletions,
                                       const std::string& path,
                                       rocksdb::ExternalSstFileInfo* file) const {
  const rocksdb::EnvOptions files(db_.GetDBOptions());
  rocksdb::SstFileWriter table(files, db_.GetOptions(), db_.DefaultColumnFamily(),
                               /*invalidate_page_cache=*/false);
  rocksdb::Status status = table.Open(path);
  Tombstones deleted_keys(range_keys, deletions);
  PersistentMap::Cursor record(records);
  record.Seek("");
  while (status.ok() && !state_.stopped() && (record.Valid() || deleted_keys.Valid())) {
    if (deleted_keys.Valid() && (!record.Valid() || deleted_keys.key() <= record.key())) {
      // A record of the delta is newer than the deletion of its range.
      const bool replaced = record.Valid() && deleted_keys.key() == record.key();
      if (!replaced) status = table.Delete(ToSlice(deleted_keys.key()));
      deleted_keys.Next();
      continue;
    }
    const rocksdb::Slice key = ToSlice(record.key());
    status = record.tombstone() ? table.Delete(key) : table.Put(key, ToSlice(record.value()));
    record.Next();
  }
  if (state_.stopped()) return rocksdb::Status::ShutdownInProgress();
  // A range that is deleted here hides nothing of the same file.
  for (const KeyRange& range : deletions) {
    if (status.ok()) status = table.DeleteRange(range.begin, range.end);
  }
  return status.ok() ? table.Finish(file) : status;
}

rocksdb::Status TableWriter::Ingest(const std::string& path, bool numbered, Origin origin) {
  rocksdb::IngestExternalFileOptions options;
  options.move_files = origin != Origin::kToCopy;
  // A file may have been damaged since it arrived, and the source is about to delete its records.
  options.verify_checksums_before_ingest = origin != Origin::kWritten;
  options.allow_blocking_flush = false;  // there is nothing to flush
  options.write_global_seqno = false;
  // While there is a snapshot, this gives every file a sequence number of its own. Otherwise one
  // that overlaps nothing gets 0 and is visible to all snapshots. That saves the compaction with
  // which RocksDB clears the numbers of a table in the deepest level.
  options.snapshot_consistency = numbered;
  rocksdb::Status taken = db_.IngestExternalFile({path}, options);
  if (taken.IsCorruption()) {
    // To choose a level, RocksDB reads a block of the tables that the file overlaps. Files that
    // overlap each other go to level 0 without that, and a second link takes no space.
    static_cast<void>(database_->Convert(taken));
    options.snapshot_consistency = true;
    taken = db_.IngestExternalFile({path, path}, options);
  }
  return taken;
}

}  // namespace etalon::store
