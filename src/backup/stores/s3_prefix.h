#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backup/object_store.h"
#include "backup/stores/rclone.h"
#include "backup/stores/scratch.h"
#include "common/status.h"

namespace etalon::backup {

// Objects that have been downloaded into temporary files.
struct FetchedObjects {
  std::unique_ptr<ScratchDirectory> scratch;
  std::map<std::string, std::uint64_t> oversized = {};  // The sizes of those that were left out.
};

// The objects below one prefix of a bucket, handled in batches because starting rclone takes longer
// than a request. Errors are those of Rclone::Run, and `abandoned` may be null. Threads: any.
class S3Prefix {
 public:
  static constexpr std::size_t kMaxBatchObjects = 128;

  // `root` is BUCKET or BUCKET/PREFIX.
  S3Prefix(std::string root, S3Options options, S3Credentials credentials)
      : root_(std::move(root)), rclone_(std::move(options), std::move(credentials)) {}

  std::string Url(const std::string& path = {}) const;

  Result<std::vector<ObjectInfo>> List(const std::string& directory);
  Status ForEachObject(const std::string& directory, const ObjectVisitor& visit);
  Status Delete(const std::vector<std::string>& paths);

  // Adds an object to the batch in `scratch`.
  static Status Spool(const ScratchDirectory& scratch, const std::string& path,
                      const ByteSource& content);
  // Uploads the batch, which must not be empty.
  Status Upload(const ScratchDirectory& scratch, const std::atomic<bool>* abandoned);

  // Takes little more temporary space than the sizes in `objects` allow.
  Result<FetchedObjects> Fetch(const std::vector<ObjectInfo>& objects,
                               const std::atomic<bool>* abandoned);
  // Reads one object of a batch, with the errors of ObjectStore::Read.
  Status Read(const FetchedObjects& fetched, const ObjectInfo& object, const ByteSink& sink) const;

 private:
  std::string Remote(const std::string& directory = {}) const;
  // A listing of a directory that does not exist.
  std::vector<std::string> Probe() const { return {"lsf", Remote("etalon-probe")}; }
  // Applies a command to `paths` without listing the bucket. It skips missing objects.
  Result<std::string> RunOn(const std::vector<std::string>& paths, Rclone::Command command);

  const std::string root_;
  Rclone rclone_;
};

}  // namespace etalon::backup
