// Reads the live files of a database from the disk and checks them, as Store::Verify describes.
//
// A pass takes the tables that exist when it begins in the order of their numbers, and then the
// manifest. It skips a table that is removed meanwhile: a compaction checks what it reads.
// It renews the copy of a table's metadata if the original is intact and the copy is not.
#pragma once

#include <rocksdb/db.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "engine/store/rocksdb/rocksdb_database.h"
#include "engine/store/store.h"

namespace etalon::store {

// Verifies the metadata of one table, and renews its copy as a pass does. The result is that of
// the verification.
rocksdb::Status RenewMetadataCopy(const rocksdb::Env& base, const std::string& table);

// Waits for the disk. One thread at a time may use it.
class FileVerifier {
 public:
  // `base` is the Env below the database's own, and outlives the verifier. It renews copies only
  // while `may_copy` returns true.
  FileVerifier(std::shared_ptr<const Database> database, const rocksdb::Env& base,
               std::function<bool()> may_copy)
      : database_(std::move(database)), base_(base), may_copy_(std::move(may_copy)) {}

  Result<Store::Verified> Verify(const std::string& cursor, std::uint64_t max_bytes);

 private:
  std::string PathOf(std::uint64_t table) const;
  // The numbers of the live tables.
  std::set<std::uint64_t> LiveTables() const;
  Result<Store::Verified> VerifyManifest() const;
  // A failure that is not damage, such as a lack of descriptors, fails the call.
  Result<Store::Verified> Conclude(Store::Verified part, const rocksdb::Status& status) const;

  const std::shared_ptr<const Database> database_;
  const rocksdb::Env& base_;
  const std::function<bool()> may_copy_;
  // The key at which the latest cursor continues within its table. A cursor is stored on the disk,
  // where it must not outlive an erased key, so after a restart that table is read from its start.
  std::string latest_cursor_;
  std::string next_key_;
  std::uint64_t parts_ = 0;
};

}  // namespace etalon::store
