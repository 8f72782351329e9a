// Compresses data files, and checks them when they are read back.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "backup/layout.h"
#include "backup/manifest.h"
#include "backup/object_store.h"
#include "common/status.h"

namespace etalon::backup {

// Returns one Zstandard frame.
Result<std::string> Compress(std::string_view content);

// Turns the result of a download into the file's content. DATA_LOSS, with the path and the fault,
// if the file is missing, truncated or altered. Other failures of the store are passed on.
Result<std::string> Unpack(const Layout& layout, const DataFile& file,
                           const Result<std::string>& stored);

ObjectInfo ObjectOf(const Layout& layout, const DataFile& file);

// The backups in whose directories the buckets' files are.
std::set<std::string> DirectoriesOf(const std::vector<BucketCopy>& buckets);

// The sizes of the files in some data directories, from their listings.
class StoredFiles {
 public:
  static Result<StoredFiles> List(ObjectStore& store, const Layout& layout,
                                  const std::set<std::string>& backups);

  // DATA_LOSS as in Unpack, if the file is missing or has the wrong size.
  Status Check(const Layout& layout, const DataFile& file) const;
  const std::map<std::string, std::uint64_t>& sizes_by_path() const { return sizes_; }

 private:
  std::map<std::string, std::uint64_t> sizes_;
};

}  // namespace etalon::backup
