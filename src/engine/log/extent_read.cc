#include "engine/log/extent_read.h"

#include <fmt/format.h>

#include <utility>

#include "engine/log/segment_read.h"

namespace etalon::log {

ExtentRead::ExtentRead(std::string path, std::uint32_t salt_crc, const Extent& extent,
                       LogIndex needed)
    : path_(std::move(path)), salt_crc_(salt_crc), extent_(extent), needed_(needed) {}

void ExtentRead::Run(Disk& disk) {
  Result<std::string> read = ReadWithRetries(disk, path_, extent_.start.offset, extent_.bytes);
  if (!read.ok()) {
    status_ = read.status();
    return;
  }
  bytes_ = *std::move(read);
  status_ = Parse();
  if (!extent_.scanned) std::string().swap(bytes_);
}

// The last records of the extent may not be written yet, so an invalid record is corrupt only if a
// needed entry is still missing.
Status ExtentRead::Parse() {
  directory_.Reset(LogIndex(extent_.first.value() - 1), Term());
  std::uint32_t at = 0;
  while (at < bytes_.size()) {
    const std::string_view rest = std::string_view(bytes_).substr(at);
    const std::optional<RecordHeader> header = DecodeRecordHeader(rest, salt_crc_);
    if (!header) break;
    const std::string_view payload = rest.substr(kRecordHeaderBytes, header->payload_size);
    if (!PayloadMatches(*header, payload, salt_crc_)) break;
    const Result<Content> content = DecodeContent(payload);
    if (!content.ok()) break;
    const std::vector<consensus::Entry>& entries = content->entries;
    if (!entries.empty() && entries.front().index != directory_.last().Next()) break;
    const auto size = static_cast<std::uint32_t>(RecordBytes(payload.size()));
    directory_.Add(entries, {extent_.start.segment, extent_.start.offset + at}, size);
    if (extent_.scanned) {
      for (const consensus::Entry& entry : entries) data_.push_back(entry.data);
    }
    at += size;
  }
  if (directory_.last() >= needed_) return OkStatus();
  return DataLoss(fmt::format("{} at offset {}: corrupt record", path_, extent_.start.offset + at));
}

std::optional<std::string_view> ExtentRead::DataOf(LogIndex index) const {
  const std::uint64_t at = index.value() - extent_.first.value();
  if (at >= data_.size()) return std::nullopt;
  return data_[at];
}

}  // namespace etalon::log
