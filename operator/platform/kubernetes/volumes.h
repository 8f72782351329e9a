// Decides what happens to the PersistentVolumeClaims of a collection. StatefulSets create them;
// here they are labelled, enlarged, and deleted after a scale-down. Pure.
#pragma once

#include <map>
#include <set>
#include <string>

#include "operator/platform/kubernetes/findings.h"
#include "operator/platform/kubernetes/inventory.h"

namespace etalon::controller {

// Whether the claim is proven to belong to the collection. No other claim is changed or deleted.
bool IsClaimOf(const OwnerRef& owner, const kube::Claim& claim);

// Whether `when`, "whenScaled" or "whenDeleted", is Delete in the spec.
bool DeletesVolumes(const Json& spec, const char* when);

kube::VolumeRequest WantedVolume(const Json& spec);
bool SameVolume(const kube::VolumeRequest& a, const kube::VolumeRequest& b);

struct VolumePlan {
  std::map<std::string, Json> changes;  // a merge patch by name of the claim; null deletes it
  std::set<ShardUid> shards;            // that have a claim, of whichever collection
  // A claim that the spec needs, or that may hold a predecessor's data, belongs to another
  // collection. New claims would carry this collection's ID and be in the way of an adoption.
  bool foreign = false;
};

struct VolumeInput {
  const Owner& owner;
  const Inventory& inventory;
  const std::map<std::string, kube::Claim>& claims;
  const std::map<std::string, ShardHere>& shards;
  const std::set<ShardUid>& doomed;
  const std::set<ShardUid>& removed;  // in the newest topology
  const std::map<std::string, StorageSeen>& storages;
  bool is_new = false;  // The collection has no topology and would start empty.
};

VolumePlan PlanVolumes(const VolumeInput& input, Findings* findings);

// The size below which the spec cannot go: the most that any volume has been granted. Empty if
// there is none.
std::string GrantedSize(const OwnerRef& owner, const std::map<std::string, kube::Claim>& claims);

// The size that all volumes in use have reached, if the spec asks for less. Otherwise it is empty.
// New volumes get this size, so that a replacement fits the data after a rollback of the spec.
std::string KeptSize(const Owner& owner, const std::map<std::string, kube::Claim>& claims,
                     const std::map<std::string, ShardHere>& shards);

// The numbers of the shards that have a usable volume under the collection's ID.
std::set<std::uint32_t> ShardsWithVolumes(const OwnerRef& owner,
                                          const std::map<std::string, kube::Claim>& claims);

// The numbers of the shards whose volumes may hold the data of an earlier collection of this name.
std::set<std::uint32_t> ShardsOfPredecessor(const OwnerRef& owner,
                                            const std::map<std::string, kube::Claim>& claims);

}  // namespace etalon::controller
