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
  // The read fails unless it finds the entry `needed`, and in an unscanned extent all before it.
  ExtentRead(std::string path, std::uint32_t salt_crc, const Extent& extent, LogIndex needed);
  ExtentRead(const ExtentRead&) = delete;
  ExtentRead& operator=(const ExtentRead&) = delete;

  // Waits for the disk. Call it once.
  void Run(Disk& disk);

  const Extent& extent() const { return extent_; }

  // The results, after Run.
  const Status& status() const { return status_; }
  // Of a scanned extent: an entry's data, or nullopt if the read did not find that entry.
  std::optional<std::string_view> DataOf(LogIndex index) const;
  // Of an unscanned extent: where its entries are. Their data is not kept.
  const Directory& directory() const { return directory_; }

 private:
  // Returns the offset in bytes_ of the first invalid record.
  std::uint32_t Parse();
  // Returns the size of the record at that offset, or 0 if it is invalid.
  std::uint32_t ParseRecord(std::uint32_t at);

  const std::string path_;
  const std::uint32_t salt_crc_;
  const Extent extent_;
  const LogIndex needed_;
  Status status_;
  std::string bytes_;
  std::vector<std::optional<std::string_view>> data_;  // Views of bytes_, from extent_.first on.
  Directory directory_;
};

}  // namespace etalon::log
