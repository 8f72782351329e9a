#include "storage/node/snapshots/saved_export.h"

#include <optional>
#include <string_view>
#include <utility>

#include "engine/store/store_set.h"

namespace etalon::storage {
namespace {

constexpr std::string_view kPrefix = store::StoreSet::kExportPrefix;
constexpr std::string_view kManifestFile = "EXPORT";

std::string ManifestPath(const std::string& dir) { return dir + '/' + std::string(kManifestFile); }

std::optional<ExportId> ParseExportId(std::string_view directory) {
  directory.remove_prefix(kPrefix.size());
  const std::size_t dot = directory.find('.');
  if (dot == std::string_view::npos) return std::nullopt;
  const ExportId id{FromHex(directory.substr(0, dot)),
                    MemberId(FromHex(directory.substr(dot + 1)))};
  return id.number != 0 && id.receiver ? std::optional(id) : std::nullopt;
}

// A crash during the removal of an export may leave its manifest and only some of its files.
std::optional<v1::FileManifest> ReadManifest(Disk& disk, const std::string& dir) {
  const Result<std::string> bytes = ReadWhole(disk, ManifestPath(dir));
  v1::FileManifest manifest;
  if (!bytes.ok() || !manifest.ParseFromString(*bytes)) return std::nullopt;
  manifest.clear_files();
  const bool intact = ListExportedFiles(disk, dir, &manifest).ok() && !manifest.files().empty() &&
                      manifest.SerializeAsString() == *bytes;
  return intact ? std::optional(std::move(manifest)) : std::nullopt;
}

}  // namespace

std::string ExportId::Directory() const {
  return std::string(kPrefix) + ToHex(number) + '.' + ToHex(receiver.value());
}

Status ListExportedFiles(Disk& disk, const std::string& dir, v1::FileManifest* manifest) {
  ETALON_ASSIGN_OR_RETURN(const std::vector<std::string> names, disk.List(dir));
  const std::string prefix = dir + '/';
  for (const std::string& name : names) {
    if (name == kManifestFile) continue;
    ETALON_ASSIGN_OR_RETURN(const std::uint64_t size, disk.Size(prefix + name));
    v1::FileManifest::File& file = *manifest->add_files();
    file.set_name(name);
    file.set_size(size);
  }
  return OkStatus();
}

DiskJob SaveManifest(const std::string& dir, const v1::FileManifest& manifest) {
  DiskJob job = ReplaceFile(ManifestPath(dir), manifest.SerializeAsString());
  job.push_back(DiskOp::SyncDir(std::string(ParentOf(dir))));
  return job;
}

std::vector<SavedExport> FindSavedExports(Disk& disk, const std::string& stores_dir) {
  std::vector<SavedExport> out;
  const auto names = disk.List(stores_dir);
  if (!names.ok()) return out;
  const std::string prefix = stores_dir + '/';
  for (const std::string& name : *names) {
    if (!name.starts_with(kPrefix) || name.back() != '/') continue;
    SavedExport& saved = out.emplace_back();
    saved.directory = name.substr(0, name.size() - 1);
    const std::optional<ExportId> id = ParseExportId(saved.directory);
    std::optional<v1::FileManifest> manifest = ReadManifest(disk, prefix + saved.directory);
    if (!id || !manifest) continue;
    saved.complete = true;
    saved.id = *id;
    saved.manifest = *std::move(manifest);
  }
  return out;
}

}  // namespace etalon::storage
