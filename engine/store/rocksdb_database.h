// A RocksDB database as the store reads it, and what its failures mean (store.h).
#pragma once

#include <rocksdb/db.h>

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "engine/store/store.h"

namespace etalon::store {

inline rocksdb::Slice ToSlice(std::string_view text) { return {text.data(), text.size()}; }
inline std::string_view ToView(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

// Snapshots and iterators share an open database, so that they may outlive the store.
struct Database {
  std::string dir;
  std::unique_ptr<rocksdb::DB> db;

  // Damage that was met once stands, whoever met it: a retry may find a copy of the block in
  // memory.
  Status Convert(const rocksdb::Status& status) const;
  Status Damage() const;
  // The disk does not keep up, as `what` shows.
  Status Behind(const std::string& what) const;

  Result<std::optional<std::string>> Get(const rocksdb::ReadOptions& options,
                                         std::string_view key) const;

 private:
  Status Translate(const rocksdb::Status& status) const;

  mutable std::mutex mutex_;
  mutable Status damage_;
};

// The iterator keeps the snapshot, which RocksDB reads whenever it enters a table with range
// deletions.
std::unique_ptr<Iterator> NewDatabaseIterator(std::shared_ptr<const Database> database,
                                              std::shared_ptr<const rocksdb::Snapshot> snapshot,
                                              std::string_view begin, std::string_view end);

}  // namespace etalon::store
