// The alerts that storages and routers can raise. Their names are part of the Info calls, so the
// machines that report them and the programs that react to them share this table.
// docs/reference/alerts.md has the conditions, and CONTRIBUTING.md says how to add an alert.
#pragma once

#include <algorithm>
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
  kFeedInterrupted,
  kHeldTransfer,
  kHighReplicationLag,
  kInvalidCfg,
  kInvalidRebalancing,
  kJournalTruncated,
  kLostBuckets,
  kLowRedundancy,
  kMissingMaster,
  kNoTopology,
  kOutOfSync,
  kQuarantinedBuckets,
  kRebalancerShardUnreachable,
  kScrubOverdue,
  kSnapshotBlocked,
  kStaleTerm,
  kStaleTopology,
  kStoreFailure,
  kStoreOverloaded,
  kStuckTransfer,
  kSuboptimalReplica,
  kUnformed,
  kUnknownBuckets,
  kUnreachableMaster,
  kUnreachableReplica,
  kUnreachableReplicaset,
  kWritesRejected,
  kCount,  // The number of codes.
};

inline constexpr Severity kNotRaised = Severity::kGreen;

struct AlertKind {
  AlertCode code;
  std::string_view name;
  Severity at_storage;  // The lowest, if it rises while the condition lasts.
  Severity at_router;
};

inline constexpr std::array<AlertKind, static_cast<std::size_t>(AlertCode::kCount)> kAlertKinds = {{
    {AlertCode::kAllShardsLocked, "ALL_SHARDS_LOCKED", Severity::kYellow, kNotRaised},
    {AlertCode::kAllWeightsZero, "ALL_WEIGHTS_ZERO", Severity::kOrange, kNotRaised},
    {AlertCode::kBucketTooHot, "BUCKET_TOO_HOT", Severity::kYellow, kNotRaised},
    {AlertCode::kBucketTooLarge, "BUCKET_TOO_LARGE", Severity::kYellow, kNotRaised},
    {AlertCode::kClockSkew, "CLOCK_SKEW", Severity::kYellow, kNotRaised},
    {AlertCode::kCollectionIncomplete, "COLLECTION_INCOMPLETE", Severity::kYellow, kNotRaised},
    {AlertCode::kComparisonPending, "COMPARISON_PENDING", Severity::kYellow, kNotRaised},
    {AlertCode::kDiskFull, "DISK_FULL", Severity::kRed, kNotRaised},
    {AlertCode::kDiverged, "DIVERGED", Severity::kRed, kNotRaised},
    {AlertCode::kDoubledBuckets, "DOUBLED_BUCKETS", Severity::kRed, Severity::kRed},
    {AlertCode::kFeedInterrupted, "FEED_INTERRUPTED", kNotRaised, Severity::kYellow},
    {AlertCode::kHeldTransfer, "HELD_TRANSFER", Severity::kRed, kNotRaised},
    {AlertCode::kHighReplicationLag, "HIGH_REPLICATION_LAG", Severity::kYellow, Severity::kYellow},
    {AlertCode::kInvalidCfg, "INVALID_CFG", Severity::kRed, Severity::kRed},
    {AlertCode::kInvalidRebalancing, "INVALID_REBALANCING", Severity::kYellow, kNotRaised},
    {AlertCode::kJournalTruncated, "JOURNAL_TRUNCATED", Severity::kYellow, kNotRaised},
    {AlertCode::kLostBuckets, "LOST_BUCKETS", Severity::kRed, Severity::kRed},
    {AlertCode::kLowRedundancy, "LOW_REDUNDANCY", Severity::kOrange, kNotRaised},
    {AlertCode::kMissingMaster, "MISSING_MASTER", Severity::kOrange, Severity::kOrange},
    {AlertCode::kNoTopology, "NO_TOPOLOGY", kNotRaised, Severity::kRed},
    {AlertCode::kOutOfSync, "OUT_OF_SYNC", Severity::kRed, kNotRaised},
    {AlertCode::kQuarantinedBuckets, "QUARANTINED_BUCKETS", kNotRaised, Severity::kRed},
    {AlertCode::kRebalancerShardUnreachable, "REBALANCER_SHARD_UNREACHABLE", Severity::kYellow,
     kNotRaised},
    {AlertCode::kScrubOverdue, "SCRUB_OVERDUE", Severity::kYellow, kNotRaised},
    {AlertCode::kSnapshotBlocked, "SNAPSHOT_BLOCKED", Severity::kOrange, kNotRaised},
    {AlertCode::kStaleTerm, "STALE_TERM", Severity::kRed, kNotRaised},
    {AlertCode::kStaleTopology, "STALE_TOPOLOGY", kNotRaised, Severity::kYellow},
    {AlertCode::kStoreFailure, "STORE_FAILURE", Severity::kRed, kNotRaised},
    {AlertCode::kStoreOverloaded, "STORE_OVERLOADED", Severity::kOrange, kNotRaised},
    {AlertCode::kStuckTransfer, "STUCK_TRANSFER", Severity::kYellow, Severity::kOrange},
    {AlertCode::kSuboptimalReplica, "SUBOPTIMAL_REPLICA", kNotRaised, Severity::kYellow},
    {AlertCode::kUnformed, "UNFORMED", Severity::kYellow, kNotRaised},
    {AlertCode::kUnknownBuckets, "UNKNOWN_BUCKETS", kNotRaised, Severity::kYellow},
    {AlertCode::kUnreachableMaster, "UNREACHABLE_MASTER", Severity::kYellow, Severity::kOrange},
    {AlertCode::kUnreachableReplica, "UNREACHABLE_REPLICA", Severity::kYellow, Severity::kYellow},
    {AlertCode::kUnreachableReplicaset, "UNREACHABLE_REPLICASET", Severity::kRed, Severity::kRed},
    {AlertCode::kWritesRejected, "WRITES_REJECTED", Severity::kOrange, Severity::kOrange},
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

// `info` is a storage's or a router's response to Info.
template <class Info>
bool HasAlert(const Info& info, AlertCode code) {
  return std::ranges::any_of(info.alerts(),
                             [code](const auto& alert) { return alert.code() == AlertName(code); });
}

}  // namespace etalon
