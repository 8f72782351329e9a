#include "operator/platform/local/directory_secret_store.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <vector>

#include "operator/platform/local/files.h"
#include "security/crypto.h"

namespace etalon::controller {
namespace {

namespace fs = std::filesystem;

constexpr char kRevisionPrefix[] = "..etalon-";

// It follows from the contents, so that an edit by hand changes it too.
std::string VersionOfFiles(const security::Files& files) {
  constexpr std::size_t kDigits = 16;
  std::string all;
  for (const auto& [name, bytes] : files) all += fmt::format("{}/{}/{}", name, bytes.size(), bytes);
  return security::Sha256Hex(all).substr(0, kDigits);
}

// Turns the exceptions of std::filesystem, which name the path and the cause, into a status.
template <class Step>
Status WithFilesystem(Step step) {
  try {
    return step();
  } catch (const fs::filesystem_error& error) {
    return Internal(error.what());
  }
}

void MakePrivateDirectory(const fs::path& path) {
  if (::mkdir(path.c_str(), S_IRWXU) == 0 || errno == EEXIST) return;
  throw fs::filesystem_error("cannot create", path, {errno, std::generic_category()});
}

void ReplaceLink(const fs::path& link, const fs::path& target) {
  const fs::path temporary = link.parent_path() / "..link";
  fs::remove(temporary);
  fs::create_symlink(target, temporary);
  fs::rename(temporary, link);
}

// A crash leaves the old or the new files, and the next call removes what is left over.
Status ReplaceSecretFiles(const fs::path& directory, const security::Files& files) {
  std::string revision = kRevisionPrefix + VersionOfFiles(files);
  // After an edit by hand, the revision in use can have the name of the one that replaces it.
  std::error_code no_link;
  if (fs::read_symlink(directory / security::kRevisionLink, no_link) == revision) revision += "-2";
  fs::remove_all(directory / revision);
  MakePrivateDirectory(directory / revision);
  for (const auto& [name, bytes] : files) {
    ETALON_RETURN_IF_ERROR(WritePrivateFile(directory / revision / name, bytes));
    ReplaceLink(directory / name, fs::path(security::kRevisionLink) / name);
  }
  ETALON_RETURN_IF_ERROR(SyncParent(directory / revision / "file"));
  ETALON_RETURN_IF_ERROR(SyncParent(directory / revision));
  ReplaceLink(directory / security::kRevisionLink, revision);
  ETALON_RETURN_IF_ERROR(SyncParent(directory / revision));
  const std::vector<fs::path> entries(fs::directory_iterator(directory), {});
  for (const fs::path& entry : entries) {
    const std::string name = entry.filename();
    if (name != revision && name != security::kRevisionLink && !files.contains(name)) {
      fs::remove_all(entry);
    }
  }
  return OkStatus();
}

Status CheckUnchanged(const std::string& name, const StoredSecret& stored,
                      const std::string& version) {
  if (stored.owner == StoredSecret::kForeign) {
    return FailedPrecondition(Reason::kNone, name + " was not created by the operator");
  }
  if (stored.version == version) return OkStatus();
  return FailedPrecondition(Reason::kNone, name + " has changed since it was read");
}

}  // namespace

Result<StoredSecret> DirectorySecretStore::Read(const std::string& name) const {
  const fs::path directory = fs::path(root_) / name;
  std::error_code error;
  if (fs::symlink_status(directory, error).type() == fs::file_type::not_found) {
    return StoredSecret();
  }
  ETALON_ASSIGN_OR_RETURN(security::Files files, security::ReadFiles(directory));
  const std::string revision = fs::read_symlink(directory / security::kRevisionLink, error);
  std::string version = VersionOfFiles(files);
  return StoredSecret{
      revision.starts_with(kRevisionPrefix) ? StoredSecret::kOurs : StoredSecret::kForeign,
      std::move(files), std::move(version)};
}

Result<std::string> DirectorySecretStore::Write(const std::string& name,
                                                const security::Files& files,
                                                const std::string& version) const {
  ETALON_ASSIGN_OR_RETURN(const StoredSecret stored, Read(name));
  ETALON_RETURN_IF_ERROR(CheckUnchanged(name, stored, version));
  const fs::path directory = fs::path(root_) / name;
  const Status written = WithFilesystem([&]() -> Status {
    if (stored.owner == StoredSecret::kOurs) return ReplaceSecretFiles(directory, files);
    MakePrivateDirectory(root_);
    ETALON_RETURN_IF_ERROR(SyncParent(root_));
    // A directory that is not complete yet would count as foreign.
    const fs::path staged = fs::path(root_) / ".new";
    fs::remove_all(staged);
    MakePrivateDirectory(staged);
    ETALON_RETURN_IF_ERROR(ReplaceSecretFiles(staged, files));
    fs::rename(staged, directory);
    return SyncParent(directory);
  });
  if (!written.ok()) return written;
  return VersionOfFiles(files);
}

Status DirectorySecretStore::Remove(const std::string& name, const std::string& version) const {
  ETALON_ASSIGN_OR_RETURN(const StoredSecret stored, Read(name));
  if (stored.owner == StoredSecret::kAbsent) return OkStatus();
  ETALON_RETURN_IF_ERROR(CheckUnchanged(name, stored, version));
  return WithFilesystem([&] {
    const fs::path staged = fs::path(root_) / ".deleted";
    fs::remove_all(staged);
    fs::rename(fs::path(root_) / name, staged);
    fs::remove_all(staged);
    return SyncParent(staged);
  });
}

}  // namespace etalon::controller
