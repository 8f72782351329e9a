// Decides what the free space on the disks of a shard's replicas means for writes, transfers, log
// retention and leadership. The owner measures the disk and passes the time.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>
#include <vector>

#include "common/ids.h"
#include "common/logger.h"
#include "common/status.h"
#include "common/time.h"
#include "storage/node/base/options.h"
#include "storage/node/membership/peer_liveness.h"

namespace etalon::storage {

class DiskPolicy {
 public:
  static constexpr Duration kMeasureEvery = std::chrono::seconds(1);
  // The successor's disk may fill up just as fast, and leadership must not keep circulating.
  static constexpr Duration kStepDownEvery = std::chrono::seconds(10);
  static constexpr Duration kStepDownRetry = std::chrono::seconds(1);
  // Enough for the largest compaction.
  static constexpr std::uint64_t kMaxGrownReserveBytes = std::uint64_t{4} << 30;
  // A restart reads the first record of each segment, which takes seconds at this size.
  static constexpr std::uint64_t kMaxLogBytes = std::uint64_t{32} << 30;

  // What this replica has on the disk. Together with the free space, that is its volume: other
  // users of the same file system do not count.
  struct Usage {
    std::uint64_t log_bytes;
    std::uint64_t store_bytes;
  };

  // Writes stop below the reserve of free space and resume at twice that much, because a
  // checkpoint or a trimmed log frees a little space only temporarily.
  // The arguments must outlive the instance.
  DiskPolicy(const NodeOptions& options, const PeerLiveness& peers, Logger& log)
      : options_(options), peers_(peers), log_(log), reserve_bytes_(options.reserve_bytes) {}

  // ---- The local disk. ----
  bool MeasurementDue(SteadyTime now) const { return now - measured_at_ >= kMeasureEvery; }
  // A failed measurement leaves the previous one in effect.
  void OnMeasured(const Result<std::uint64_t>& free_bytes, SteadyTime now, Usage usage = {});
  std::uint64_t reserve_bytes() const { return reserve_bytes_; }
  // RESOURCE_EXHAUSTED/DISK_FULL while free space is below the reserve.
  Status CheckLocal() const;
  // The same for deletes, which may use three quarters of the reserve.
  Status CheckDeletes() const;
  // Free space beyond what is kept for client writes.
  std::uint64_t SpareBytes() const;
  // The log takes at most half of the space that is not in the store or the reserve.
  consensus::LogBudget LogBudget() const;
  // The log is trimmed only up to a checkpoint, so a small volume needs them more often.
  std::uint64_t CheckpointBytes() const;

  // ---- The shard. ----
  // Recomputes CheckMajority on the leader. Writes fill the followers' disks too, and a shard in
  // which most disks are completely full cannot even serve reads.
  void UpdateMajority(const std::vector<MemberId>& voters, MemberId self, bool self_full,
                      SteadyTime now);
  void ResetMajority() { majority_full_ = majority_overloaded_ = false; }
  // RESOURCE_EXHAUSTED/DISK_FULL if some voter's disk is full and the responsive voters with free
  // space are no majority. OVERLOADED if followers whose stores have fallen behind are needed for a
  // majority: they would soon stop responding, and the leader would lose its quorum.
  Status CheckMajority() const;

  // False if the member last reported that its disk takes no writes or is damaged.
  bool MayLead(MemberId member) const;
  bool IsDamaged(MemberId member) const;
  // Whether a leader whose disk is full should transfer leadership now.
  bool MayStepDown(SteadyTime now) const { return !majority_full_ && now >= next_step_down_; }
  // The same for a damaged one. No replica transfers leadership back to it.
  bool MayStepDownForDamage(SteadyTime now) const { return now >= next_attempt_; }
  void OnStepDownStarted(SteadyTime now) {
    next_step_down_ = now + kStepDownEvery;
    next_attempt_ = now + kStepDownRetry;
  }
  void OnStepDownFailed(SteadyTime now) { next_step_down_ = now + kStepDownRetry; }

  // The text of the disk-full alert, or empty if it is not raised.
  std::string_view AlertText() const;

 private:
  std::uint64_t VolumeBytes() const { return free_bytes_ + usage_.log_bytes + usage_.store_bytes; }

  const NodeOptions& options_;
  const PeerLiveness& peers_;
  Logger& log_;
  std::uint64_t reserve_bytes_;
  SteadyTime measured_at_;
  Usage usage_{};
  std::uint64_t free_bytes_ = 0;
  bool low_ = false;
  bool majority_full_ = false;
  bool majority_overloaded_ = false;
  SteadyTime next_step_down_;
  SteadyTime next_attempt_;
};

}  // namespace etalon::storage
