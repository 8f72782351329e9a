// One read of old entries from a segment file. It owns its inputs and results, so it can run in a
// job of the disk's ReadPool.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"
#include "engine/consensus/types.h"
#include "engine/log/directory.h"
#include "env/disk.h"

namespace etalon::log {

class ExtentRead {
 public:
  // The read fails unless it finds the entries of `extent` up to `needed`.
  ExtentRead(std::string path, std::uint32_t salt_crc, const Extent& extent, LogIndex needed);
  ExtentRead(const ExtentRead&) = delete;
  ExtentRead& operator=(const ExtentRead&) = delete;

  // Waits for the disk. Call it once.
  void Run(Disk& disk);

  const Extent& extent() const { return extent_; }

  // The results, after Run.
  const Status& status() const { return status_; }
  // Of a scanned extent: an entry's data, or nullopt if the read did not reach that entry.
  std::optional<std::string_view> DataOf(LogIndex index) const;
  // Of an unscanned extent: where its entries are. Their data is not kept.
  const Directory& directory() const { return directory_; }

 private:
  Status Parse();

  const std::string path_;
  const std::uint32_t salt_crc_;
  const Extent extent_;
  const LogIndex needed_;
  Status status_;
  std::string bytes_;
  std::vector<std::string_view> data_;  // Views of bytes_, from extent_.first on.
  Directory directory_;
};

}  // namespace etalon::log
