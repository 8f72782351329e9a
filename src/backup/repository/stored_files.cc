#include "backup/repository/stored_files.h"

#include <cstddef>
#include <optional>

#include "backup/format/data_files.h"
#include "common/ids.h"

namespace etalon::backup {

Result<StoredFiles> StoredFiles::List(ObjectStore& store, const Layout& layout,
                                      const std::set<std::string>& backups) {
  StoredFiles files(layout);
  for (const std::string& backup : backups) {
    ETALON_RETURN_IF_ERROR(
        store.ForEachObject(layout.DataOf(backup), [&](const ObjectInfo& object) {
          const DataFile file{.backup = backup, .sha256 = object.name.substr(0, 64)};
          if (!IsSha256(file.sha256) || object.name.substr(64) != layout.Suffix()) {
            return OkStatus();
          }
          files.found_any_ = true;
          return files.sizes_.Put(layout.PathOf(file), ToHex(object.size));
        }));
  }
  return files;
}

Result<StoredFiles> StoredFiles::ListAll(ObjectStore& store, const Layout& layout) {
  ETALON_ASSIGN_OR_RETURN(const auto objects, store.List(layout.Data()));
  std::set<std::string> directories;
  for (const ObjectInfo& object : objects) {
    if (object.is_directory && IsBackupId(object.name)) directories.insert(object.name);
  }
  return List(store, layout, directories);
}

Result<bool> StoredFiles::Contains(const DataFile& file) const {
  if (!found_any_) return false;
  ETALON_ASSIGN_OR_RETURN(const std::optional<std::string> size, sizes_.Get(layout_.PathOf(file)));
  return size.has_value();
}

Status StoredFiles::ForEachFile(const std::function<Status(const DataFile&)>& visit) const {
  const std::size_t start = layout_.DataOf("").size();
  return sizes_.ForEach([&](const std::string& path, const std::string& size) {
    const std::size_t slash = path.rfind('/');
    return visit({.backup = path.substr(start, slash - start),
                  .sha256 = path.substr(slash + 1, 64),
                  .stored_bytes = FromHex(size)});
  });
}

Status StoredFiles::Check(const DataFile& file) const {
  ETALON_ASSIGN_OR_RETURN(const std::optional<std::string> size, sizes_.Get(layout_.PathOf(file)));
  return CheckStoredSize(layout_, file, size ? std::optional(FromHex(*size)) : std::nullopt);
}

Status StoredFiles::ForEachBatch(const BatchVisitor& visit) const {
  constexpr std::size_t kBatchPaths = 1000;
  std::vector<std::string> paths;
  std::uint64_t bytes = 0;
  ETALON_RETURN_IF_ERROR(sizes_.ForEach([&](const std::string& path, const std::string& size) {
    paths.push_back(path);
    bytes += FromHex(size);
    if (paths.size() < kBatchPaths) return OkStatus();
    return visit(std::exchange(paths, {}), std::exchange(bytes, 0));
  }));
  return paths.empty() ? OkStatus() : visit(paths, bytes);
}

Status StoredFiles::Exclude(const DataFile& file) {
  const std::string path = layout_.PathOf(file);
  return sizes_.EraseRange(path, path + '\0');
}

Status StoredFiles::ExcludeDirectory(const std::string& backup) {
  // "0" is the character after "/".
  return sizes_.EraseRange(layout_.DataOf(backup) + "/", layout_.DataOf(backup) + "0");
}

}  // namespace etalon::backup
