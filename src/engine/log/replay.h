// Rebuilds a log's directory and hard state from the records that recovery finds, and checks that
// the records fit together. It does no I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/status.h"
#include "engine/consensus/types.h"
#include "engine/log/directory.h"
#include "engine/log/format.h"
#include "engine/log/recovery.h"

namespace etalon::log {

// What recovery found. First and Last are those of the log right after Open.
struct Recovered {
  // Nothing was ever durable in this log. The owner decides by its identity whether that may be.
  bool blank = true;
  consensus::HardState hard_state;
  // The snapshot that the log starts at; only while nothing after it was trimmed (then First() ==
  // index + 1). The owner needs it when its own state is older than the snapshot.
  std::optional<consensus::Snapshot> snapshot;
  LogIndex first{1};
  LogIndex last;
  // Bytes of records at the end that were never durable and are cut off.
  std::uint64_t torn_bytes = 0;
  // Not OK if damage has cost the entries before `first`. They may not even be
  // committed, so the log must not be used unless the owner's durable state covers them.
  Status damage;
  std::uint32_t damaged_segment = 0;  // The newest one.
};

class Replay {
 public:
  // `directory` is empty, and outlives the instance.
  explicit Replay(Directory& directory) : directory_(directory) {}

  // After OK, the caller adds the record's entries to the directory.
  Status OnRecord(const Content& content);
  Status OnSkipped(const SkippedSegment& segment);
  void OnDamage(std::uint32_t segment, const Status& damage);
  // Fails with the last damage unless later records had the hard state and the end of the log.
  Result<Recovered> Finish(const std::string& dir);

 private:
  Status OnStart(const Content::Start& start);

  Directory& directory_;
  Recovered recovered_;
  // What no record since the last damage has contained.
  bool end_unknown_ = false;
  bool hard_state_unknown_ = false;
};

}  // namespace etalon::log
