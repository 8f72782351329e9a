#include "engine/store/rocksdb/rocksdb_database.h"

#include <rocksdb/perf_context.h>

#include <cstdint>
#include <utility>

#include "engine/store/delta/delta.h"
#include "engine/store/rocksdb/rocksdb_files.h"
#include "engine/store/rocksdb/rocksdb_read_guard.h"

namespace etalon::store {
namespace {

// ReadGuard needs fill_cache in every mode; the cache itself resists bulk reads.
rocksdb::ReadOptions ToReadOptions(const Database& database, const rocksdb::Snapshot* snapshot,
                                   ReadMode mode) {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot;
  if (mode == ReadMode::kCached) {
    // In this tier, a table that is not open gives wrong results. See rocksdb_files.h.
    if (!database.lacks_tables) options.read_tier = rocksdb::kBlockCacheTier;
    options.max_skippable_internal_keys = kMaxCachedSkips;
  }
  return options;
}

// RocksDB 10 does not open without writing its options file, and keeps only the text of the cause.
bool LacksSpaceForOptions(const rocksdb::Status& status) {
  if (!status.IsIOError()) return false;
  const std::string text = status.ToString();
  return text.find("Unable to persist options") != std::string::npos &&
         text.find("No space left on device") != std::string::npos;
}

// The first failed read ends the iterator permanently; a Seek does not clear it.
class RocksIterator final : public Iterator {
 public:
  RocksIterator(std::shared_ptr<const Database> database,
                std::shared_ptr<const rocksdb::Snapshot> snapshot, std::shared_ptr<const Walk> walk)
      : database_(std::move(database)),
        snapshot_(std::move(snapshot)),
        walk_(std::move(walk)),
        begin_(walk_->begin),
        end_(walk_->end) {}

  bool Valid() const override { return valid_; }
  std::string_view key() const override { return ToView(iterator_->key()); }
  std::string_view value() const override { return ToView(iterator_->value()); }
  void Next() override {
    Move([this] { walk_->reverse ? iterator_->Prev() : iterator_->Next(); });
  }
  void Seek(std::string_view key) override {
    const std::string position(walk_->Clamp(key));  // `key` may be our own.
    valid_ = false;
    if (walk_->EndsAt(position)) return;
    if (iterator_ == nullptr && database_->lacks_tables && status_.ok()) status_ = OpenLevel0();
    Move([&] {
      if (iterator_ == nullptr) Open();
      walk_->reverse ? iterator_->SeekForPrev(position) : iterator_->Seek(position);
    });
    if (walk_->reverse && valid_ && iterator_->key() == position) Next();
  }
  Status status() const override { return status_; }
  std::uint64_t skipped() const override { return skipped_; }

 private:
  // RocksDB 7.8 gives a table of level 0 that it cannot open the range deletions of the previous
  // one, and then frees them twice. An iterator that ignores range deletions is safe.
  Status OpenLevel0() const {
    const ReadScope scope(walk_->mode);
    rocksdb::ReadOptions options;
    options.ignore_range_deletions = true;
    const std::unique_ptr<rocksdb::Iterator> probe(database_->db->NewIterator(options));
    probe->Seek("\xff");  // No data block is read after the last key.
    return database_->ConvertRead(probe->status(), walk_->mode);
  }

  void Open() {
    rocksdb::ReadOptions options = ToReadOptions(*database_, snapshot_.get(), walk_->mode);
    if (walk_->reverse) options.iterate_lower_bound = &begin_;
    if (!end_.empty()) options.iterate_upper_bound = &end_;
    iterator_.reset(database_->db->NewIterator(options));
  }

  template <class Operation>
  void Move(const Operation& operation) {
    if (!status_.ok()) return;
    const ReadScope scope(walk_->mode, /*exact=*/database_->damaged());
    // RocksDB counts these for each thread by default.
    const std::uint64_t& tombstones = rocksdb::get_perf_context()->internal_delete_skipped_count;
    const std::uint64_t before = tombstones;
    if constexpr (ReadGuard::kNeeded) {
      guard_.Run(operation);
    } else {
      operation();
    }
    skipped_ += tombstones - before;
    valid_ = guard_.status().ok() && iterator_->Valid();
    if (valid_) return;
    // RocksDB's own error, if it kept one, describes the damage in more detail.
    const rocksdb::Status reported = iterator_->status();
    status_ = database_->ConvertRead(reported.ok() ? guard_.status() : reported, walk_->mode);
  }

  const std::shared_ptr<const Database> database_;
  const std::shared_ptr<const rocksdb::Snapshot> snapshot_;
  const std::shared_ptr<const Walk> walk_;
  const rocksdb::Slice begin_;
  const rocksdb::Slice end_;
  std::uint64_t skipped_ = 0;
  std::unique_ptr<rocksdb::Iterator> iterator_;
  ReadGuard guard_;
  bool valid_ = false;
  Status status_;
};

}  // namespace

Status Database::Behind(const std::string& what) const {
  return ResourceExhausted(
      "the disk of the store in " + dir + " is overloaded (" + what + "): try again later",
      Reason::kOverloaded);
}

Status Database::Translate(const rocksdb::Status& status) const {
  if (status.ok()) return OkStatus();
  if (status.IsNoSpace() || LacksSpaceForOptions(status)) {
    return ResourceExhausted("the disk of the store in " + dir + " is full: free space on it",
                             Reason::kDiskFull);
  }
  if (status.IsIncomplete() || status.IsBusy() || status.IsTimedOut()) {
    return Behind(status.ToString());
  }
  if (status.IsPathNotFound() && abandoned) {
    return Aborted(Reason::kNone, "the store in " + dir + " was replaced during a read");
  }
  if (status.IsCorruption() || status.IsNotFound() || status.IsPathNotFound() ||
      status.IsInvalidArgument()) {
    return DataLoss("the store in " + dir + " is corrupt (" + status.ToString() +
                    "). The replica must be rebuilt from its peers");
  }
  return Internal("the store in " + dir + " cannot access its files (" + status.ToString() +
                  "). Check the disk and restart this replica");
}

Status Database::Convert(const rocksdb::Status& status) const {
  Status converted = Translate(status);
  if (converted.code() == Code::kDataLoss) {
    const std::lock_guard lock(mutex_);
    if (damage_.ok()) damage_ = converted;
    damaged_ = true;
  }
  return converted;
}

Status Database::ConvertRead(const rocksdb::Status& status, ReadMode mode) const {
  return mode == ReadMode::kCached && !status.ok() ? WouldBlock() : Convert(status);
}

Status Database::Damage() const {
  if (!damaged_) return OkStatus();
  const std::lock_guard lock(mutex_);
  return damage_;
}

void Database::ForgetDamage() {
  const std::lock_guard lock(mutex_);
  damage_ = OkStatus();
  damaged_ = false;
}

Result<std::optional<std::string>> Database::Get(const rocksdb::Snapshot* snapshot,
                                                 std::string_view key, ReadMode mode) const {
  const ReadScope scope(mode);
  std::string value;
  const rocksdb::Status status = db->Get(ToReadOptions(*this, snapshot, mode),
                                         db->DefaultColumnFamily(), ToSlice(key), &value);
  if (status.IsNotFound()) return std::optional<std::string>();
  if (!status.ok()) return ConvertRead(status, mode);
  return std::optional<std::string>(std::move(value));
}

std::unique_ptr<Iterator> NewDatabaseIterator(std::shared_ptr<const Database> database,
                                              std::shared_ptr<const rocksdb::Snapshot> snapshot,
                                              std::shared_ptr<const Walk> walk) {
  return std::make_unique<RocksIterator>(std::move(database), std::move(snapshot), std::move(walk));
}

}  // namespace etalon::store
