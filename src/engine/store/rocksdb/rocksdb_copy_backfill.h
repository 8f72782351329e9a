// Makes the missing copies of the tables' metadata (rocksdb_metadata_copy.h) while more than the
// reserve is free. A received snapshot has no copies, nor has the store of an older version or a
// table that was written while space was low.
#pragma once

#include <rocksdb/env.h>

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "common/time.h"
#include "engine/store/compaction/table_list.h"
#include "engine/store/rocksdb/rocksdb_database.h"

namespace etalon::store {

// Waits for the disk. One thread at a time may use it.
class CopyBackfill {
 public:
  // `base` is the Env below the database's own. Both references outlive the object.
  CopyBackfill(const Database& database, const rocksdb::Env& base, bool enabled)
      : database_(database), base_(base), enabled_(enabled) {}

  // Makes a few of the copies that `tables` lack. Returns whether to call it again at once.
  bool Step(const std::shared_ptr<const TableList>& tables);

 private:
  void FindMissing(const TableList& tables);
  bool HasCopy(const std::string& name) const;

  const Database& database_;
  const rocksdb::Env& base_;
  const bool enabled_;
  std::shared_ptr<const TableList> seen_;  // The latest round's tables. Null if a copy has failed.
  // The names of those tables. Those that are done have a copy or unreadable metadata.
  std::set<std::string> done_;
  std::vector<std::string> missing_;
  Duration pause_{};
  SteadyTime retry_at_;
};

}  // namespace etalon::store
