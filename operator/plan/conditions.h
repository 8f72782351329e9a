// What people are told: conditions in the manner of Kubernetes, and everything that is being waited
// for.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/ids.h"
#include "common/time.h"

namespace etalon::controller {

enum class ConditionStatus : std::uint8_t { kFalse, kTrue, kUnknown };

// Types: Ready, Available, Reconciling, Stalled, Resharding, Balanced, ScaleDownBlocked,
// TopologyConverged, FewBuckets, FormatUpToDate, FunctionsReady, Paused, Secure, Restored, Damaged,
// ReplicasSpread, Archiving.
// docs/reference/conditions.md says what each means.
struct Condition {
  std::string type;
  ConditionStatus status = ConditionStatus::kUnknown;
  std::string reason;   // CamelCase
  std::string message;  // a sentence
  SteadyTime since;     // of this status

  bool operator==(const Condition&) const = default;
};

// "1 shard" or "2 shards".
std::string Counted(std::uint64_t count, std::string_view noun);
// For irregular plurals and for verbs: "1 shard does" or "2 shards do".
std::string Counted(std::uint64_t count, std::string_view singular, std::string_view plural);

// One thing that is waited for.
struct Wait {
  std::string key;   // the same as long as it is the same wait
  std::string what;  // "waits for ..."
  std::string left;  // how much of it is left; may be empty
  std::string next;  // what happens then
  SteadyTime since;

  bool operator==(const Wait&) const = default;
};

struct ShardReport {
  std::string name;
  ShardUid uid;
  std::string state;  // Creating, Normal, Draining, Locked, Retired, Removed
  std::string leader;
  std::uint64_t term = 0;
  std::uint32_t replicas = 0;
  std::uint32_t ready_replicas = 0;
  std::uint32_t weight = 0;
  // At the highest level of the collection; absent: unknown.
  std::optional<std::uint64_t> buckets;
  std::optional<double> etalon;
  std::optional<double> disbalance_percent;
  std::optional<std::uint64_t> bytes;
  // As its own leader counts them.
  std::uint64_t sending = 0;
  std::uint64_t receiving = 0;
  std::uint64_t garbage = 0;

  bool operator==(const ShardReport&) const = default;
};

// How fast buckets move, according to their sources.
struct MoveSpeed {
  std::uint64_t bytes_per_second = 0;
  std::string limit;       // Calls, RateLimit, Replica, Target or Nothing.
  std::string limited_by;  // The name of that replica or target.
  std::optional<std::uint64_t> millis_left;

  bool operator==(const MoveSpeed&) const = default;
};

// The progress of the rebalancer and of splits.
struct MovesReport {
  std::uint64_t planned = 0;
  std::uint64_t moved = 0;
  std::uint64_t failed = 0;
  std::uint64_t remaining = 0;
  std::uint64_t bytes = 0;
  SteadyTime progress;             // when `moved` last changed
  std::optional<MoveSpeed> speed;  // Absent while no shard sends buckets.

  bool operator==(const MovesReport&) const = default;
};

// When the first of the certificates in use expires, in Unix seconds. 0: there is none.
struct CertificateExpiry {
  std::int64_t leaf = 0;
  std::int64_t ca = 0;

  bool operator==(const CertificateExpiry&) const = default;
};

// An unfinished restore, summed over the shards.
struct RestoreReport {
  std::string backup;  // Its ID. Empty until one is chosen.
  std::uint64_t loaded_bytes = 0;
  std::uint64_t total_bytes = 0;
  std::string failure;     // Why the last run failed, until a later one makes progress.
  bool permanent = false;  // That failure will not go away by itself.
  std::uint32_t first_failed_attempt = 0;  // The first to fail since the last progress.

  bool operator==(const RestoreReport&) const = default;
};

struct SpaceReport {
  std::string name;
  std::string state;  // Open, Closed, Dropping, Purging or Gone.
  // The grace period of a space that is Dropping. Absent until it has begun.
  std::optional<SteadyTime> grace_since = {};
  std::optional<SteadyTime> delete_at = {};

  bool operator==(const SpaceReport&) const = default;
};

// A retired shard that stays for the readers of its journal.
struct KeptShardReport {
  std::string name;
  std::vector<std::string> awaited;
  std::uint64_t remaining_seconds = 0;  // At most.

  bool operator==(const KeptShardReport&) const = default;
};

// The change feed. Times are rounded, so that the status rarely changes, and absent while unknown.
struct ChangesReport {
  std::optional<std::uint64_t> span_seconds;                        // The shortest of any shard.
  std::map<std::string, std::optional<std::uint64_t>> lag_seconds;  // The largest of each consumer.
  std::vector<KeptShardReport> kept;

  bool operator==(const ChangesReport&) const = default;
};

// The last run of its kind that was seen to have ended.
struct RunEnd {
  std::string run = {};  // Its digest and attempt.
  SteadyTime first_seen = {};

  bool operator==(const RunEnd&) const = default;
};

// The archive of changes, once the collection is complete.
struct ArchiveState {
  std::uint64_t interval_seconds = 0;
  SteadyTime since;  // When this operator began to expect reports.
  // The archiver's newest report. The leaders forget it when they restart.
  std::optional<SteadyTime> reported_at = {};
  std::uint64_t archived_millis = 0;  // Unix time. 0 if unknown.
  std::uint64_t window = 0;           // 0 if unknown.
  bool needs_base = false;
  std::string problem = {};
  bool behind = false;  // The reports have a problem, or have stopped.
  RunEnd archiver_end = {};
  RunEnd base_end = {};
  std::string base_failure = {};  // It stays during the next attempt.
  SteadyTime described_at = {};   // When the condition last changed.

  bool operator==(const ArchiveState&) const = default;
};

struct Report {
  std::vector<Condition> conditions;  // by type
  std::vector<Wait> waits;            // by key
  std::vector<ShardReport> shards;
  std::vector<SpaceReport> spaces;
  std::optional<ChangesReport> changes;
  std::optional<ArchiveState> archive;
  std::optional<double> disbalance_percent;  // The largest of any shard. Absent if one is unknown.
  std::optional<MovesReport> moves;          // Absent if unknown.
  std::uint64_t topology_version = 0;
  std::uint64_t settings_version = 0;
  std::uint64_t modulus = 0;
  std::uint32_t wanted_routers = 0;
  std::uint32_t ready_routers = 0;
  std::uint64_t routers_topology = 0;   // the oldest that a ready router has; 0: none is ready
  std::string version;                  // the oldest that runs, as far as it was ever told
  std::uint32_t format = 0;             // data format in force on every shard; 0: unknown
  std::uint32_t supported_format = 0;   // highest that all running programs support; 0: unknown
  std::uint64_t functions_version = 0;  // of the stored functions on every shard; 0: none
  CertificateExpiry expiry;
  std::optional<RestoreReport> restore;
  // Since when the volume of each of these replicas is known to need replacing.
  std::map<std::string, SteadyTime> flawed_since;
  // The replicas that do not respond, each with whether a rolling update may be the cause.
  std::map<std::string, bool> down_by_update;
  // When these replicas were recently asked to take over as leaders, by name and instance.
  std::map<std::string, SteadyTime> asked_to_lead;
  std::optional<SteadyTime> filling_since;  // Some volume has been above autoGrow.atPercent.

  const Condition* Find(std::string_view type) const;
  bool operator==(const Report&) const = default;
};

std::string_view StatusName(ConditionStatus status);  // "True"

// Takes over `since` of what has not changed since the last report.
void KeepSince(const Report& last, SteadyTime now, Report* report);

}  // namespace etalon::controller
