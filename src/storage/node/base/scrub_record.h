// What the scrubber keeps across restarts (docs/internals/formats.md, "The scrub's file").
#pragma once

#include <optional>
#include <string>

#include "common/time.h"
#include "env/disk.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::storage {

inline constexpr char kScrubFile[] = "SCRUB";

// Where a pass over the store and then the log continues.
struct ScrubPosition {
  bool in_log = false;
  std::string cursor;

  bool operator==(const ScrubPosition&) const = default;
};

struct ScrubRecord {
  std::string generation;  // Of the store that the verdict and the position are about.
  v1::Integrity::State state = v1::Integrity::INTACT;
  std::string cause;
  ScrubPosition position;
  Duration age{};  // The time since the last complete pass.
};

// Reads the file synchronously, and adds the time since it was written to the age. Nullopt if it is
// missing or invalid.
std::optional<ScrubRecord> ReadScrubRecord(Disk& disk, UnixTime now);
DiskJob WriteScrubRecord(const ScrubRecord& record, UnixTime now);

}  // namespace etalon::storage
