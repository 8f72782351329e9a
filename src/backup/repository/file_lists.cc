#include "backup/repository/file_lists.h"

#include <algorithm>
#include <optional>

#include "backup/format/data_files.h"
#include "common/check.h"

namespace etalon::backup {
namespace {

std::string KeyAt(std::size_t list, std::uint64_t position) {
  return TempTable::KeyOf(list) + TempTable::KeyOf(position);
}

}  // namespace

void FileLists::Totals::Advance(const DataFile& file, Progress* progress) const {
  progress->records += file.records;
  progress->bytes += file.bytes;
  progress->fraction =
      static_cast<double>(progress->bytes) / static_cast<double>(std::max<std::uint64_t>(bytes, 1));
}

Status FileLists::Append(std::size_t list, const DataFile& file, const SelectedRecords* part) {
  Totals& totals = totals_[list];
  ETALON_RETURN_IF_ERROR(files_.Put(KeyAt(list, totals.files), EncodeFile(file)));
  ++totals.files;
  totals.records += part != nullptr ? part->records : file.records;
  const std::uint64_t bytes = part != nullptr ? part->payload.size() : file.bytes;
  totals.bytes += bytes;
  totals.stored_bytes += file.stored_bytes * bytes / std::max<std::uint64_t>(file.bytes, 1);
  return OkStatus();
}

Result<DataFile> FileLists::At(std::size_t list, std::uint64_t position) const {
  ETALON_ASSIGN_OR_RETURN(const std::optional<std::string> text, files_.Get(KeyAt(list, position)));
  ETALON_CHECK(text.has_value(), "the position is beyond the end of the list");
  return DecodeFile(*text);
}

Result<std::string> FileReader::Next(const PlaceSet& places) {
  if (batch_.empty()) ETALON_RETURN_IF_ERROR(StartBatch());
  const DataFile file = std::move(batch_.back());
  batch_.pop_back();
  ++next_;
  Result<std::string> content = Unpack(layout_, file, downloads_->Next());
  ETALON_RETURN_IF_ERROR(damage_.Note(file, content.status()));
  if (places.Covers(file.places)) return content;
  ETALON_ASSIGN_OR_RETURN(SelectedRecords selected, SelectRecords(*content, places));
  return std::move(selected.payload);
}

Status FileReader::StartBatch() {
  const std::uint64_t end = std::min(next_ + kBatchFiles, lists_.totals(list_).files);
  ETALON_CHECK(next_ < end, "all files have been read");
  std::vector<DataFile> files;
  std::vector<ObjectInfo> objects;
  for (std::uint64_t position = next_; position < end; ++position) {
    ETALON_ASSIGN_OR_RETURN(files.emplace_back(), lists_.At(list_, position));
    objects.push_back(ObjectOf(layout_, files.back()));
  }
  batch_.assign(files.rbegin(), files.rend());
  downloads_ = store_.StartDownloads(std::move(objects));
  return OkStatus();
}

}  // namespace etalon::backup
