// Adds the changes of a checkpoint to a database as a table, and exports the database's files.
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <rocksdb/sst_file_writer.h>

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "engine/store/delta/delta.h"
#include "engine/store/delta/record_ranges.h"
#include "engine/store/rocksdb/rocksdb_database.h"
#include "engine/store/rocksdb/rocksdb_frontiers.h"

namespace etalon::store {

// The latest failure of a compaction or checkpoint, and whether level 0 is full. Thread-safe.
class BackgroundState final : public rocksdb::EventListener {
 public:
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override;
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason reason, rocksdb::Status error,
                            bool* auto_recovery) override;
  void OnStallConditionsChanged(const rocksdb::WriteStallInfo& info) override;

  void SetError(const rocksdb::Status& error);
  rocksdb::Status error() const;
  // Whether there is an error. It takes no lock.
  bool failed() const { return failed_; }
  std::uint64_t compactions_without_space() const { return compactions_without_space_; }
  // The latest read that has failed a compaction, until it is set to OK. It is not an error().
  void SetDamage(const rocksdb::Status& damage);
  rocksdb::Status damage() const;
  // How many such reads have failed since then. It takes no lock.
  std::uint64_t compactions_with_damage() const { return compactions_with_damage_; }
  // Makes AwaitLevel0 wait, whatever RocksDB reports.
  void SetLevel0Full(bool full);
  // Whether a LowSpaceCompactor is active. These take no lock.
  void SetLowSpace(bool low) { low_space_ = low; }
  bool low_space() const { return low_space_; }
  // Ends AwaitLevel0 and any checkpoint, now and in the future.
  void Stop();
  bool stopped() const { return stopped_; }

  // Waits until level 0 can take another file, or until a failure.
  rocksdb::Status AwaitLevel0(rocksdb::DB& db);

  // RocksDB keeps all obsolete files after a failed update of the manifest. This has it delete them
  // again if a new update succeeds. Returns false without trying during an export, which needs its
  // files.
  bool ResumeDeletions(rocksdb::DB& db);
  // The export lasts as long as the result.
  std::unique_lock<std::mutex> BeginExport() { return std::unique_lock(export_mutex_); }

 private:
  std::mutex export_mutex_;
  std::atomic<bool> keeps_files_ = false;

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  rocksdb::Status error_;
  rocksdb::Status damage_;
  std::uint64_t stall_changes_ = 0;
  bool level0_full_ = false;
  std::atomic<std::uint64_t> compactions_without_space_ = 0;
  std::atomic<std::uint64_t> compactions_with_damage_ = 0;
  std::atomic<bool> failed_ = false;
  std::atomic<bool> low_space_ = false;
  std::atomic<bool> stopped_ = false;
};

// Waits for the disk. One thread at a time may use it.
class TableWriter {
 public:
  // `state` and `frontiers` outlive the writer.
  TableWriter(std::shared_ptr<const Database> database, BackgroundState& state,
              Frontiers& frontiers)
      : database_(std::move(database)), db_(*database_->db), state_(state), frontiers_(frontiers) {}

  // Removes the files that an interrupted Write may have left in the database's directory.
  static rocksdb::Status RemoveLeftovers(rocksdb::Env& env, const std::string& dir);

  // Makes all of `delta` a durable part of the database, or nothing.
  rocksdb::Status Write(const Delta& delta);
  // Ingests a file, given by its full path. If that fails, no Write succeeds before it has
  // ingested the file, which would otherwise hide newer changes. `older_snapshots` says whether a
  // snapshot may be open that must not see the records.
  rocksdb::Status AddTable(TableRef table, bool older_snapshots);
  std::uint64_t tables_ingested() const { return tables_ingested_; }
  // Creates the directory `path` with hard links to the tables and copies of the other files.
  rocksdb::Status Export(const std::string& path);

 private:
  enum class Origin : std::uint8_t { kWritten, kLinked, kToCopy };

  rocksdb::Status IngestQueued();
  rocksdb::Status IngestTable(const TableRef& table, bool older_snapshots);
  rocksdb::Status WriteAndIngest(const Delta& delta);
  std::unique_ptr<Iterator> ReadRange(const RangeSet::Range& range) const;
  // `range_keys` adds to `deletions` as it advances.
  rocksdb::Status WriteFile(const PersistentMap& records, RecordRangeKeys& range_keys,
                            const std::vector<KeyRange>& deletions, const std::string& path,
                            rocksdb::ExternalSstFileInfo* file) const;
  rocksdb::Status Ingest(const std::string& path, bool numbered, Origin origin);

  const std::shared_ptr<const Database> database_;
  rocksdb::DB& db_;
  BackgroundState& state_;
  Frontiers& frontiers_;
  std::deque<std::pair<TableRef, bool>> queued_;  // The arguments of AddTable.
  std::uint64_t tables_ingested_ = 0;
};

}  // namespace etalon::store
