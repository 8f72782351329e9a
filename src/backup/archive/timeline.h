// Reads all seals of an archive, and places the bases and the points among them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "backup/archive/seal_chain.h"
#include "backup/archive/windows.h"
#include "backup/format/archive_files.h"
#include "backup/journal/cut.h"
#include "backup/object_store.h"
#include "backup/repository/catalog.h"
#include "backup/runtime.h"
#include "common/status.h"

namespace etalon::backup {

// It takes about 60 bytes for each seal. Positions are indexes into `seals`.
struct Timeline {
  // A seal that is intact, with all its segments.
  struct Step {
    ListedSeal listed;
    std::int64_t sealed_millis = 0;
    std::int64_t complete_millis = 0;
    std::size_t run = 0;  // The position of the first seal since the last gap or damage.
  };
  // The seals from `first` to `last` are of one run, and enclose a cut.
  struct Span {
    std::size_t first = 0;
    std::size_t last = 0;
  };
  struct Base {
    ListedBackup backup;
    Span span;  // From `changes_from` to `consistent_from`.
  };
  struct Point {
    std::string name;
    v1::RestorePoint content;
    std::optional<Span> span = {};
  };

  // The newest base without known damage in the run of this seal that precedes `cut`, or null.
  const Base* BaseFor(std::size_t seal, const Cut& cut) const;
  std::vector<RecoveryWindow> Windows() const;

  ArchiveLayout layout;
  std::vector<Step> seals = {};
  std::vector<Base> bases = {};  // The oldest first.
  std::vector<Point> points = {};
  std::uint64_t last_damaged_number = 0;  // Of the newest seal that is left out, or 0.
  ArchiveSummary summary = {};            // Without its windows and points.
};

// `backups` are those of the collection, with their states. Without `check`, segments are assumed
// to be intact. Seals that are deleted meanwhile are no damage.
Result<Timeline> ReadTimeline(ObjectStore& store, Runtime& runtime, CollectionId collection,
                              std::uint64_t deployment, const std::vector<ListedBackup>& backups,
                              std::optional<SegmentCheck> check);

// Reads the seals of a span again, in order. It fails as DecodeSeal does.
Status ForEachSeal(ObjectStore& store, const Timeline& timeline, Timeline::Span span,
                   const std::function<Status(std::size_t position, v1::Seal& seal)>& visit);

std::vector<SegmentFile> SegmentsOf(const ArchiveLayout& layout, const SealName& name,
                                    const v1::Seal& seal);

}  // namespace etalon::backup
