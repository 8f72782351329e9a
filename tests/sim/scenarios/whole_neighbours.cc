#include "sim/scenarios/whole_neighbours.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "sim/checkers/invariants.h"
#include "sim/operator/tampering.h"

namespace etalon::sim {
namespace {

// The operator reads the policy before it deletes a claim, and a call can take this long.
constexpr Duration kLongestCall = std::chrono::seconds(45);

bool DeletesWhenScaled(const ObjectPtr& collection) {
  return collection &&
         TextAt(*collection, {"spec", "storage", "volumeRetention", "whenScaled"}) == "Delete";
}

}  // namespace

Neighbours::Neighbours(KubeWorld& kube, Collection& collection, Weather weather)
    : kube_(kube), collection_(collection), weather_(weather) {
  kube_.server.Subscribe(*this);
  const auto tamper = [this](Random& random) { Tamper(random); };
  faults_ = {{"child tampered with", tamper},
             {"child tampered with", tamper},
             {"pod evicted", [this](Random& random) { Evict(random); }},
             {"quota", [this](Random& random) { SetQuota(random); }}};
  // What an earlier collection left, in the state in which our own claim would be deleted.
  Json left = ForeignObject(kube::kClaims, "data-orders-shard-99-4", Disguise::kOperatorLabels);
  left["metadata"]["annotations"][controller::kGivenUpAnnotation] = "true";
  (void)kube_.server.Create(kube::kClaims, left);
  Random& random = kube_.world.random();
  if (random.Chance(1, 2)) return;
  const std::string shard = fmt::format("orders-shard-{}", random.Below(4));
  const std::array<std::pair<kube::Resource, std::string>, 11> names = {
      {{kube::kServices, "orders"},
       {kube::kServices, "orders-storages"},
       {kube::kServiceAccounts, "orders"},
       {kube::kDeployments, "orders-router"},
       {kube::kStatefulSets, shard},
       {kube::kDisruptionBudgets, shard},
       {kube::kClaims, "data-" + shard + "-0"},
       {kube::kConfigMaps, "orders-identity"},
       {kube::kConfigMaps, "orders-topology"},
       {kube::kConfigMaps, controller::RecordName("orders", "topology", 1 + random.Below(4))},
       {kube::kConfigMaps, controller::RecordName("orders", "settings", 1 + random.Below(4))}}};
  for (const auto& [resource, name] : names) {
    if (random.Chance(1, 4)) Occupy(resource, name, random);
  }
}

void Neighbours::Occupy(const kube::Resource& resource, const std::string& name, Random& random) {
  // The collection's label on a claim would hand it over.
  const bool disguised = resource.kind != kube::kClaims.kind && random.Chance(1, 2);
  const Answer made = kube_.server.Create(
      resource,
      ForeignObject(resource, name, disguised ? Disguise::kOperatorLabels : Disguise::kNone));
  if (made.status != 201) return;
  const Json same = {{"preconditions", {{"uid", TextAt(made.body, {"metadata", "uid"})}}}};
  kube_.world.After(random.Between(std::chrono::seconds(2), std::chrono::seconds(90)),
                    [this, resource, name, same] {
                      (void)kube_.server.Delete(resource, {KubeWorld::kNamespace, name}, same);
                    });
}

void Neighbours::Tamper(Random& random) {
  const std::vector<ChildName> children = ChildrenOf(kube_, User::kName);
  if (children.empty() || !kube_.server.up()) return;
  const ChildName& child = children[random.Below(children.size())];
  const ObjectKey key{KubeWorld::kNamespace, child.name};
  // An object that loses both its owner reference and its annotations is a conflict, by design.
  if (IsEdited(*kube_.server.Find(child.resource, key))) return;
  const bool runs_pods = child.resource.group == "apps";
  if (random.Chance(1, 2) || (runs_pods && weather_ == Weather::kCalm)) {
    const std::vector<Json> edits = EditsOf(child.resource);
    (void)kube_.server.Patch(child.resource, key, edits[random.Below(edits.size())]);
    return;
  }
  (void)kube_.server.Delete(child.resource, key);
  // A pod would mount a ConfigMap that takes the name, which no operator could prevent.
  if (child.resource.kind != kube::kConfigMaps.kind && !runs_pods && random.Chance(1, 3))
    Occupy(child.resource, child.name, random);
}

void Neighbours::Evict(Random& random) {
  const std::vector<std::string> pods = kube_.Pods();
  const auto& shards = collection_.shards();
  const bool harmless = collection_.routers().size() >= 2 &&
                        std::all_of(shards.begin(), shards.end(),
                                    [this](int shard) { return IsWhole(collection_, shard); });
  if (pods.empty() || !kube_.server.up() || (weather_ == Weather::kCalm && !harmless)) return;
  kube_.kubelets().Evict({KubeWorld::kNamespace, pods[random.Below(pods.size())]});
}

void Neighbours::SetQuota(Random& random) {
  kube_.server.SetPodQuota(kube_.Pods().size() + random.Below(3));
  kube_.world.After(random.Between(std::chrono::seconds(1), std::chrono::seconds(60)),
                    [this] { kube_.server.SetPodQuota(std::nullopt); });
}

void Neighbours::End() {
  kube_.server.SetPodQuota(std::nullopt);
  for (const Kind& kind : AllKinds()) {
    const Objects objects = kube_.server.All(kind.resource);  // a copy: they change on the way
    for (const auto& [key, object] : objects) {
      if (IsForeign(*object) && key.name != "data-orders-shard-99-4")
        (void)kube_.server.Delete(kind.resource, key);
    }
  }
}

std::string Neighbours::Unrepaired() const {
  for (const ChildName& child : ChildrenOf(kube_, User::kName)) {
    const ObjectPtr object = kube_.server.Find(child.resource, {KubeWorld::kNamespace, child.name});
    if (IsEdited(*object)) return "not repaired: " + object->dump();
  }
  return "";
}

void Neighbours::OnChange(const Change& change) {
  if (!violation_.empty() || !change.before) return;
  const std::string_view kind = change.kind->resource.kind;
  if (kind == kube::kCollections.kind && DeletesWhenScaled(change.before))
    deletion_allowed_ = kube_.world.now();
  if (IsForeign(*change.before)) {
    if (!kube_.server.caller().empty())
      violation_ = fmt::format("the operator wrote the foreign {} {}", kind, change.key.name);
  } else if (kind == kube::kClaims.kind) {
    CheckClaim(change);
  }
}

void Neighbours::CheckClaim(const Change& change) {
  if (change.after && !At(*change.after, {"metadata", "ownerReferences"}).is_null())
    violation_ = "the claim " + change.key.name + " has an owner reference";
  if (IsDeleting(*change.before) || (change.after && !IsDeleting(*change.after))) return;
  // A storage that cannot read its state keeps running, and the operator replaces its volume.
  const NodeName pod = change.key.name.substr(std::strlen("data-"));
  const bool allowed = verifications_.MayBeReplaced(pod) ||
                       kube_.IsLost(TextAt(*change.before, {"metadata", "uid"})) ||
                       DeletesWhenScaled(kube_.server.Find(kube::kCollections,
                                                           {KubeWorld::kNamespace, User::kName})) ||
                       (deletion_allowed_ && kube_.world.now() - *deletion_allowed_ < kLongestCall);
  if (!allowed) violation_ = "the retained claim " + change.key.name + " was deleted";
}

}  // namespace etalon::sim
