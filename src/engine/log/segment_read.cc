#include "engine/log/segment_read.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

namespace etalon::log {
namespace {

constexpr int kReadAttempts = 3;

// DATA_LOSS if the device fails every attempt.
Result<std::string> ReadWithRetries(Disk& disk, const std::string& path, std::uint64_t offset,
                                    std::uint64_t size) {
  for (int attempt = 1;; ++attempt) {
    Result<std::string> read = disk.Read(path, offset, size);
    if (read.ok() || !IsUnreadable(read.status())) return read;
    if (attempt == kReadAttempts) return DataLoss(read.status().message());
  }
}

Result<std::string> ReadFromDevice(Disk& disk, const std::string& path, std::uint64_t offset,
                                   std::uint64_t size) {
  disk.DropCache(path, offset, size);
  Result<std::string> read = ReadWithRetries(disk, path, offset, size);
  disk.DropCache(path, offset, size);
  return read;
}

// Returns the offset of the next part, or 0.
Result<std::uint32_t> CheckRecords(Disk& disk, const SegmentPart& part, std::uint64_t max_bytes,
                                   std::uint64_t* checked) {
  const std::uint64_t size = std::max(max_bytes, kSegmentHeaderBytes + kRecordHeaderBytes);
  ETALON_ASSIGN_OR_RETURN(std::string bytes, ReadFromDevice(disk, part.path, part.offset, size));
  const auto corrupt = [&](std::string_view what) {
    return DataLoss(fmt::format("{} at offset {}: {}", part.path, part.offset + *checked, what));
  };
  if (part.offset == 0) {
    const Result<SegmentHeader> header = DecodeSegmentHeader(bytes);
    if (!header.ok() || SaltCrc(*header) != part.salt_crc) return corrupt("bad segment header");
    *checked = kSegmentHeaderBytes;
  }
  for (bool first = true;; first = false) {
    const std::uint64_t at = *checked;
    const auto next = static_cast<std::uint32_t>(part.offset + at);
    if (!first && at + kRecordHeaderBytes > size) return next;
    const std::optional<RecordHeader> header =
        DecodeRecordHeader(std::string_view(bytes).substr(at), part.salt_crc);
    if (!header) return corrupt("corrupt record");
    const std::uint64_t end = at + RecordBytes(header->payload_size);
    if (end > size) {
      if (!first) return next;
      ETALON_ASSIGN_OR_RETURN(bytes, ReadFromDevice(disk, part.path, part.offset, end));
    }
    if (end > bytes.size()) return corrupt("the file is truncated");
    const auto payload =
        std::string_view(bytes).substr(at + kRecordHeaderBytes, header->payload_size);
    if (!PayloadMatches(*header, payload, part.salt_crc)) return corrupt("corrupt record");
    *checked = end;
    if (header->sequence >= part.last_sequence) return std::uint32_t{0};
  }
}

}  // namespace

Result<ReadableBytes> ReadAroundBadBlocks(Disk& disk, const std::string& path, std::uint64_t offset,
                                          std::uint64_t size) {
  ReadableBytes out;
  if (Result<std::string> whole = disk.Read(path, offset, size); whole.ok()) {
    out.bytes = *std::move(whole);
    return out;
  }
  constexpr std::uint64_t kBlock = ReadableBytes::kBlockBytes;
  const std::uint64_t end = offset + size;
  for (std::uint64_t begin = offset / kBlock * kBlock; begin < end; begin += kBlock) {
    const std::uint64_t at = std::max(begin, offset);
    const std::uint64_t block_bytes = std::min(begin + kBlock, end) - at;
    const Result<std::string> block = ReadWithRetries(disk, path, at, block_bytes);
    if (block.ok()) {
      out.bytes += *block;
    } else if (block.status().code() == Code::kDataLoss) {
      out.bytes.append(block_bytes, '\0');
      out.bad_blocks.push_back(begin);
    } else {
      return block.status();
    }
  }
  return out;
}

CheckedPart CheckPart(Disk& disk, const SegmentPart& part, std::uint64_t max_bytes) {
  CheckedPart out;
  const Result<std::uint32_t> next = CheckRecords(disk, part, max_bytes, &out.bytes);
  if (next.ok()) {
    out.next = *next;
  } else if (next.status().code() == Code::kNotFound) {
    out.status = DataLoss(part.path + ": the segment is missing");
  } else {
    out.status = next.status();
  }
  return out;
}

}  // namespace etalon::log
