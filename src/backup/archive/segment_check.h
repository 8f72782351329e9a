// Finds the damaged segments of an archive.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "backup/archive/windows.h"
#include "backup/format/archive_files.h"
#include "backup/object_store.h"
#include "backup/runtime.h"
#include "common/status.h"

namespace etalon::backup {

// Threads: one at a time.
class SegmentChecker {
 public:
  // The references must outlive it.
  SegmentChecker(ObjectStore& store, Runtime& runtime, const ArchiveLayout& layout,
                 SegmentCheck check)
      : store_(store), runtime_(runtime), layout_(layout), check_(check) {}

  // Takes the segments of one seal, and returns the faults of those that are damaged. The seals
  // must come in ascending order, and have been listed before the first call.
  Result<std::vector<Status>> Check(const std::vector<SegmentFile>& files);

 private:
  Status ListDirectoryOf(const SegmentFile& file);
  Status CheckSize(const SegmentFile& file) const;
  void SetMark(const SegmentFile& file, bool damaged);

  ObjectStore& store_;
  Runtime& runtime_;
  const ArchiveLayout& layout_;
  const SegmentCheck check_;
  std::string directory_;
  std::vector<ObjectInfo> listed_;  // The objects in that directory.
  std::set<std::string> marks_;
};

}  // namespace etalon::backup
