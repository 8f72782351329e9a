// A RocksDB database as the store reads it, and what its failures mean (store.h).
#pragma once

#include <rocksdb/db.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "engine/store/store.h"
#include "engine/store/walk.h"

namespace etalon::store {

inline rocksdb::Slice ToSlice(std::string_view text) { return {text.data(), text.size()}; }
inline std::string_view ToView(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

// Snapshots and iterators share an open database, so that they may outlive the store.
struct Database {
  std::string dir;
  std::shared_ptr<rocksdb::Env> env;
  std::unique_ptr<rocksdb::DB> db;
  // The store has ended, so its owner may have removed the files.
  std::atomic<bool> abandoned = false;
  std::atomic<std::uint64_t> reserve_bytes = 0;  // As in Store::SetReserve.
  // It was opened although the metadata of some table was unreadable. RocksDB tries to open that
  // table again for each read of its key range.
  bool lacks_tables = false;

  // Damage from any read stays recorded until ForgetDamage, because a retry may find a copy of the
  // block in memory.
  Status Convert(const rocksdb::Status& status) const;
  Status Damage() const;
  // Whether more than the reserve is free. Any thread.
  bool HasSpareSpace() const {
    std::uint64_t free = 0;
    return env->GetFreeSpace(dir, &free).ok() && free > reserve_bytes;
  }
  bool damaged() const { return damaged_; }
  void ForgetDamage();
  // The disk does not keep up, as `what` shows.
  Status Behind(const std::string& what) const;

  // The same for a read. In mode kCached nothing was read from the disk, so every failure is
  // WouldBlock, and a read in another mode will find the cause.
  Status ConvertRead(const rocksdb::Status& status, ReadMode mode) const;

  // A null `snapshot` reads the latest state.
  Result<std::optional<std::string>> Get(const rocksdb::Snapshot* snapshot, std::string_view key,
                                         ReadMode mode) const;

 private:
  Status Translate(const rocksdb::Status& status) const;

  mutable std::mutex mutex_;
  mutable Status damage_;
  mutable std::atomic<bool> damaged_ = false;  // Saves each call the lock.
};

// The iterator keeps the snapshot, which RocksDB reads whenever it enters a table with range
// deletions. It needs a Seek before it is valid, and reads nothing until then.
std::unique_ptr<Iterator> NewDatabaseIterator(std::shared_ptr<const Database> database,
                                              std::shared_ptr<const rocksdb::Snapshot> snapshot,
                                              std::shared_ptr<const Walk> walk);

}  // namespace etalon::store
