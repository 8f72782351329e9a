#include "operator/platform/kubernetes/volumes.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "operator/manifest/quantity.h"
#include "operator/plan/names.h"

namespace etalon::controller {
namespace {

constexpr const char* kVolumeMismatch = "VolumeMismatch";

std::uint64_t Bytes(const std::string& quantity) { return ParseQuantity(quantity).value_or(0); }

bool IsForeignClaim(const OwnerRef& owner, const kube::Claim& claim, const ReplicaPlace& place) {
  return !claim.meta.deleting && !claim.meta.Label(kShardUidLabel).empty() &&
         !HasShardUidOf(owner, place.shard, claim.meta) && (owner.owns_volumes || !owner.adopt);
}

// Shard numbers are not reused, so all the data can be on shards at or above shardNum.
bool MayHoldEarlierData(const OwnerRef& owner, const kube::Claim& claim,
                        const ReplicaPlace& place) {
  return place.collection == owner.name && IsForeignClaim(owner, claim, place) &&
         claim.meta.Annotation(kGivenUpAnnotation).empty();
}

class VolumePlanner {
 public:
  VolumePlanner(const VolumeInput& input, Findings* findings)
      : in_(input),
        findings_(*findings),
        wanted_(WantedVolume(input.owner.spec)),
        wanted_bytes_(Bytes(wanted_.storage)),
        shard_num_(input.owner.spec.value("shardNum", 0U)),
        replicas_(input.owner.spec.value("replicasPerShard", 3U)),
        deletes_(DeletesVolumes(input.owner.spec, "whenScaled")) {}

  VolumePlan Run() {
    for (const auto& [name, claim] : in_.claims) {
      const auto place = ParseClaimName(name);
      if (!place) continue;
      plan_.shards.emplace(FromHex(claim.meta.Label(kShardUidLabel)));
      const bool needed =
          ShardNumber(place->shard).value_or(0) < shard_num_ && place->ordinal < replicas_;
      const bool earlier = in_.is_new && MayHoldEarlierData(in_.owner, claim, *place);
      plan_.foreign =
          plan_.foreign || (needed && IsForeignClaim(in_.owner, claim, *place)) || earlier;
      const auto shard = in_.shards.find(ShardSetName(in_.owner.name, place->shard));
      if (shard != in_.shards.end() && place->ordinal < shard->second.replicas) {
        PlanUsed(claim, *place, shard->second);
      } else if (IsClaimOf(in_.owner, claim)) {
        PlanUnused(claim, *place);
      } else if (earlier) {
        conflicts_.push_back(name);
      }
    }
    ReportConflicts();
    return std::move(plan_);
  }

 private:
  void ReportConflicts() {
    if (conflicts_.empty()) return;
    const std::string more =
        conflicts_.size() == 1 ? "" : fmt::format(" (and {} more)", conflicts_.size() - 1);
    findings_.Add({Problem::kStalled, "Conflict",
                   fmt::format("PersistentVolumeClaim {}{} belongs to another collection: "
                               "adopt it, or delete it if its data is not needed",
                               conflicts_.front(), more)});
  }

  void PlanUnused(const kube::Claim& claim, const ReplicaPlace& place) {
    const ShardUid uid(FromHex(claim.meta.Label(kShardUidLabel)));
    const bool given_up = !claim.meta.Annotation(kGivenUpAnnotation).empty() &&
                          (place.ordinal >= replicas_ || in_.removed.contains(uid));
    if (deletes_ && !claim.meta.deleting && (given_up || in_.doomed.contains(uid)))
      plan_.changes[claim.meta.name] = nullptr;
  }

  void PlanUsed(const kube::Claim& claim, const ReplicaPlace& place, const ShardHere& shard) {
    const std::string& name = claim.meta.name;
    const std::string replica = ReplicaName(place.collection, place.shard, place.ordinal);
    if (claim.meta.deleting) {
      const bool replicated = shard.replicas > 1;
      return findings_.Add(
          name, "VolumeDeleted",
          fmt::format("PersistentVolumeClaim {} is being deleted, and its data goes when pod {} "
                      "ends: {}",
                      name, replica,
                      replicated ? "the operator deletes it once its shard can do without it"
                                 : "it is the only replica, so export the records first"),
          replicated ? Duration::max() : kProblemGrace);
    }
    // A storage becomes ready only on a volume that holds its own identity.
    const kube::Pod* pod = in_.inventory.StoragePod(replica);
    const bool holds_our_data = in_.owner.owns_volumes && pod != nullptr && pod->ready;
    if (!IsClaimOf(in_.owner, claim) && !holds_our_data) {
      if (IsForeignClaim(in_.owner, claim, place)) conflicts_.push_back(name);
      return;
    }
    Json patch = MetadataPatch(claim, place, shard);
    if (patch.is_null() && claim.phase == "Bound") patch = SizePatch(claim);
    if (!patch.is_null()) plan_.changes[name] = std::move(patch);
    CheckKind(claim);
  }

  Json MetadataPatch(const kube::Claim& claim, const ReplicaPlace& place,
                     const ShardHere& shard) const {
    Json patch;
    for (const auto& [label, value] :
         {std::pair(kCollectionLabel, in_.owner.name), std::pair(kShardLabel, shard.name),
          std::pair(kShardUidLabel, ToHex(shard.uid.value()))}) {
      if (claim.meta.Label(label) != value) patch["metadata"]["labels"][label] = value;
    }
    if (place.ordinal < replicas_ && !in_.removed.contains(shard.uid) &&
        !claim.meta.Annotation(kGivenUpAnnotation).empty()) {
      patch["metadata"]["annotations"][kGivenUpAnnotation] = nullptr;
    }
    const Process& process =
        in_.storages.at(ReplicaName(place.collection, place.shard, place.ordinal)).process;
    const Host& host = process.host;
    if (process.state == ProcessState::kUp && !host.down_for &&
        claim.meta.Annotation(kNodeAnnotation) != host.name) {
      patch["metadata"]["annotations"][kNodeAnnotation] = host.name;
      patch["metadata"]["annotations"][kZoneAnnotation] = host.zone;
    }
    return patch;
  }

  // A request is lowered again as long as the volume has not grown, to retry with a smaller size.
  Json SizePatch(const kube::Claim& claim) {
    const std::uint64_t requested = Bytes(claim.request.storage);
    const bool too_small = Bytes(claim.capacity) < wanted_bytes_;
    if (requested < wanted_bytes_ || (too_small && requested > wanted_bytes_))
      return {{"spec", {{"resources", {{"requests", {{"storage", wanted_.storage}}}}}}}};
    if (!too_small) return nullptr;
    const bool progressing = claim.resize_started && !claim.resize_failed;
    const std::string why = !claim.resizing.empty() ? claim.resizing
                            : progressing           ? "it is being resized"
                                                    : "no resizer has started to enlarge it";
    findings_.Add("size of " + claim.meta.name, kVolumeMismatch,
                  fmt::format("PersistentVolumeClaim {} has {} instead of {}: {}{}",
                              claim.meta.name, claim.capacity, wanted_.storage, why,
                              progressing ? "" : "; check the CSI driver, or set a smaller size"),
                  progressing ? Duration::max() : kProblemGrace);
    return nullptr;
  }

  // Kubernetes cannot change these in a claim. The StatefulSet gives them to its replacement.
  void CheckKind(const kube::Claim& claim) {
    const auto differs = [&](const char* field, const std::string& has, const std::string& wants) {
      if (has == wants) return;
      findings_.Add({Problem::kStalled, kVolumeMismatch,
                     fmt::format("PersistentVolumeClaim {} has {} \"{}\" instead of \"{}\", which "
                                 "applies to new volumes only: replace it, or revert the field",
                                 claim.meta.name, field, has, wants)});
    };
    if (wanted_.storage_class) {
      differs("storageClassName", claim.request.storage_class.value_or(""), *wanted_.storage_class);
    }
    differs("accessModes", claim.request.access_modes, wanted_.access_modes);
  }

  const VolumeInput& in_;
  Findings& findings_;
  const kube::VolumeRequest wanted_;
  const std::uint64_t wanted_bytes_;
  const std::uint32_t shard_num_;
  const std::uint32_t replicas_;
  const bool deletes_;
  VolumePlan plan_;
  std::vector<std::string> conflicts_;  // The names of the foreign claims that are in the way.
};

}  // namespace

bool IsClaimOf(const OwnerRef& owner, const kube::Claim& claim) {
  const auto place = ParseClaimName(claim.meta.name);
  return owner.owns_volumes && place && place->collection == owner.name &&
         HasShardUidOf(owner, place->shard, claim.meta);
}

bool DeletesVolumes(const Json& spec, const char* when) {
  return kube::TextAt(spec, {"storage", "volumeRetention", when}) == "Delete";
}

kube::VolumeRequest WantedVolume(const Json& spec) {
  Json claim = {{"metadata", {{"name", "data"}}}, {"spec", ClaimSpec(spec)}};
  Json& size = claim["spec"]["resources"]["requests"]["storage"];
  if (!size.is_string()) size = size.dump();
  const auto decoded = kube::Decode<kube::Claim>(claim);
  return decoded.ok() ? decoded->request : kube::VolumeRequest();
}

bool SameVolume(const kube::VolumeRequest& a, const kube::VolumeRequest& b) {
  return Bytes(a.storage) == Bytes(b.storage) && a.storage_class == b.storage_class &&
         a.access_modes == b.access_modes;
}

VolumePlan PlanVolumes(const VolumeInput& input, Findings* findings) {
  return VolumePlanner(input, findings).Run();
}

std::string GrantedSize(const OwnerRef& owner, const std::map<std::string, kube::Claim>& claims) {
  std::string largest;
  for (const auto& [name, claim] : claims) {
    if (!IsClaimOf(owner, claim)) continue;
    const bool growing =
        claim.phase == "Bound" && Bytes(claim.capacity) < Bytes(claim.request.storage);
    const std::string& granted = growing ? claim.capacity : claim.request.storage;
    if (granted != largest && Bytes(granted) > Bytes(largest)) largest = granted;
  }
  return largest;
}

std::string KeptSize(const Owner& owner, const std::map<std::string, kube::Claim>& claims,
                     const std::map<std::string, ShardHere>& shards) {
  std::string smallest;
  for (const auto& [set, shard] : shards) {
    for (std::uint32_t i = 0; i < shard.replicas; ++i) {
      const auto found = claims.find(ClaimName(fmt::format("{}-{}", set, i)));
      if (found == claims.end() || found->second.phase != "Bound" ||
          !IsClaimOf(owner, found->second))
        continue;
      for (const std::string* size : {&found->second.request.storage, &found->second.capacity}) {
        if (smallest.empty() || (*size != smallest && Bytes(*size) < Bytes(smallest)))
          smallest = *size;
      }
    }
  }
  return Bytes(smallest) > Bytes(WantedVolume(owner.spec).storage) ? smallest : "";
}

std::set<std::uint32_t> ShardsWithVolumes(const OwnerRef& owner,
                                          const std::map<std::string, kube::Claim>& claims) {
  std::set<std::uint32_t> numbers;
  for (const auto& [name, claim] : claims) {
    const auto place = ParseClaimName(name);
    if (place && HasShardUidOf(owner, place->shard, claim.meta) && claim.phase == "Bound" &&
        !claim.meta.deleting && claim.meta.Annotation(kGivenUpAnnotation).empty()) {
      numbers.insert(ShardNumber(place->shard).value_or(0));
    }
  }
  return numbers;
}

std::set<std::uint32_t> ShardsOfPredecessor(const OwnerRef& owner,
                                            const std::map<std::string, kube::Claim>& claims) {
  std::set<std::uint32_t> numbers;
  for (const auto& [name, claim] : claims) {
    const auto place = ParseClaimName(name);
    if (place && MayHoldEarlierData(owner, claim, *place))
      numbers.insert(ShardNumber(place->shard).value_or(0));
  }
  return numbers;
}

}  // namespace etalon::controller
