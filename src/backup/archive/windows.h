// What an archive of changes can restore.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "backup/object_store.h"
#include "backup/repository/catalog.h"
#include "backup/runtime.h"
#include "common/ids.h"
#include "common/status.h"

namespace etalon::backup {

// All times from the first to the last can be restored.
struct RecoveryWindow {
  std::int64_t first_millis = 0;  // Unix time.
  std::int64_t last_millis = 0;
  std::string base = {};  // The ID of its oldest base.
};

struct ListedPoint {
  std::string name;
  std::int64_t created_millis = 0;
  bool restorable = false;
};

struct ArchiveSummary {
  CollectionId collection;
  std::uint64_t deployment = 0;
  std::string collection_name = {};
  std::vector<RecoveryWindow> windows = {};  // The oldest first.
  std::vector<ListedPoint> points = {};      // By name.
  std::int64_t sealed_millis = 0;            // Of the newest readable seal.
  std::uint64_t seals = 0;
  std::uint64_t segments = 0;
  std::uint64_t stored_bytes = 0;  // Of the segments.
  std::uint64_t damaged_files = 0;
  std::vector<std::string> problems = {};  // They describe the first of those files.
};

enum class SegmentCheck : std::uint8_t {
  kSizes,     // A listing shows missing and truncated segments, and those marked as damaged.
  kContents,  // Every segment is read. Damaged ones are marked, and intact ones unmarked.
};

// Returns one summary for each deployment that has an archive, among the collections of `backups`.
// Those are the result of ListBackups. It reads all seals.
Result<std::vector<ArchiveSummary>> SummarizeArchives(ObjectStore& store, Runtime& runtime,
                                                      const std::vector<ListedBackup>& backups,
                                                      SegmentCheck check);

}  // namespace etalon::backup
