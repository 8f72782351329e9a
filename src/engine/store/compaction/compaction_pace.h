// Decides how much compactions yield to calls during and after a move.
//
// A move triggers large compactions on all replicas at about the same time. Calls notice these more
// than the move itself, and a store that takes few writes is in no hurry to finish them.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "common/time.h"
#include "engine/store/write_pressure.h"

namespace etalon::store {

// A compaction pauses after reading this much.
inline constexpr std::uint64_t kCompactionSliceBytes = std::uint64_t{64} << 10U;

struct StoreLoad {
  std::optional<Duration> since_move;  // Null if no bucket has arrived or left.
  double operations_per_second = 0;
  double written_bytes_per_second = 0;
  WriteBacklog backlog;
  std::uint64_t free_bytes = 0;  // 0 if unknown.
};

// Returns the pause after each slice, or zero for full speed.
inline Duration CompactionPause(const StoreLoad& load) {
  constexpr Duration kLongestGapInMove = std::chrono::seconds(10);
  constexpr Duration kYieldsAfterMove = std::chrono::minutes(10);
  constexpr double kIdleOperations = 20;
  // Slow compactions could not keep up with more.
  constexpr double kLightWriteBytes = 1U << 20U;
  // Both lie between the count that starts a compaction and the one that slows writes.
  constexpr std::uint64_t kManyLevel0Files = 15;
  constexpr std::uint64_t kUrgentLevel0Files = 18;

  if (!load.since_move || *load.since_move > kYieldsAfterMove) return Duration::zero();
  const WriteBacklog& backlog = load.backlog;
  const bool urgent = load.written_bytes_per_second > kLightWriteBytes ||
                      backlog.level0_files >= kUrgentLevel0Files || WritePressure(backlog) > 0 ||
                      load.free_bytes < backlog.table_bytes;
  if (urgent || load.operations_per_second < kIdleOperations) return Duration::zero();
  const bool can_wait =
      *load.since_move < kLongestGapInMove && backlog.level0_files < kManyLevel0Files;
  return std::chrono::milliseconds(can_wait ? 64 : 8);
}

}  // namespace etalon::store
