#include "engine/store/rocksdb_database.h"

#include <algorithm>
#include <utility>

#include "engine/store/delta.h"
#include "engine/store/rocksdb_files.h"
#include "engine/store/rocksdb_read_guard.h"

namespace etalon::store {
namespace {

// ReadGuard needs fill_cache in every mode; the cache itself resists bulk reads.
rocksdb::ReadOptions ToReadOptions(const rocksdb::Snapshot* snapshot, ReadMode mode) {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot;
  if (mode == ReadMode::kCached) {
    options.read_tier = rocksdb::kBlockCacheTier;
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
                std::shared_ptr<const rocksdb::Snapshot> snapshot, std::string_view begin,
                std::string_view end, ReadMode mode)
      : database_(std::move(database)),
        snapshot_(std::move(snapshot)),
        begin_(begin),
        end_(end),
        end_slice_(end_),
        mode_(mode) {
    rocksdb::ReadOptions options = ToReadOptions(snapshot_.get(), mode_);
    if (!end_.empty()) options.iterate_upper_bound = &end_slice_;
    Move([&] {
      iterator_.reset(database_->db->NewIterator(options));
      iterator_->Seek(begin_);
    });
  }

  bool Valid() const override { return valid_; }
  std::string_view key() const override { return ToView(iterator_->key()); }
  std::string_view value() const override { return ToView(iterator_->value()); }
  void Next() override {
    Move([this] { iterator_->Next(); });
  }
  void Seek(std::string_view key) override {
    Move([&] { iterator_->Seek(ToSlice(std::max<std::string_view>(key, begin_))); });
  }
  Status status() const override { return status_; }

 private:
  template <class Operation>
  void Move(const Operation& operation) {
    if (!status_.ok()) return;
    const ReadScope scope(mode_);
    if constexpr (ReadGuard::kNeeded) {
      guard_.Run(operation);
    } else {
      operation();
    }
    valid_ = guard_.status().ok() && iterator_->Valid();
    if (valid_) return;
    // RocksDB's own error, if it kept one, describes the damage in more detail.
    const rocksdb::Status reported = iterator_->status();
    status_ = database_->ConvertRead(reported.ok() ? guard_.status() : reported, mode_);
  }

  const std::shared_ptr<const Database> database_;
  const std::shared_ptr<const rocksdb::Snapshot> snapshot_;
  const std::string begin_;
  const std::string end_;
  const rocksdb::Slice end_slice_;
  const ReadMode mode_;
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
  }
  return converted;
}

Status Database::ConvertRead(const rocksdb::Status& status, ReadMode mode) const {
  return mode == ReadMode::kCached && !status.ok() ? WouldBlock() : Convert(status);
}

Status Database::Damage() const {
  const std::lock_guard lock(mutex_);
  return damage_;
}

Result<std::optional<std::string>> Database::Get(const rocksdb::Snapshot* snapshot,
                                                 std::string_view key, ReadMode mode) const {
  const ReadScope scope(mode);
  std::string value;
  const rocksdb::Status status =
      db->Get(ToReadOptions(snapshot, mode), db->DefaultColumnFamily(), ToSlice(key), &value);
  if (status.IsNotFound()) return std::optional<std::string>();
  if (!status.ok()) return ConvertRead(status, mode);
  return std::optional<std::string>(std::move(value));
}

std::unique_ptr<Iterator> NewDatabaseIterator(std::shared_ptr<const Database> database,
                                              std::shared_ptr<const rocksdb::Snapshot> snapshot,
                                              std::string_view begin, std::string_view end,
                                              ReadMode mode) {
  return std::make_unique<RocksIterator>(std::move(database), std::move(snapshot), begin, end,
                                         mode);
}

}  // namespace etalon::store
