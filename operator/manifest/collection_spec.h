// What a user asks for, checked: the part of a ShardedCollection that the planner reads. Fields
// that only Kubernetes uses are known to the parser and not kept here.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/ids.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::controller {

enum class ShardPolicy : std::uint8_t { kBalanced, kLocked, kDraining };
enum class RebalancingMode : std::uint8_t { kAutomatic, kManual, kDisabled };
enum class RebalancingPace : std::uint8_t { kAdaptive, kFull };
enum class BalanceBy : std::uint8_t { kBuckets, kBytes };
enum class ReshardingStrategy : std::uint8_t { kAutomatic, kSplit, kWeights };
enum class ScaleDownPolicy : std::uint8_t { kDrain, kForbid };
enum class ConfigUpdate : std::uint8_t { kRolling, kLive };

struct ShardOverride {
  std::uint32_t weight = 100;  // 0..1000000
  ShardPolicy policy = ShardPolicy::kBalanced;

  bool TakesBuckets() const { return policy == ShardPolicy::kBalanced && weight > 0; }
  bool operator==(const ShardOverride&) const = default;
};

struct RebalancingSpec {
  RebalancingMode mode = RebalancingMode::kAutomatic;
  std::string shard;  // kManual: the shard whose leader runs the rebalancer
  std::uint32_t max_freeze_millis = 5;
  double disbalance_threshold_percent = 1;
  std::uint32_t max_sending = 4;
  std::uint32_t max_receiving = 16;
  std::uint64_t max_transfer_bytes_per_second = 200u << 20;  // 0 = no limit
  RebalancingPace pace = RebalancingPace::kAdaptive;
  BalanceBy balance_by = BalanceBy::kBuckets;

  bool operator==(const RebalancingSpec&) const = default;
};

struct ZoneDistance {
  std::string from;
  std::string to;
  std::uint32_t distance = 0;

  bool operator==(const ZoneDistance&) const = default;
};

// Names of Secrets with ca.crt, tls.crt and tls.key. Empty: the operator issues that certificate.
struct SuppliedSecrets {
  std::string storage;
  std::string router;
  std::string operator_client;

  bool operator==(const SuppliedSecrets&) const = default;
};

struct SecuritySpec {
  bool allow_plaintext_clients = false;
  std::int64_t certificate_lifetime_seconds = 7'776'000;
  std::int64_t ca_lifetime_seconds = 315'360'000;
  std::uint64_t ca_rotation = 0;  // Any change starts a rotation.
  std::int64_t rotation_grace_seconds = 3600;
  SuppliedSecrets secrets = {};

  bool operator==(const SecuritySpec&) const = default;
};

enum class Authentication : std::uint8_t { kPassword, kCertificate };

// This user exists in every collection with security, with the admin grant unless the spec
// defines it otherwise.
inline constexpr char kAdminUser[] = "admin";

struct UserSpec {
  std::string name;
  Authentication authentication = Authentication::kPassword;
  bool admin = false;
  std::uint64_t rotation = 0;  // Any change replaces the password or key.
  // Names of spaces, or "*".
  std::set<std::string> read = {};
  std::set<std::string> write = {};
  std::set<std::string> function = {};
  std::set<std::string> watch = {};

  bool operator==(const UserSpec&) const = default;
};

// Where backups are kept.
struct BackupLocation {
  std::string url;                      // s3://BUCKET/PREFIX, or a directory.
  std::string claim_name = {};          // Kubernetes only: the volume that holds the directory.
  std::string endpoint = {};            // Empty means Amazon S3.
  std::string region = {};              // Empty means the default region.
  std::string credentials_secret = {};  // credentialsSecretRef.name
  bool ambient_credentials = false;
  std::string service_account = {};    // Kubernetes only.
  std::string provider = {};           // As rclone names it. Empty lets etalonctl choose.
  std::string encryption_secret = {};  // encryptionKeySecretRef.name
  std::string encryption_entry = {};   // encryptionKeySecretRef.key

  bool is_s3() const { return url.starts_with("s3://"); }
  bool operator==(const BackupLocation&) const = default;
};

// spec.restoreFrom
struct RestoreSpec {
  std::optional<BackupLocation> location = {};  // Without it, a user runs `etalonctl restore`.
  std::string backup = {};                      // A backup's ID. Empty means the newest.
  std::string source = {};                      // The name or ID of the backed-up collection.
  bool allow_partial = false;                   // A backup that lacks buckets may be restored.
  bool skip_damaged = false;
  // At most one of these two selects a state from the archive of changes.
  std::string time = {};  // As the user wrote it, or "latest".
  std::string point = {};
  // Where that state is rebuilt. It has only a url and a claim, and the rest is as in `location`.
  std::optional<BackupLocation> work_location = {};

  bool has_target() const { return !time.empty() || !point.empty(); }
  bool operator==(const RestoreSpec&) const = default;
};

// spec.backup.continuous
struct ContinuousSpec {
  std::uint64_t interval_seconds = 30;
  std::uint64_t max_age_seconds = 691200;  // 0 means no limit.

  bool operator==(const ContinuousSpec&) const = default;
};

// spec.backup
struct BackupSpec {
  BackupLocation location = {};
  std::string schedule = {};  // Five cron fields, in UTC. Empty means only on demand.
  bool suspend = false;
  std::uint64_t deadline_seconds = 21600;
  std::uint64_t max_bytes_per_second = 100u << 20;  // 0 means no limit.
  // A backup is kept if either rule keeps it. If both are 0, every backup is kept.
  std::uint32_t keep_last = 0;
  std::uint64_t keep_seconds = 0;
  bool verify = false;
  std::optional<std::uint64_t> recheck_seconds = {};  // Without it, etalonctl chooses.
  std::optional<ContinuousSpec> continuous = {};

  bool operator==(const BackupSpec&) const = default;
};

// spec.storage.replaceLostReplicas
struct LostReplicasSpec {
  std::uint32_t after_seconds = 1800;
  std::uint32_t max_lost_nodes = 1;

  bool operator==(const LostReplicasSpec&) const = default;
};

// spec.storage.autoGrow
struct AutoGrowSpec {
  std::uint64_t max_bytes = 0;
  std::uint32_t at_percent = 70;
  std::uint32_t by_percent = 50;
  std::uint32_t min_interval_seconds = 21600;

  bool operator==(const AutoGrowSpec&) const = default;
};

// spec.changes
struct ChangesSpec {
  std::uint64_t retention_seconds = 21600;
  std::uint64_t max_bytes = std::uint64_t{2} << 30;
  std::set<std::string> consumers = {};
  std::uint64_t retired_seconds = 600;

  bool operator==(const ChangesSpec&) const = default;
};

// Fields of spec.storage, and the variables that pass them on. They have no defaults in the CRD, so
// the pods of a collection that sets none stay as they are.
inline constexpr std::array<std::pair<const char*, const char*>, 5> kStorageSettings = {{
    {"memoryBudget", "ETALON_MEMORY_BYTES"},
    {"diskReserve", "ETALON_RESERVE_BYTES"},
    {"electionTimeoutMilliseconds", "ETALON_ELECTION_TIMEOUT_MS"},
    {"syncTimeoutMilliseconds", "ETALON_SYNC_TIMEOUT_MS"},
    {"scrubIntervalHours", "ETALON_SCRUB_INTERVAL_HOURS"},
}};

enum class SpaceState : std::uint8_t { kOpen, kClosed, kDropped };

struct CollectionSpec {
  std::string name;
  CollectionId adopt;  // annotation etalon.dev/adopt; 0: none
  std::string version;
  std::string storage_image;     // empty: selected by `version`
  std::string router_image;      // empty: selected by `version`
  std::string jobs_image;        // empty: selected by `version`
  std::uint32_t max_format = 0;  // the data format is not raised above it; 0: no limit
  std::uint32_t shard_num = 0;   // 1..1024
  std::uint32_t bucket_count = 3000;
  std::string shard_by_field;
  v1::KeyType key_type = v1::KEY_TYPE_INT64;
  v1::HashFunction hash = v1::HASH_MURMUR3;
  std::uint32_t replicas_per_shard = 3;  // 1, 3 or 5
  std::vector<std::string> spaces;       // names, in the order of the manifest
  // The spaces with a TTL, and their defaults. 0 means that there is no default.
  std::map<std::string, std::uint64_t> ttl_millis;
  std::map<std::string, SpaceState> space_states;  // Of the spaces that are not open.
  std::chrono::seconds drop_grace{3600};
  std::optional<ChangesSpec> changes;
  std::map<std::string, ShardOverride> shards;
  RebalancingSpec rebalancing;
  ReshardingStrategy strategy = ReshardingStrategy::kAutomatic;
  ScaleDownPolicy scale_down = ScaleDownPolicy::kDrain;
  bool paused = false;
  std::uint32_t routers = 2;
  bool routers_autoscaled = false;  // `routers` is only the initial count of a fleet
  ConfigUpdate config_update = ConfigUpdate::kRolling;
  std::string leader_zone;
  std::vector<ZoneDistance> distances;
  std::map<std::string, std::string> zones;  // local platform only: process name -> zone
  std::string functions_ref;             // functionsConfigMapRef.name; empty: no stored functions
  std::optional<SecuritySpec> security;  // nullopt: plaintext
  std::vector<UserSpec> users;           // as the manifest lists them, without the implicit admin
  std::optional<RestoreSpec> restore_from;
  std::optional<BackupSpec> backup;
  std::optional<LostReplicasSpec> replace_lost_replicas;
  std::optional<AutoGrowSpec> auto_grow;
  std::set<ShardUid> abandon;  // The shards that the annotation etalon.dev/abandon lists.
  // What the CRD rejects although the operator can run it. See CheckCreation and CheckChange.
  std::vector<std::string> violations;
  std::vector<std::string> notices;  // About input that has no effect.

  // The shard as the user named it, or the defaults.
  ShardOverride Override(const std::string& shard) const {
    const auto found = shards.find(shard);
    return found == shards.end() ? ShardOverride() : found->second;
  }
  // A space that the spec does not list counts as open.
  SpaceState StateOf(const std::string& space) const {
    const auto found = space_states.find(space);
    return found == space_states.end() ? SpaceState::kOpen : found->second;
  }

  bool operator==(const CollectionSpec&) const = default;
};

}  // namespace etalon::controller
