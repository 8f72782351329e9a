#include "engine/store/rocksdb/rocksdb_metadata_copy.h"

#include <algorithm>
#include <array>

#include "common/bytes.h"
#include "common/crc32c.h"

namespace etalon::store {
namespace {

constexpr std::string_view kCopySuffix = ".meta";
constexpr std::size_t kCopyPageBytes = 4096;
// A page begins with le32 CRC-32C of the rest, le64 offset in the original, and le32 size.
constexpr std::size_t kCopyPayloadBytes = kCopyPageBytes - 16;

std::string EncodeCopyPages(std::uint64_t offset, std::string_view bytes) {
  std::string pages;
  for (std::size_t at = 0; at < bytes.size(); at += kCopyPayloadBytes) {
    const std::string_view payload = bytes.substr(at, kCopyPayloadBytes);
    std::string page;
    PutLe64(&page, offset + at);
    PutLe32(&page, static_cast<std::uint32_t>(payload.size()));
    page += payload;
    PutLe32(&pages, Crc32c(page));
    pages += page;
  }
  return pages;
}

}  // namespace

// Tables and manifests are numbered from one sequence.
std::optional<std::string> MetadataCopyPath(std::string_view original) {
  constexpr std::string_view kManifest = "MANIFEST-";
  constexpr std::string_view kTable = ".sst";
  const std::string_view dir = original.substr(0, original.rfind('/') + 1);
  std::string_view number = original.substr(dir.size());
  if (number.starts_with(kManifest)) {
    number.remove_prefix(kManifest.size());
  } else if (number.ends_with(kTable)) {
    number.remove_suffix(kTable.size());
  } else {
    return std::nullopt;
  }
  return std::string(dir).append(number).append(kCopySuffix);
}

bool IsMetadataCopy(std::string_view path) { return path.ends_with(kCopySuffix); }

void CopyTableMetadata(rocksdb::FileSystem& files, const std::string& table, std::uint64_t begin) {
  const std::optional<std::string> path = MetadataCopyPath(table);
  std::uint64_t size = 0;
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  if (!path || !files.GetFileSize(table, {}, &size, nullptr).ok() || size <= begin ||
      !files.NewRandomAccessFile(table, {}, &file, nullptr).ok()) {
    return;
  }
  std::string scratch(size - begin, '\0');
  rocksdb::Slice bytes;
  if (!file->Read(begin, scratch.size(), {}, &bytes, scratch.data(), nullptr).ok()) return;
  const std::string pages = EncodeCopyPages(begin, bytes.ToStringView());
  // A compaction may have removed the table meanwhile, before there was a copy to remove with it.
  if (!rocksdb::WriteStringToFile(&files, pages, *path).ok() ||
      files.FileExists(table, {}, nullptr).IsNotFound()) {
    files.DeleteFile(*path, {}, nullptr).PermitUncheckedError();
  }
}

ManifestCopyWriter::ManifestCopyWriter(rocksdb::FileSystem& files, const std::string& manifest) {
  const std::optional<std::string> path = MetadataCopyPath(manifest);
  if (path && rocksdb::WriteStringToFile(&files, "", *path).ok()) {
    files.NewRandomRWFile(*path, {}, &file_, nullptr).PermitUncheckedError();
  }
}

void ManifestCopyWriter::Append(std::string_view bytes) {
  if (file_ == nullptr) return;
  last_page_ += bytes;
  const std::string pages = EncodeCopyPages(full_pages_ * kCopyPayloadBytes, last_page_);
  file_->Write(full_pages_ * kCopyPageBytes, pages, {}, nullptr).PermitUncheckedError();
  const std::size_t filled = last_page_.size() / kCopyPayloadBytes;
  full_pages_ += filled;
  last_page_.erase(0, filled * kCopyPayloadBytes);
}

MetadataCopyReader::MetadataCopyReader(rocksdb::FileSystem& files, const std::string& original) {
  const std::optional<std::string> path = MetadataCopyPath(original);
  if (!path || !files.NewRandomAccessFile(*path, {}, &file_, nullptr).ok()) return;
  if (const std::optional<Page> first = ReadPage(0)) begin_ = first->offset;
}

rocksdb::IOStatus MetadataCopyReader::Read(const rocksdb::FSRandomAccessFile& original,
                                           std::uint64_t offset, std::size_t size,
                                           rocksdb::Slice* result, char* scratch) const {
  if (!begin_) return original.Read(offset, size, {}, result, scratch, nullptr);
  std::string bytes;
  while (bytes.size() < size) {
    const std::uint64_t at = offset + bytes.size();
    std::string part = BytesAt(at);
    if (part.empty()) {
      const std::uint64_t before_next_page =
          at < *begin_ ? *begin_ - at : kCopyPayloadBytes - (at - *begin_) % kCopyPayloadBytes;
      const std::size_t length = std::min<std::uint64_t>(before_next_page, size - bytes.size());
      rocksdb::Slice read;
      rocksdb::IOStatus status = original.Read(at, length, {}, &read, scratch, nullptr);
      if (!status.ok()) return status;
      if (read.empty()) break;
      part = read.ToString();
    }
    bytes += part;
  }
  *result = rocksdb::Slice(scratch, bytes.copy(scratch, size));
  return rocksdb::IOStatus::OK();
}

bool MetadataCopyReader::Covers(std::uint64_t begin, std::uint64_t end) const {
  while (begin < end) {
    const std::size_t size = BytesAt(begin).size();
    if (size == 0) return false;
    begin += size;
  }
  return true;
}

std::optional<MetadataCopyReader::Page> MetadataCopyReader::ReadPage(std::uint64_t index) const {
  std::array<char, kCopyPageBytes> scratch{};
  rocksdb::Slice read;
  if (!file_->Read(index * kCopyPageBytes, scratch.size(), {}, &read, scratch.data(), nullptr).ok())
    return std::nullopt;
  std::string_view in = read.ToStringView();
  std::uint32_t crc = 0;
  std::uint32_t size = 0;
  Page page;
  if (!GetLe32(&in, &crc) || crc != Crc32c(in) || !GetLe64(&in, &page.offset) ||
      !GetLe32(&in, &size) || size != in.size()) {
    return std::nullopt;
  }
  page.bytes = in;
  return page;
}

std::string MetadataCopyReader::BytesAt(std::uint64_t offset) const {
  if (!begin_ || offset < *begin_) return {};
  const std::optional<Page> page = ReadPage((offset - *begin_) / kCopyPayloadBytes);
  if (!page || offset < page->offset || offset - page->offset >= page->bytes.size()) return {};
  return page->bytes.substr(offset - page->offset);
}

}  // namespace etalon::store
