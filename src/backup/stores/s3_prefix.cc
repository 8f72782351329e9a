#include "backup/stores/s3_prefix.h"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <system_error>

#include "backup/stores/files.h"
#include "backup/stores/paths.h"

namespace etalon::backup {
namespace {

constexpr char kBatchDirectory[] = "objects";
// A data file has about 1 MiB, so the latency of a request matters more than its bandwidth.
constexpr std::size_t kParallelRequests = 32;

std::string BatchIn(const ScratchDirectory& scratch) {
  return scratch.path() + "/" + kBatchDirectory;
}

// Parses a line "SIZE;NAME" of `rclone lsf --format=sp`.
Result<ObjectInfo> ParseListingLine(std::string_view line) {
  std::int64_t size = 0;
  const char* end = line.data() + line.size();
  const auto [rest, error] = std::from_chars(line.data(), end, size);
  if (error != std::errc() || rest == end || *rest != ';') {
    return Internal("rclone printed an invalid listing");
  }
  ObjectInfo object{std::string(rest + 1, end), 0, line.ends_with('/')};
  if (object.is_directory) {
    object.name.pop_back();
  } else {
    object.size = static_cast<std::uint64_t>(std::max<std::int64_t>(size, 0));
  }
  return object;
}

Result<std::vector<ObjectInfo>> ParseListing(const std::string& text) {
  std::vector<ObjectInfo> objects;
  LineSplitter lines([&objects](std::string_view line) {
    ETALON_ASSIGN_OR_RETURN(ObjectInfo object, ParseListingLine(line));
    if (!object.name.empty()) objects.push_back(std::move(object));
    return OkStatus();
  });
  ETALON_RETURN_IF_ERROR(lines.Add(text));
  ETALON_RETURN_IF_ERROR(lines.Finish());
  std::ranges::sort(objects, {}, &ObjectInfo::name);
  return objects;
}

}  // namespace

std::string S3Prefix::Url(const std::string& path) const {
  return "s3://" + root_ + (path.empty() ? "" : "/" + path);
}

// The final slash tells rclone that this is no object.
std::string S3Prefix::Remote(const std::string& directory) const {
  return Rclone::kRemote + root_ + "/" + (directory.empty() ? "" : directory + "/");
}

Result<std::vector<ObjectInfo>> S3Prefix::List(const std::string& directory) {
  if (!directory.empty()) ETALON_RETURN_IF_ERROR(CheckObjectPath(directory));
  ETALON_ASSIGN_OR_RETURN(
      const std::string listing,
      rclone_.Run({"list " + Url(directory), {"lsf", Remote(directory), "--format=sp"}}));
  return ParseListing(listing);
}

Status S3Prefix::ForEachObject(const std::string& directory, const ObjectVisitor& visit) {
  if (!directory.empty()) ETALON_RETURN_IF_ERROR(CheckObjectPath(directory));
  const auto on_line = [&visit](std::string_view line) {
    ETALON_ASSIGN_OR_RETURN(const ObjectInfo object, ParseListingLine(line));
    const bool child = !object.name.empty() && object.name.find('/') == std::string::npos;
    return child ? visit(object) : OkStatus();
  };
  // Only a recursive listing is printed page by page. rclone holds any other one in memory.
  return rclone_
      .Run({.action = "list " + Url(directory),
            .arguments = {"lsf", Remote(directory), "--format=sp", "-R", "--files-only"},
            .on_line = on_line})
      .status();
}

Status S3Prefix::Delete(const std::vector<std::string>& paths) {
  for (const std::string& path : paths) ETALON_RETURN_IF_ERROR(CheckObjectPath(path));
  constexpr std::size_t kBatchPaths = 256;
  // rclone 1.60 deletes with its transfers, and a current one with its checkers.
  const Rclone::Command command{"delete from " + Url(), {"delete", Remote(), "--transfers=128"}};
  std::vector<std::string> batch;
  for (const std::string& path : paths) {
    batch.push_back(path);
    if (batch.size() < kBatchPaths && &path != &paths.back()) continue;
    ETALON_RETURN_IF_ERROR(RunOn(batch, command).status());
    batch.clear();
  }
  return OkStatus();
}

Status S3Prefix::Spool(const ScratchDirectory& scratch, const std::string& path,
                       const ByteSource& content) {
  ETALON_RETURN_IF_ERROR(CheckObjectPath(path));
  return WriteFileBelow(scratch.path(), kBatchDirectory + ("/" + path), content).status();
}

Status S3Prefix::Upload(const ScratchDirectory& scratch, const std::atomic<bool>* abandoned) {
  // `move` removes what it has uploaded, so a retry sends only the rest. The store checks each
  // request's Content-MD5. Its ETag is not compared, because with some encryption it is no MD5.
  return rclone_
      .Run({"write to " + Url(),
            {"move", BatchIn(scratch), Remote(), "--no-check-dest", "--no-traverse",
             "--ignore-checksum", "--transfers=" + std::to_string(kParallelRequests),
             "--buffer-size=0"},
            abandoned,
            Probe()})
      .status();
}

Result<FetchedObjects> S3Prefix::Fetch(const std::vector<ObjectInfo>& objects,
                                       const std::atomic<bool>* abandoned) {
  constexpr std::uint64_t kSlackBytes = 4u << 20;
  constexpr std::uint64_t kHugeBytes = std::uint64_t{1} << 50;
  std::vector<std::string> paths;
  std::map<std::string, std::uint64_t> limits;
  std::uint64_t total = kSlackBytes;
  for (const ObjectInfo& object : objects) {
    ETALON_RETURN_IF_ERROR(CheckObjectPath(object.name));
    paths.push_back(object.name);
    limits[object.name] = std::max(limits[object.name], object.size);
    total += std::min(object.size, kHugeBytes);
  }
  FetchedObjects fetched;
  const std::string action = "read " + Url(paths.size() == 1 ? paths[0] : "");
  const auto copy = [&](const std::string& limit) -> Status {
    ETALON_ASSIGN_OR_RETURN(fetched.scratch, ScratchDirectory::Create());
    if (paths.empty()) return OkStatus();
    return RunOn(paths, {action,
                         {"copy", Remote(), BatchIn(*fetched.scratch), "--no-check-dest",
                          "--ignore-checksum", "--transfers=" + std::to_string(kParallelRequests),
                          "--buffer-size=0", "--multi-thread-streams=0", "--local-no-preallocate",
                          "--max-transfer=" + limit},
                         abandoned})
        .status();
  };
  const Status copied = copy(std::to_string(total) + "B");
  if (copied.ok()) return fetched;
  if (copied.code() != Code::kOutOfRange) return copied;

  ETALON_ASSIGN_OR_RETURN(
      const std::string listing,
      RunOn(paths, {action, {"lsf", Remote(), "--format=sp", "-R", "--files-only"}, abandoned}));
  ETALON_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> found, ParseListing(listing));
  for (const ObjectInfo& object : found) {
    if (object.size <= limits[object.name]) continue;
    fetched.oversized[object.name] = object.size;
    std::erase(paths, object.name);
  }
  ETALON_RETURN_IF_ERROR(copy("off"));
  return fetched;
}

Status S3Prefix::Read(const FetchedObjects& fetched, const ObjectInfo& object,
                      const ByteSink& sink) const {
  const std::string url = Url(object.name);
  if (const auto it = fetched.oversized.find(object.name); it != fetched.oversized.end())
    return ObjectTooLarge(url, it->second, object.size);
  const std::string file = BatchIn(*fetched.scratch) + "/" + object.name;
  std::error_code error;
  if (const std::uint64_t size = std::filesystem::file_size(file, error);
      !error && size > object.size)
    return ObjectTooLarge(url, size, object.size);
  Status read = ReadFileInPieces(file, object.size, sink);
  // A fault of the temporary disk says nothing about the object.
  if (read.code() == Code::kDataLoss && read.message().find(file) != std::string::npos)
    return Unavailable(Reason::kNone, read.message());
  if (read.code() != Code::kNotFound) return read;
  if (!std::filesystem::exists(fetched.scratch->path(), error))
    return Unavailable(Reason::kNone, fetched.scratch->path() + " was removed while in use");
  return NotFound(url + " does not exist");
}

Result<std::string> S3Prefix::RunOn(const std::vector<std::string>& paths,
                                    Rclone::Command command) {
  std::string lines;
  for (const std::string& path : paths) lines += path + "\n";
  ETALON_ASSIGN_OR_RETURN(const auto scratch, ScratchDirectory::Create());
  ETALON_RETURN_IF_ERROR(WriteFileBelow(scratch->path(), "paths", SourceOf(lines)).status());
  // If all lookups fail, rclone 1.60 hangs unless there is a checker for every second path.
  const std::size_t checkers = std::max(kParallelRequests, (paths.size() / 2) + 1);
  command.arguments.insert(command.arguments.end(),
                           {"--files-from-raw=" + scratch->path() + "/paths", "--no-traverse",
                            "--checkers=" + std::to_string(checkers)});
  if (paths.size() > 1) command.probe = Probe();
  return rclone_.Run(command);
}

}  // namespace etalon::backup
