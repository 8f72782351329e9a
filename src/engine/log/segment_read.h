// Reads of segment files that allow for a failing device. They wait for the disk.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/status.h"
#include "engine/log/format.h"
#include "env/disk.h"

namespace etalon::log {

// A part of a file, with zeros in place of the blocks that cannot be read.
struct ReadableBytes {
  static constexpr std::uint64_t kBlockBytes = 4096;
  std::string bytes;
  std::vector<std::uint64_t> bad_blocks;  // Their offsets in the file, ascending.
};
// As Disk::Read. A block is bad if the device fails several reads of it.
Result<ReadableBytes> ReadAroundBadBlocks(Disk& disk, const std::string& path, std::uint64_t offset,
                                          std::uint64_t size);

// A part of a segment whose records are durable.
struct SegmentPart {
  std::string path;
  std::uint32_t salt_crc = 0;
  std::uint64_t last_sequence = 0;  // The segment's records end with this one.
  std::uint32_t offset = 0;         // Of a record, or 0 for the segment's header.
};
struct CheckedPart {
  std::uint32_t next = 0;  // The offset of the next part. 0 after the last record or a failure.
  std::uint64_t bytes = 0;
  Status status;
};
// Reads about `max_bytes` from the device, and at least one record, and verifies their checksums.
CheckedPart CheckPart(Disk& disk, const SegmentPart& part, std::uint64_t max_bytes);

}  // namespace etalon::log
