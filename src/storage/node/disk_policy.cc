#include "storage/node/disk_policy.h"

#include <algorithm>
#include <string>

namespace etalon::storage {

namespace {

constexpr std::string_view kMajorityFullText =
    "the disks of most replicas of this shard are full: writes are rejected until space is freed";

}  // namespace

void DiskPolicy::OnMeasured(const Result<std::uint64_t>& free_bytes, SteadyTime now, Usage usage) {
  measured_at_ = now;
  if (!free_bytes.ok()) return;
  free_bytes_ = *free_bytes;
  usage_ = usage;
  const std::uint64_t share = VolumeBytes() / 100 * options_.reserve_percent;
  reserve_bytes_ = std::max(options_.reserve_bytes, std::min(share, kMaxGrownReserveBytes));
  const bool low = free_bytes_ < reserve_bytes_ * (low_ ? 2 : 1);
  if (low != low_) log_.Warning(low ? "disk_full" : "disk_has_room", {{"free", free_bytes_}});
  low_ = low;
}

Status DiskPolicy::CheckLocal() const {
  if (!low_) return OkStatus();
  return ResourceExhausted("the disk is full: writes are rejected until space is freed",
                           Reason::kDiskFull);
}

Status DiskPolicy::CheckDeletes() const {
  return free_bytes_ < reserve_bytes_ / 4 ? CheckLocal() : OkStatus();
}

std::uint64_t DiskPolicy::SpareBytes() const {
  return free_bytes_ - std::min(free_bytes_, 2 * reserve_bytes_);
}

consensus::LogBudget DiskPolicy::LogBudget() const {
  const std::uint64_t available = free_bytes_ + usage_.log_bytes;
  const std::uint64_t half = (available - std::min(available, 2 * reserve_bytes_)) / 2;
  // With fewer segments, a follower that is a moment behind would need a snapshot.
  const std::uint64_t least = 2 * options_.log_segment_bytes;
  const std::uint64_t most = std::max(std::min(half, kMaxLogBytes), least);
  const std::uint64_t tenth = std::clamp(VolumeBytes() / 10, least, most);
  // Beyond this, copying the store is much quicker than replaying the log.
  const std::uint64_t useful = std::max(usage_.store_bytes, 16 * options_.raft.log_bytes);
  return {.idle = std::min(tenth, options_.raft.log_bytes),
          .lagging = std::min(tenth, useful),
          .snapshot = most};
}

std::uint64_t DiskPolicy::CheckpointBytes() const {
  return std::min(options_.checkpoint_bytes, LogBudget().snapshot / 2);
}

void DiskPolicy::UpdateMajority(const std::vector<MemberId>& voters, MemberId self, bool self_full,
                                SteadyTime now) {
  std::size_t writable = 0;
  std::size_t overloaded = 0;  // These are among the writable ones.
  bool any_full = false;
  for (const MemberId voter : voters) {
    const PeerLiveness::Report* report = peers_.Find(voter);
    const bool full = voter == self ? self_full : report != nullptr && report->disk_full;
    any_full = any_full || full;
    if (full || (voter != self && peers_.IsUnresponsive(voter, now))) continue;
    ++writable;
    if (voter != self && report != nullptr && report->takes_no_writes) ++overloaded;
  }
  majority_overloaded_ = overloaded > 0 && writable - overloaded <= voters.size() / 2;
  majority_full_ = any_full && writable <= voters.size() / 2;
}

Status DiskPolicy::CheckMajority() const {
  if (majority_full_) return ResourceExhausted(std::string(kMajorityFullText), Reason::kDiskFull);
  if (!majority_overloaded_) return OkStatus();
  return ResourceExhausted("the disks of this shard's followers are overloaded: try again later",
                           Reason::kOverloaded);
}

bool DiskPolicy::MayLead(MemberId member) const {
  const PeerLiveness::Report* report = peers_.Find(member);
  return report == nullptr || (!report->takes_no_writes && !report->damaged);
}

bool DiskPolicy::IsDamaged(MemberId member) const {
  const PeerLiveness::Report* report = peers_.Find(member);
  return report != nullptr && report->damaged;
}

std::string_view DiskPolicy::AlertText() const {
  if (low_) return "free disk space is below the reserve: writes are rejected until space is freed";
  return majority_full_ ? kMajorityFullText : std::string_view();
}

}  // namespace etalon::storage
