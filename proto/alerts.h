// The alerts that a storage can raise. Their names are part of Admin.Info, so the machines that
// report them and the programs that react to them share this table. docs/reference/alerts.md has
// the conditions, and CONTRIBUTING.md says how to add an alert.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace etalon {

// VShard's scale.
enum class Severity : std::uint8_t { kGreen = 0, kYellow = 1, kOrange = 2, kRed = 3 };

// The values are neither stored nor sent.
enum class AlertCode : std::uint8_t {
  kAllShardsLocked,
  kAllWeightsZero,
  kBucketTooHot,
  kBucketTooLarge,
  kClockSkew,
  kCollectionIncomplete,
  kComparisonPending,
  kDiskFull,
  kDiverged,
  kDoubledBuckets,
  kHeldTransfer,
  kHighReplicationLag,
  kInvalidCfg,
  kInvalidRebalancing,
  kLostBuckets,
  kLowRedundancy,
  kMissingMaster,
  kOutOfSync,
  kRebalancerShardUnreachable,
  kSnapshotBlocked,
  kStaleTerm,
  kStoreFailure,
  kStoreOverloaded,
  kStuckTransfer,
  kUnformed,
  kUnreachableMaster,
  kUnreachableReplica,
  kUnreachableReplicaset,
  kWritesRejected,
  kCount,  // The number of codes.
};

struct AlertKind {
  AlertCode code;
  std::string_view name;
  Severity severity;  // The lowest, if it rises while the condition lasts.
};

inline constexpr std::array<AlertKind, static_cast<std::size_t>(AlertCode::kCount)> kAlertKinds = {{
    {AlertCode::kAllShardsLocked, "ALL_SHARDS_LOCKED", Severity::kYellow},
    {AlertCode::kAllWeightsZero, "ALL_WEIGHTS_ZERO", Severity::kOrange},
    {AlertCode::kBucketTooHot, "BUCKET_TOO_HOT", Severity::kYellow},
    {AlertCode::kBucketTooLarge, "BUCKET_TOO_LARGE", Severity::kYellow},
    {AlertCode::kClockSkew, "CLOCK_SKEW", Severity::kYellow},
    {AlertCode::kCollectionIncomplete, "COLLECTION_INCOMPLETE", Severity::kYellow},
    {AlertCode::kComparisonPending, "COMPARISON_PENDING", Severity::kYellow},
    {AlertCode::kDiskFull, "DISK_FULL", Severity::kRed},
    {AlertCode::kDiverged, "DIVERGED", Severity::kRed},
    {AlertCode::kDoubledBuckets, "DOUBLED_BUCKETS", Severity::kRed},
    {AlertCode::kHeldTransfer, "HELD_TRANSFER", Severity::kRed},
    {AlertCode::kHighReplicationLag, "HIGH_REPLICATION_LAG", Severity::kYellow},
    {AlertCode::kInvalidCfg, "INVALID_CFG", Severity::kRed},
    {AlertCode::kInvalidRebalancing, "INVALID_REBALANCING", Severity::kYellow},
    {AlertCode::kLostBuckets, "LOST_BUCKETS", Severity::kRed},
    {AlertCode::kLowRedundancy, "LOW_REDUNDANCY", Severity::kOrange},
    {AlertCode::kMissingMaster, "MISSING_MASTER", Severity::kOrange},
    {AlertCode::kOutOfSync, "OUT_OF_SYNC", Severity::kRed},
    {AlertCode::kRebalancerShardUnreachable, "REBALANCER_SHARD_UNREACHABLE", Severity::kYellow},
    {AlertCode::kSnapshotBlocked, "SNAPSHOT_BLOCKED", Severity::kOrange},
    {AlertCode::kStaleTerm, "STALE_TERM", Severity::kRed},
    {AlertCode::kStoreFailure, "STORE_FAILURE", Severity::kRed},
    {AlertCode::kStoreOverloaded, "STORE_OVERLOADED", Severity::kOrange},
    {AlertCode::kStuckTransfer, "STUCK_TRANSFER", Severity::kYellow},
    {AlertCode::kUnformed, "UNFORMED", Severity::kYellow},
    {AlertCode::kUnreachableMaster, "UNREACHABLE_MASTER", Severity::kYellow},
    {AlertCode::kUnreachableReplica, "UNREACHABLE_REPLICA", Severity::kYellow},
    {AlertCode::kUnreachableReplicaset, "UNREACHABLE_REPLICASET", Severity::kRed},
    {AlertCode::kWritesRejected, "WRITES_REJECTED", Severity::kOrange},
}};

constexpr bool AlertKindsAreInOrder() {
  for (std::size_t i = 0; i < kAlertKinds.size(); ++i) {
    if (static_cast<std::size_t>(kAlertKinds[i].code) != i) return false;
    if (i > 0 && kAlertKinds[i].name <= kAlertKinds[i - 1].name) return false;
  }
  return true;
}
static_assert(AlertKindsAreInOrder(), "each AlertCode needs one row, and both are sorted by name");

constexpr const AlertKind& AlertKindOf(AlertCode code) {
  return kAlertKinds[static_cast<std::size_t>(code)];
}
constexpr std::string_view AlertName(AlertCode code) { return AlertKindOf(code).name; }

}  // namespace etalon
