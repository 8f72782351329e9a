// Finds out what a directory of segments holds: which records, in which order, and whether
// something is missing. The rules and why they are sound: docs/internals/formats.md, "Log
// segments".
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "common/status.h"
#include "engine/log/format.h"
#include "engine/log/writer.h"
#include "env/disk.h"

namespace etalon::log {

struct Found {
  Tail tail;  // no segments: nothing was ever durable
  std::uint64_t torn_bytes = 0;
};

// A segment of which only the first record was read. The term did not change in it, so it holds the
// entries in (start.base_index, next.base_index], and they all have that term.
struct SkippedSegment {
  Content::Start start;
  Content::Start next;  // Of the following segment.
  Position records;
  std::uint32_t bytes = 0;  // From `records` to the end of the file.
};

// Is given every record that counts, in order. A failure is annotated with file and offset and
// ends the recovery.
struct RecoverySink {
  std::function<Status(Position, const Content&, std::string_view payload)> record;
  std::function<Status(const SkippedSegment&)> skipped;
  // Records are missing here. Unless this fails, recovery continues with the next whole one.
  std::function<Status(std::uint32_t segment, const Status& damage)> damaged;
};

// Only reads. A directory that does not exist is an empty one. The newest `verified_segments`, and
// at least one, are never skipped.
Result<Found> Recover(Disk& disk, const std::string& dir, std::uint32_t verified_segments,
                      const RecoverySink& sink);

}  // namespace etalon::log
