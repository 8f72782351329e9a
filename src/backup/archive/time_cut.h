// Turns a time into a cut of the archive (docs/internals/archive.md#times).
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <vector>

#include "backup/journal/cut.h"
#include "common/ids.h"
#include "common/status.h"
#include "etalon/v1/archive.pb.h"

namespace etalon::backup {

// The seals bound each shard's position by the archiver's clock. Between those bounds, the dates of
// the entries decide.
class TimeCut {
 public:
  // How far a date may lie outside its bounds.
  static constexpr std::chrono::milliseconds kDateTolerance = std::chrono::seconds(5);

  // `before` is the last seal that was written up to that time.
  TimeCut(const v1::Seal& before, std::int64_t unix_millis);

  // Takes the following seals in order, up to the first that is complete for the time.
  void AddSeal(const v1::Seal& seal);
  // Then takes their entries in order. CLOCK_SKEW if a date that decides is outside its bounds.
  Status AddEntry(ShardUid shard, const v1::JournalEntry& entry);
  // Returns the cut, and sets the time of each shard that had to stop earlier.
  Cut Finish(std::map<ShardUid, std::int64_t>* stopped_millis);

 private:
  struct Bounds {
    std::int64_t earliest_millis = 0;
    std::int64_t latest_millis = 0;
    bool has_mark = false;  // Whether a leader's cursor from after the time limits the shard.
  };
  struct Arrival {
    ShardUid shard;
    std::uint64_t index = 0;
    std::int64_t millis = 0;
    ShardUid source;
    std::uint64_t source_index = 0;
  };

  void StopBefore(ShardUid shard, std::uint64_t index);

  const std::int64_t unix_millis_;
  const std::int64_t complete_millis_;  // Of the seal before.
  const Cut before_;
  Cut cut_;
  std::map<ShardUid, Bounds> bounds_;
  std::vector<Arrival> arrivals_;
};

}  // namespace etalon::backup
