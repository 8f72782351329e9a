// Decides whether compactions can afford to yield to calls.
//
// A move triggers large compactions on all replicas at about the same time. Calls notice these more
// than the move itself, and a store that takes few writes is in no hurry to finish them.
#pragma once

#include <cstdint>

#include "engine/store/write_pressure.h"

namespace etalon::store {

// A compaction pauses after reading this much.
inline constexpr std::uint64_t kCompactionSliceBytes = std::uint64_t{64} << 10U;

struct StoreLoad {
  double written_bytes_per_second = 0;
  WriteBacklog backlog;
  std::uint64_t free_bytes = 0;  // 0 if unknown.
};

inline bool CompactionsYield(const StoreLoad& load) {
  // Writes continue during a compaction, so it must stop yielding this long before it is urgent.
  constexpr double kLeadSeconds = 30;
  // It lies between the count that starts a compaction and the one that slows writes.
  constexpr double kUrgentLevel0Files = 18;

  const WriteBacklog& backlog = load.backlog;
  // A replica takes a checkpoint after half a write buffer, and each adds a file.
  const double file_bytes = static_cast<double>(backlog.write_buffer_bytes) / 2;
  const double coming_files = load.written_bytes_per_second * kLeadSeconds / file_bytes;
  return static_cast<double>(backlog.level0_files) + coming_files < kUrgentLevel0Files &&
         WritePressure(backlog) <= 0 && load.free_bytes >= backlog.table_bytes;
}

}  // namespace etalon::store
