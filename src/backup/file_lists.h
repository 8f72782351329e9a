// Long lists of data files, and reading their content in order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backup/layout.h"
#include "backup/manifest.h"
#include "backup/object_store.h"
#include "backup/temp_table.h"
#include "common/status.h"

namespace etalon::backup {

// Numbered lists that share one TempTable. Threads: any, once nothing is appended any more.
class FileLists {
 public:
  struct Totals {
    std::uint64_t files = 0;
    std::uint64_t records = 0;
    std::uint64_t bytes = 0;
  };

  explicit FileLists(std::size_t lists) : totals_(lists) {}

  Status Append(std::size_t list, const DataFile& file);
  // `position` must be in the list.
  Result<DataFile> At(std::size_t list, std::uint64_t position) const;
  const Totals& totals(std::size_t list) const { return totals_[list]; }

 private:
  TempTable files_;
  std::vector<Totals> totals_;
};

// Threads: one at a time.
class FileReader {
 public:
  // The store is given this many files at a time.
  static constexpr std::size_t kBatchFiles = 1024;

  // Reads one list from the position `first`. `store` and `lists` must outlive it.
  FileReader(ObjectStore& store, Layout layout, const FileLists& lists, std::size_t list,
             std::uint64_t first)
      : store_(store), layout_(std::move(layout)), lists_(lists), list_(list), next_(first) {}

  // Returns the content of the next file, as Unpack does. After DATA_LOSS, the following files can
  // still be read.
  Result<std::string> Next();
  std::uint64_t position() const { return next_; }

 private:
  Status StartBatch();

  ObjectStore& store_;
  const Layout layout_;
  const FileLists& lists_;
  const std::size_t list_;
  std::uint64_t next_;
  std::vector<DataFile> batch_;  // The last one is next.
  std::unique_ptr<Downloads> downloads_;
};

}  // namespace etalon::backup
