// Names and labels by which children of a collection are found.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/ids.h"

namespace etalon::controller {

inline constexpr char kCollectionLabel[] = "etalon.dev/collection";
inline constexpr char kShardLabel[] = "etalon.dev/shard";
inline constexpr char kShardUidLabel[] = "etalon.dev/shard-uid";  // hexadecimal
inline constexpr char kComponentLabel[] = "app.kubernetes.io/component";
inline constexpr char kStorageComponent[] = "storage";  // components
inline constexpr char kRouterComponent[] = "router";
inline constexpr char kRecordComponent[] = "record";
inline constexpr char kBackupComponent[] = "backup";
inline constexpr char kDeletionComponent[] = "backup-deletion";
inline constexpr char kRestoreComponent[] = "restore";
inline constexpr char kArchiverComponent[] = "archiver";
// What is on record, in the label of its ConfigMap: "topology", "settings", "form", "doomed",
// "identity", "format", "restore", "size".
inline constexpr char kRecordLabel[] = "etalon.dev/record";
// All children have it, so that one watch a kind finds them.
inline constexpr char kManagedBy[] = "app.kubernetes.io/managed-by";
inline constexpr char kOperatorName[] = "etalon-operator";

// A digest of what was last applied: the same intent is not applied twice, so at rest nothing is
// written.
inline constexpr char kIntentAnnotation[] = "etalon.dev/intent";
// The ContentDigest of the object after the operator's last write, to detect edits.
inline constexpr char kContentAnnotation[] = "etalon.dev/content";
// The UID of the ShardedCollection, in case the owner reference is removed, and its collection ID.
inline constexpr char kOwnerAnnotation[] = "etalon.dev/owner-uid";
inline constexpr char kCollectionIdAnnotation[] = "etalon.dev/collection-id";
// The keys of the annotations that come from the spec, so that they can be removed again.
inline constexpr char kAnnotationsAnnotation[] = "etalon.dev/annotations";
// Of a workload: see Owner::old_defaults_version.
inline constexpr char kOldDefaultsAnnotation[] = "etalon.dev/old-defaults-version";
inline constexpr char kNoVersion[] = "-";
inline constexpr char kVolumesFinalizer[] = "etalon.dev/delete-volumes";
inline constexpr char kTopologyAnnotation[] = "etalon.dev/topology-version";  // of a Deployment
inline constexpr char kAdoptAnnotation[] = "etalon.dev/adopt";
// Of a claim: its replica left the shard, so its data is outdated.
inline constexpr char kGivenUpAnnotation[] = "etalon.dev/given-up";
// Of a claim: where its replica ran last. A pod that cannot be scheduled does not tell.
inline constexpr char kNodeAnnotation[] = "etalon.dev/node";
inline constexpr char kZoneAnnotation[] = "etalon.dev/zone";
// Of a pod: when the operator last changed a Secret that it mounts.
inline constexpr char kSecretChangedAnnotation[] = "etalon.dev/secret-changed";

inline constexpr int kGrpcPort = 7100;
inline constexpr int kHealthPort = 7101;
inline constexpr int kSidecarPort = 9400;
inline constexpr int kRouterMetricsPort = 9401;

// Containers, of which the platform reads how they end.
inline constexpr char kStorageContainer[] = "storage";
inline constexpr char kRouterContainer[] = "router";

std::string StorageServiceName(const std::string& collection);  // "orders-storages", headless
std::string RouterServiceName(const std::string& collection);   // "orders"
// "orders-router-headless"
std::string HeadlessRouterServiceName(const std::string& collection);
std::string RoutersName(const std::string& collection);  // "orders-router": Deployment, budget
std::string ShardSetName(const std::string& collection, const std::string& shard);
std::string ClaimName(const std::string& replica);      // of a storage: "data-orders-shard-0-1"
std::string NewestName(const std::string& collection);  // "orders-topology"
// "orders-topology-0000000012"
std::string RecordName(const std::string& collection, std::string_view what, std::uint64_t version);

struct ReplicaPlace {
  std::string collection;
  std::string shard;
  std::uint32_t ordinal = 0;
};
// nullopt if no collection would use the name.
std::optional<ReplicaPlace> ParseReplicaName(std::string_view name);
std::optional<ReplicaPlace> ParseClaimName(std::string_view name);

}  // namespace etalon::controller
