// Decides whether the compactions that free deleted ranges wait for further deletions.
//
// A move deletes its buckets a few at a time. Compacting after each step would rewrite the same
// tables repeatedly, including the buckets that leave next, and would take CPU from the move.
#pragma once

#include <cstdint>

#include "common/time.h"

namespace etalon::store {

class ReclaimDelay {
 public:
  struct Usage {
    std::uint64_t garbage_bytes = 0;
    std::uint64_t table_bytes = 0;  // Including the garbage.
    std::uint64_t free_bytes = 0;   // 0 if unknown.
  };

  explicit ReclaimDelay(Duration delay) : delay_(delay) {}

  // True for the delay after the garbage last reached a new maximum. Always false if half of the
  // table bytes are garbage, or if the disk has less free space than the tables take.
  bool ShouldWait(SteadyTime now, const Usage& usage) {
    // Estimates vary as compactions run, so growth below the maximum does not restart the delay.
    if (usage.garbage_bytes > peak_bytes_) {
      peak_bytes_ = usage.garbage_bytes;
      until_ = now + delay_;
    }
    return now < until_ && usage.garbage_bytes < usage.table_bytes / 2 &&
           usage.free_bytes >= usage.table_bytes;
  }

  // Forgets the maximum. Called when no garbage is worth a compaction.
  void Reset() { peak_bytes_ = 0; }

 private:
  const Duration delay_;
  std::uint64_t peak_bytes_ = 0;
  SteadyTime until_;
};

}  // namespace etalon::store
