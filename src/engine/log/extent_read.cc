#include "engine/log/extent_read.h"

#include <fmt/format.h>

#include <utility>

#include "engine/log/segment_read.h"

namespace etalon::log {

ExtentRead::ExtentRead(std::string path, std::uint32_t salt_crc, const Extent& extent,
                       LogIndex needed)
    : path_(std::move(path)), salt_crc_(salt_crc), extent_(extent), needed_(needed) {}

void ExtentRead::Run(Disk& disk) {
  Result<ReadableBytes> read =
      ReadAroundBadBlocks(disk, path_, extent_.start.offset, extent_.bytes);
  if (!read.ok()) {
    status_ = read.status();
    return;
  }
  bytes_ = std::move(read->bytes);
  const std::uint32_t first_invalid = Parse();
  if (extent_.scanned ? !DataOf(needed_) : directory_.last() < needed_) {
    status_ = DataLoss(fmt::format("{} at offset {}: {} record", path_,
                                   extent_.start.offset + first_invalid,
                                   read->bad_blocks.empty() ? "corrupt" : "unreadable"));
  }
  if (!extent_.scanned) std::string().swap(bytes_);
}

// The last records of the extent may not be written yet, so an invalid record is corrupt only if a
// needed entry is missing. The entries of a scanned extent are known to be consecutive, so those
// after a corrupt record are still good.
std::uint32_t ExtentRead::Parse() {
  directory_.Reset(LogIndex(extent_.first.value() - 1), Term());
  std::optional<std::uint32_t> first_invalid;
  std::uint32_t at = 0;
  while (at < bytes_.size()) {
    const std::uint32_t size = ParseRecord(at);
    if (size == 0) {
      if (!first_invalid) first_invalid = at;
      if (!extent_.scanned || DataOf(needed_)) break;
    }
    at += size == 0 ? kRecordAlignment : size;
  }
  return first_invalid.value_or(at);
}

std::uint32_t ExtentRead::ParseRecord(std::uint32_t at) {
  const std::string_view rest = std::string_view(bytes_).substr(at);
  const std::optional<RecordHeader> header = DecodeRecordHeader(rest, salt_crc_);
  if (!header) return 0;
  const std::string_view payload = rest.substr(kRecordHeaderBytes, header->payload_size);
  if (!PayloadMatches(*header, payload, salt_crc_)) return 0;
  const Result<Content> content = DecodeContent(payload);
  if (!content.ok()) return 0;
  const auto size = static_cast<std::uint32_t>(RecordBytes(payload.size()));
  const std::vector<consensus::Entry>& entries = content->entries;
  if (entries.empty()) return size;
  if (!extent_.scanned) {
    if (entries.front().index != directory_.last().Next()) return 0;
    directory_.Add(entries, {extent_.start.segment, extent_.start.offset + at}, size);
    return size;
  }
  if (entries.front().index.value() < extent_.first.value() + data_.size()) return 0;
  data_.resize(entries.front().index.value() - extent_.first.value());
  for (const consensus::Entry& entry : entries) data_.emplace_back(entry.data);
  return size;
}

std::optional<std::string_view> ExtentRead::DataOf(LogIndex index) const {
  const std::uint64_t at = index.value() - extent_.first.value();
  return at < data_.size() ? data_[at] : std::nullopt;
}

}  // namespace etalon::log
