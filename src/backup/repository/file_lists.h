// Long lists of data files, and reading their content in order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backup/format/layout.h"
#include "backup/format/manifest.h"
#include "backup/object_store.h"
#include "backup/repository/damage.h"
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
    std::uint64_t stored_bytes = 0;  // Compressed. That of a part of a file is estimated.

    // Counts one file of the list as read.
    void Advance(const DataFile& file, Progress* progress) const;
  };

  explicit FileLists(std::size_t lists) : totals_(lists) {}

  // With a `part`, only that counts for the totals.
  Status Append(std::size_t list, const DataFile& file, const SelectedRecords* part = nullptr);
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

  // Reads one list from the position `first`. All references must outlive it.
  FileReader(ObjectStore& store, DamageLog& damage, Layout layout, const FileLists& lists,
             std::size_t list, std::uint64_t first)
      : store_(store),
        damage_(damage),
        layout_(std::move(layout)),
        lists_(lists),
        list_(list),
        next_(first) {}

  // Returns the records of the next file that are in `places`, with the errors of Unpack. After
  // DATA_LOSS, the file is marked, and the following ones can still be read.
  Result<std::string> Next(const PlaceSet& places = PlaceSet::All());
  std::uint64_t position() const { return next_; }

 private:
  Status StartBatch();

  ObjectStore& store_;
  DamageLog& damage_;
  const Layout layout_;
  const FileLists& lists_;
  const std::size_t list_;
  std::uint64_t next_;
  std::vector<DataFile> batch_;  // The last one is next.
  std::unique_ptr<Downloads> downloads_;
};

}  // namespace etalon::backup
