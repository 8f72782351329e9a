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
#include "storage/node/peer_liveness.h"

namespace etalon::storage {

class DiskPolicy {
 public:
  static constexpr Duration kMeasureEvery = std::chrono::seconds(1);
  // The successor's disk may fill up just as fast, and leadership must not keep circulating.
  static constexpr Duration kStepDownEvery = std::chrono::seconds(10);
  static constexpr Duration kStepDownRetry = std::chrono::seconds(1);
  // A restart reads the whole log before it serves, which takes about ten seconds at this size.
  static constexpr std::uint64_t kMaxExtraLogBytes = std::uint64_t{4} << 30;

  // Writes stop below `reserve_bytes` of free space and resume at twice that much, because a
  // checkpoint or a trimmed log frees a little space only temporarily.
  DiskPolicy(std::uint64_t reserve_bytes, const PeerLiveness& peers, Logger& log)
      : reserve_bytes_(reserve_bytes), peers_(peers), log_(log) {}

  // ---- The local disk. ----
  bool MeasurementDue(SteadyTime now) const { return now - measured_at_ >= kMeasureEvery; }
  // A failed measurement leaves the previous one in effect.
  void OnMeasured(const Result<std::uint64_t>& free_bytes, SteadyTime now);
  // RESOURCE_EXHAUSTED/DISK_FULL while free space is below the reserve.
  Status CheckLocal() const;
  // Free space beyond what is kept for client writes.
  std::uint64_t SpareBytes() const;
  // How much log to keep for a lagging follower, given the size of the snapshot that it would need
  // otherwise. Spare space shrinks as the log grows, so the log takes at most a third of it.
  std::uint64_t LogAllowance(std::uint64_t snapshot_bytes, std::uint64_t min_bytes) const;

  // ---- The shard. ----
  // Recomputes CheckMajority on the leader. Writes fill the followers' disks too, and a shard in
  // which most disks are completely full cannot even serve reads.
  void UpdateMajority(const std::vector<MemberId>& voters, MemberId self, bool self_full,
                      SteadyTime now);
  void ResetMajority() { majority_full_ = false; }
  // RESOURCE_EXHAUSTED/DISK_FULL if some voter's disk is full and the responsive voters with free
  // space are no majority.
  Status CheckMajority() const;

  // False if the member last reported that its disk takes no writes.
  bool MayLead(MemberId member) const;
  // Whether a leader whose disk is full should transfer leadership now.
  bool MayStepDown(SteadyTime now) const { return !majority_full_ && now >= next_step_down_; }
  void OnStepDownStarted(SteadyTime now) { next_step_down_ = now + kStepDownEvery; }
  void OnStepDownFailed(SteadyTime now) { next_step_down_ = now + kStepDownRetry; }

  // The text of the disk-full alert, or empty if it is not raised.
  std::string_view AlertText() const;

 private:
  const std::uint64_t reserve_bytes_;
  const PeerLiveness& peers_;
  Logger& log_;
  SteadyTime measured_at_;
  std::uint64_t free_bytes_ = 0;
  bool low_ = false;
  bool majority_full_ = false;
  SteadyTime next_step_down_;
};

}  // namespace etalon::storage
