// The file that holds a second copy of a manifest, or of what follows a table's data blocks: its
// filter, index, range deletions and footer. Without it, one bad sector there costs many records.
//
// A copy is a sequence of pages with their own checksums, so it is never synced: an invalid page is
// read from the original instead. See docs/internals/formats.md.
#pragma once

#include <rocksdb/file_system.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace etalon::store {

// The path of the copy of a table or manifest. No other file has one.
std::optional<std::string> MetadataCopyPath(std::string_view original);
bool IsMetadataCopy(std::string_view path);

// Copies a table from `begin` to its end. A failure, as on a full disk, leaves no copy.
void CopyTableMetadata(rocksdb::FileSystem& files, const std::string& table, std::uint64_t begin);

// Copies a manifest while it grows. A page that cannot be written stays invalid.
class ManifestCopyWriter {
 public:
  ManifestCopyWriter(rocksdb::FileSystem& files, const std::string& manifest);

  // The manifest must already hold these bytes durably.
  void Append(std::string_view bytes);

 private:
  std::unique_ptr<rocksdb::FSRandomRWFile> file_;  // Null if it could not be created.
  std::uint64_t full_pages_ = 0;
  std::string last_page_;
};

class MetadataCopyReader {
 public:
  // A missing or unreadable copy has no valid pages.
  MetadataCopyReader(rocksdb::FileSystem& files, const std::string& original);

  // Reads like `original`, but from the copy wherever that is valid.
  rocksdb::IOStatus Read(const rocksdb::FSRandomAccessFile& original, std::uint64_t offset,
                         std::size_t size, rocksdb::Slice* result, char* scratch) const;
  // Whether it has valid pages for all bytes from `begin` to `end`.
  bool Covers(std::uint64_t begin, std::uint64_t end) const;

 private:
  struct Page {
    std::uint64_t offset = 0;
    std::string bytes;
  };

  std::optional<Page> ReadPage(std::uint64_t index) const;
  // The copied bytes from `offset` to the end of their page.
  std::string BytesAt(std::uint64_t offset) const;

  std::unique_ptr<rocksdb::FSRandomAccessFile> file_;
  std::optional<std::uint64_t> begin_;
};

}  // namespace etalon::store
