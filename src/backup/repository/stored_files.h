// The data files that are in an object store, according to its listings.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "backup/format/layout.h"
#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/temp_table.h"
#include "common/status.h"

namespace etalon::backup {

// The entries are in a TempTable, so any call can fail as that does.
class StoredFiles {
 public:
  using BatchVisitor =
      std::function<Status(const std::vector<std::string>& paths, std::uint64_t bytes)>;

  // Lists the data directories of `backups`. It leaves out objects that are not named like ours.
  static Result<StoredFiles> List(ObjectStore& store, const Layout& layout,
                                  const std::set<std::string>& backups);
  static Result<StoredFiles> ListAll(ObjectStore& store, const Layout& layout);

  bool found_any() const { return found_any_; }
  Result<bool> Contains(const DataFile& file) const;
  // DATA_LOSS as in Unpack, if the file is missing or has the wrong size.
  Status Check(const DataFile& file) const;
  // Visits each file with its name and stored size, older directories first.
  Status ForEachFile(const std::function<Status(const DataFile&)>& visit) const;
  // Visits up to 1,000 files at a time, until `visit` fails.
  Status ForEachBatch(const BatchVisitor& visit) const;

  // These delete nothing from the store.
  Status Exclude(const DataFile& file);
  Status ExcludeDirectory(const std::string& backup);

 private:
  explicit StoredFiles(Layout layout) : layout_(std::move(layout)) {}

  Layout layout_;
  TempTable sizes_;  // By path.
  bool found_any_ = false;
};

}  // namespace etalon::backup
