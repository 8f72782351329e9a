#include "operator/platform/local/function_directory.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <cerrno>
#include <fstream>
#include <system_error>
#include <utility>

namespace etalon::controller {
namespace {

std::string CannotRead(const std::filesystem::path& path, const std::error_code& error) {
  return fmt::format("{} cannot be read: {}", path.string(), error.message());
}

std::error_code LastFileError() { return {errno, std::generic_category()}; }

}  // namespace

bool FunctionDirectory::Poll(const std::string& ref) {
  if (ref.empty()) return std::exchange(source_, nullptr) != nullptr;
  const Listing listing = List(ref);
  const bool settled = std::exchange(polled_, listing) == listing;
  const bool known = source_ != nullptr && source_->ref == ref;
  // A failed read is repeated, since its cause may end without a change to the files.
  if (known && (!settled || (listing == read_ && source_->reason != kSourceUnreadable)))
    return false;
  FunctionSource source = Read(ref, listing);
  if (List(ref) != listing) return false;  // The files changed while they were read.
  read_ = listing;
  if (known && source.message == source_->message &&
      SameModules(source.functions, source_->functions)) {
    return false;
  }
  source_ = std::make_shared<const FunctionSource>(std::move(source));
  return true;
}

FunctionDirectory::Listing FunctionDirectory::List(const std::string& ref) const {
  const std::filesystem::path directory = base_ / ref;
  Listing out;
  std::size_t modules = 0;
  std::size_t bytes = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator it(directory, error), end; !error && it != end;
       it.increment(error)) {
    const std::string name = it->path().filename().string();
    if (!IsModuleFile(name)) continue;
    struct stat info {};
    if (::stat(it->path().c_str(), &info) != 0)
      return {{}, kSourceUnreadable, CannotRead(it->path(), LastFileError())};
    // Opening a named pipe would block the operator.
    if (!S_ISREG(info.st_mode))
      return {{}, kSourceUnreadable, it->path().string() + " is not a regular file"};
    const auto size = static_cast<std::size_t>(info.st_size);
    bytes += size;
    if (++modules <= kMaxFunctionModules)
      out.files[name] = {info.st_ino, size, info.st_ctim.tv_sec, info.st_ctim.tv_nsec};
  }
  if (error == std::errc::no_such_file_or_directory)
    return {{}, kSourceMissing, fmt::format("the directory {} does not exist", directory.string())};
  if (error) return {{}, kSourceUnreadable, CannotRead(directory, error)};
  if (std::string excess = CheckSourceSize(modules, bytes); !excess.empty())
    return {{}, kSourceTooLarge, std::move(excess)};
  return out;
}

FunctionSource FunctionDirectory::Read(const std::string& ref, const Listing& listing) const {
  if (!listing.reason.empty()) return {ref, {}, listing.reason, listing.message};
  std::map<std::string, std::string> files;
  for (const auto& [name, stamp] : listing.files) {
    const std::filesystem::path path = base_ / ref / name;
    std::string text(stamp.bytes, '\0');
    std::ifstream in(path, std::ios::binary);
    in.read(text.data(), static_cast<std::streamsize>(text.size()));
    if (!in) return {ref, {}, kSourceUnreadable, CannotRead(path, LastFileError())};
    files.emplace(name, std::move(text));
  }
  return SourceOfFiles(ref, files);
}

}  // namespace etalon::controller
