#include "backup/data_files.h"

#include <zstd.h>

#include <cstddef>

#include "security/crypto.h"

namespace etalon::backup {
namespace {

// Higher levels cost several times the CPU, which a backup shares with the storages.
constexpr int kCompressionLevel = 1;

Status FileFault(const Layout& layout, const DataFile& file, const std::string& fault) {
  return DataLoss("the backup file " + layout.PathOf(file) + " " + fault);
}

Status CheckStoredSize(const Layout& layout, const DataFile& file, std::uint64_t size) {
  if (size == file.stored_bytes) return OkStatus();
  return FileFault(layout, file,
                   std::string(size < file.stored_bytes ? "is truncated" : "was altered") +
                       ": it has " + std::to_string(size) + " bytes instead of " +
                       std::to_string(file.stored_bytes));
}

}  // namespace

Result<std::string> Compress(std::string_view content) {
  std::string stored(ZSTD_compressBound(content.size()), '\0');
  const std::size_t size = ZSTD_compress(stored.data(), stored.size(), content.data(),
                                         content.size(), kCompressionLevel);
  if (ZSTD_isError(size) != 0) {
    return Internal(std::string("compression failed: ") + ZSTD_getErrorName(size));
  }
  stored.resize(size);
  return stored;
}

Result<std::string> Unpack(const Layout& layout, const DataFile& file,
                           const Result<std::string>& stored) {
  if (stored.status().code() == Code::kNotFound) return FileFault(layout, file, "is missing");
  if (stored.status().code() == Code::kDataLoss) {
    return FileFault(layout, file, "was altered: it is too large");
  }
  ETALON_RETURN_IF_ERROR(stored.status());
  ETALON_RETURN_IF_ERROR(CheckStoredSize(layout, file, stored->size()));
  std::string content(file.bytes, '\0');
  const std::size_t size =
      ZSTD_decompress(content.data(), content.size(), stored->data(), stored->size());
  if (size != content.size() || security::Sha256Hex(content) != file.sha256) {
    return FileFault(layout, file, "was altered: its checksum does not match");
  }
  return content;
}

ObjectInfo ObjectOf(const Layout& layout, const DataFile& file) {
  return {.name = layout.PathOf(file), .size = file.stored_bytes};
}

std::set<std::string> DirectoriesOf(const std::vector<BucketCopy>& buckets) {
  std::set<std::string> backups;
  for (const BucketCopy& copy : buckets) {
    for (const DataFile& file : copy.files) backups.insert(file.backup);
  }
  return backups;
}

Result<StoredFiles> StoredFiles::List(ObjectStore& store, const Layout& layout,
                                      const std::set<std::string>& backups) {
  StoredFiles files;
  for (const std::string& backup : backups) {
    ETALON_ASSIGN_OR_RETURN(const auto objects, store.List(layout.DataOf(backup)));
    for (const ObjectInfo& object : objects) {
      const DataFile file{.backup = backup, .sha256 = object.name.substr(0, 64)};
      // Anything else was put there by someone else.
      if (object.is_directory || !IsSha256(file.sha256) || object.name.substr(64) != ".zst") {
        continue;
      }
      files.sizes_.emplace(layout.PathOf(file), object.size);
    }
  }
  return files;
}

Status StoredFiles::Check(const Layout& layout, const DataFile& file) const {
  const auto found = sizes_.find(layout.PathOf(file));
  if (found == sizes_.end()) return FileFault(layout, file, "is missing");
  return CheckStoredSize(layout, file, found->second);
}

}  // namespace etalon::backup
