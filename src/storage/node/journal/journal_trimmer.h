// Keeps the change journal within its limits, on a leader (docs/internals/change-feed.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "engine/bucket/change_journal.h"
#include "env/disk.h"
#include "env/task_scope.h"
#include "etalon/v1/admin.pb.h"
#include "storage/node/base/replica_parts.h"

namespace etalon::storage {

struct JournalLimits {
  std::uint64_t retention_millis = 0;
  std::uint64_t max_bytes = 0;
  bool disk_full = false;  // The oldest step is deleted whatever its age.
};

// The command that is due at this log time, if any.
std::optional<v1::TrimJournal> PlanTrim(const v1::JournalState& state, const v1::JournalPoint& end,
                                        const JournalLimits& limits, LogTime now);

// The shard must have a journal.
v1::JournalInfo DescribeJournal(const bucket::StateMachine& state, LogTime now);

// Core executor only.
class JournalTrimmer {
 public:
  // Deleted entries free their space only after a checkpoint and a compaction.
  static constexpr Duration kFullDiskPause = std::chrono::seconds(5);

  // The references must outlive the instance.
  JournalTrimmer(const ReplicaParts& parts, Disk& disk) : parts_(parts), disk_(disk) {}

  void OnTick();
  // The text of the alert JOURNAL_TRUNCATED, or an empty one.
  std::string DescribeTruncation() const;

 private:
  const ReplicaParts parts_;
  Disk& disk_;
  bool in_flight_ = false;
  std::uint64_t volume_bytes_ = 0;
  SteadyTime next_measurement_;
  SteadyTime next_trim_for_disk_;
  TaskScope tasks_;
};

}  // namespace etalon::storage
