// What is done to a collection in a cluster. Everything is idempotent or guarded by a UID.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "operator/manifest/quantity.h"
#include "operator/platform/kubernetes/platform.h"
#include "proto/json.h"

namespace etalon::controller {
namespace {

std::uint32_t OrdinalOf(const std::string& set, const std::string& replica) {
  std::uint32_t out = 0;
  const char* const digits = replica.data() + std::min(set.size() + 1, replica.size());
  std::from_chars(digits, replica.data() + replica.size(), out);
  return out;
}

Status NotNow(std::string why) { return Unavailable(Reason::kNone, std::move(why)); }

// In one line: an operator keeps the records of all collections in memory.
std::string TextOf(const google::protobuf::Message& record) {
  return Json::parse(ToJsonText(record)).dump();
}

// Of the topologies and settings of a collection so many are kept, beside those in use.
constexpr std::size_t kKeptVersions = 5;

}  // namespace

void KubernetesPlatform::Carry(SteadyTime, const Action& action, Done done) {
  if (const auto* a = std::get_if<StartStorage>(&action)) return Start(*a, std::move(done));
  if (const auto* a = std::get_if<StopStorage>(&action)) return Stop(*a, std::move(done));
  if (const auto* a = std::get_if<RestartStorage>(&action)) {
    // The next pod has the same name, and may be here since the round began.
    const auto storages = Storages();
    const auto found = storages.find(a->name);
    if (found == storages.end() || !found->second.process.outdated) return done(OkStatus());
    return RemovePod(a->name, std::move(done));
  }
  if (const auto* a = std::get_if<RestartRouter>(&action))
    return RemovePod(a->name, std::move(done));
  if (const auto* a = std::get_if<ReplaceDisk>(&action)) return NewDisk(a->name, std::move(done));
  if (const auto* a = std::get_if<SetRouters>(&action)) {
    return Apply(kube::kDeployments, RouterDeployment(WithSpec(), {a->replicas, a->version}),
                 std::move(done));
  }
  if (const auto* a = std::get_if<controller::Declare>(&action))
    return Declare(a->object, std::move(done));
  if (const auto* a = std::get_if<CreateTopology>(&action)) {
    return AddVersion("topology", a->topology.version(), TextOf(a->topology), std::move(done));
  }
  if (const auto* a = std::get_if<CreateSettings>(&action)) {
    return AddVersion("settings", a->settings.version(), TextOf(a->settings), std::move(done));
  }
  if (const auto* a = std::get_if<CreateForm>(&action)) {
    return AddRecord(FormName(ShardUid(a->form.shard())), "form", TextOf(a->form), std::move(done));
  }
  if (const auto* a = std::get_if<RecordFormat>(&action)) {
    return AddRecord(RecordName(owner_.name, "format", a->format), "format",
                     std::to_string(a->format), std::move(done));
  }
  if (const auto* a = std::get_if<DeleteShard>(&action)) return Delete(*a, std::move(done));
  if (const auto* a = std::get_if<controller::Adopt>(&action))
    return Adopt(a->collection, std::move(done));
  done(Status(Code::kUnimplemented, Reason::kNone,
              "action not supported on Kubernetes: " + Key(action)));
}

void KubernetesPlatform::Apply(const kube::Resource& resource, const Json& object, Done done) {
  auto shared = std::make_shared<Done>(std::move(done));
  cluster_.client.Apply(
      resource, object,
      [this, shared, resource, alive = std::weak_ptr<bool>(alive_)](const Result<Json>& result) {
        if (alive.expired()) return;
        if (result.ok()) NoteApplied(resource, *result);
        (*shared)(result.status());
      });
}

void KubernetesPlatform::NoteApplied(const kube::Resource& resource, const Json& object) {
  const Json& meta = object.at("metadata");
  const kube::Meta* before = cluster_.Find(resource, group(), meta.value("name", ""));
  const bool same =
      before != nullptr && before->resource_version == meta.value("resourceVersion", "");
  ++(same ? cluster_.applies_unchanged : cluster_.applies_changed);
  cluster_.TakeOver(object);
}

void KubernetesPlatform::Remove(const kube::Resource& resource, const kube::Meta& meta, Done done,
                                kube::Client::Dependents dependents) {
  auto shared = std::make_shared<Done>(std::move(done));
  cluster_.client.Delete(
      resource, meta.key(), {meta.uid, ""}, dependents,
      [this, shared, alive = std::weak_ptr<bool>(alive_)](const Result<Json>& result) {
        if (alive.expired()) return;
        if (result.ok()) cluster_.TakeOver(*result);  // it is on its way out
        (*shared)(result.status());
      });
}

void KubernetesPlatform::InTurn(std::vector<Step> steps, Done done) {
  struct Turns {
    std::vector<Step> steps;
    std::size_t next = 0;
    Done done;
  };
  auto turns = std::make_shared<Turns>(Turns{std::move(steps), 0, std::move(done)});
  const auto go = [](const auto& self, const std::shared_ptr<Turns>& t) -> void {
    if (t->next == t->steps.size()) return t->done(OkStatus());
    t->steps[t->next++]([self, t](const Status& status) {
      if (!status.ok()) return t->done(status);
      self(self, t);
    });
  };
  go(go, turns);
}

void KubernetesPlatform::GiveUp(const kube::Meta& claim, Done done) {
  auto shared = std::make_shared<Done>(std::move(done));
  const Json note = {{"metadata", {{"annotations", {{kGivenUpAnnotation, "true"}}}}}};
  cluster_.client.Patch(
      kube::kClaims, claim.key(), note, {claim.uid, ""}, "",
      [this, shared, alive = std::weak_ptr<bool>(alive_)](const Result<Json>& result) {
        if (alive.expired()) return;
        if (result.ok()) cluster_.TakeOver(*result);
        (*shared)(result.status());
      });
}

void KubernetesPlatform::RemovePod(const std::string& name, Done done) {
  const auto& pods = cluster_.pods.In(group());
  const auto pod = pods.find(name);
  if (pod == pods.end() || pod->second.meta.deleting) return done(OkStatus());
  Remove(kube::kPods, pod->second.meta, std::move(done));
}

void KubernetesPlatform::AddRecord(const std::string& name, const std::string& what,
                                   const std::string& text, Done done) {
  const auto& records = cluster_.records.In(group());
  const std::map<std::string, kube::Packed> content = {{kRecordKey, kube::Packed(text)}};
  if (const auto there = records.find(name);
      there != records.end() && !there->second.meta.deleting && there->second.data == content)
    return done(OkStatus());  // an operator did this, and ended then
  auto shared = std::make_shared<Done>(std::move(done));
  const std::weak_ptr<bool> alive = alive_;
  cluster_.client.Create(
      kube::kConfigMaps, Record(owner_, name, what, text),
      [this, shared, alive, name, text](Result<Json> result) {
        if (alive.expired()) return;
        if (result.ok()) cluster_.TakeOver(*result);
        if (result.status().code() != Code::kAlreadyExists) return (*shared)(result.status());
        // Made by an earlier try of this call, or by somebody else with another content.
        cluster_.client.Get(
            kube::kConfigMaps, {owner_.ns, name},
            [this, shared, alive, name, text](const Result<Json>& there) {
              if (alive.expired()) return;
              if (!there.ok()) return (*shared)(there.status());
              const Json data = there->value("data", Json::object());
              if (data.value(kRecordKey, "") != text) {
                return (*shared)(FailedPrecondition(
                    Reason::kTopologyConflict,
                    fmt::format(
                        "{} already exists with different content; a version cannot be reused",
                        name)));
              }
              cluster_.TakeOver(*there);
              (*shared)(OkStatus());
            });
      });
}

// Those that nobody goes back to are deleted whenever a new one is made, so at rest nothing is
// written. What fails is tried again with the next one.
void KubernetesPlatform::AddVersion(const std::string& what, std::uint64_t version,
                                    const std::string& text, Done done) {
  std::vector<const kube::Meta*> old;  // the oldest first: versions have equally many digits
  for (const auto& [name, record] : cluster_.records.In(group())) {
    if (record.meta.Label(kRecordLabel) == what) old.push_back(&record.meta);
  }
  old.resize(old.size() - std::min(old.size(), kKeptVersions));
  for (const kube::Meta* record : old) {
    if (record->deleting || (what == "topology" && MayBeMounted(record->name))) continue;
    Remove(kube::kConfigMaps, *record, [](const Status&) {});
  }
  AddRecord(RecordName(owner_.name, what, version), what, text, std::move(done));
}

// A router's pod needs the topology that its template names whenever it is made again. While the
// Deployment rolls there are several templates.
bool KubernetesPlatform::MayBeMounted(const std::string& topology) const {
  const kube::Deployment* fleet = FleetHere();
  return fleet &&
         (fleet->observed_generation < fleet->meta.generation || fleet->pods != fleet->updated ||
          topology == RecordName(owner_.name, "topology", Fleet().version));
}

// ---- storages

// What the last replica of that name left, and is in the way. It is not ours if another collection
// left it.
const kube::Meta* KubernetesPlatform::LeftBy(const std::string& replica, ShardUid shard) const {
  const auto& claims = cluster_.claims.In(group());
  const auto claim = claims.find(ClaimName(replica));
  if (claim == claims.end()) return nullptr;
  const kube::Meta& meta = claim->second.meta;
  const bool ours = meta.Label(kShardUidLabel) == ToHex(shard.value());
  return meta.deleting || (ours && !meta.Annotation(kGivenUpAnnotation).empty()) ? &meta : nullptr;
}

void KubernetesPlatform::Start(const StartStorage& action, Done done) {
  const std::string set = ShardSetName(owner_.name, action.shard);
  if (const kube::Meta* left = LeftBy(action.name, action.uid)) {
    if (left->deleting)
      return done(NotNow("the old volume of " + action.name + " is still being deleted"));
    if (action.shard_is_led) return Remove(kube::kClaims, *left, std::move(done));
    return done(NotNow(fmt::format("the old volume of {} is kept until {} has a leader",
                                   action.name, action.shard)));
  }
  const auto& sets = cluster_.sets.In(group());
  const auto there = sets.find(set);
  if (there != sets.end() &&
      (there->second.meta.deleting ||
       there->second.meta.Label(kShardUidLabel) != ToHex(action.uid.value()))) {
    return done(NotNow("the previous StatefulSet " + set + " is still being deleted"));
  }
  const Owner owner = WithSpec();
  std::uint32_t have = 0;
  if (there != sets.end()) {
    have = static_cast<std::uint32_t>(std::max(there->second.replicas, 0));
  } else {  // all at once, up to one whose name is taken
    const auto all = static_cast<std::uint32_t>(owner.spec.value("replicasPerShard", 3));
    while (have < all && LeftBy(fmt::format("{}-{}", set, have), action.uid) == nullptr) ++have;
  }
  const std::uint32_t replicas = std::max(have, OrdinalOf(set, action.name) + 1);
  if (there != sets.end() && replicas == have) return done(OkStatus());
  Apply(kube::kStatefulSets, StorageSet(owner, action.shard, action.uid, replicas),
        std::move(done));
}

void KubernetesPlatform::Stop(const StopStorage& action, Done done) {
  for (const ShardHere& shard : ShardsHere()) {
    const std::string set = ShardSetName(owner_.name, shard.name);
    if (action.name.rfind(set + "-", 0) != 0) continue;
    const std::uint32_t ordinal = OrdinalOf(set, action.name);
    if (ordinal >= shard.replicas) return done(OkStatus());
    if (ordinal + 1 != shard.replicas)
      return done(NotNow(fmt::format(
          "{} cannot stop until the replicas with higher ordinals have stopped", action.name)));
    const Json less = StorageSet(WithSpec(), shard.name, shard.uid, ordinal);
    const auto& claims = cluster_.claims.In(group());
    const auto claim = claims.find(ClaimName(action.name));
    if (!action.discard || claim == claims.end())
      return Apply(kube::kStatefulSets, less, std::move(done));
    // The note first: a crash between the two leaves a volume that is used, and stays.
    return InTurn({[this, meta = claim->second.meta](Done next) { GiveUp(meta, std::move(next)); },
                   [this, less](Done next) { Apply(kube::kStatefulSets, less, std::move(next)); }},
                  std::move(done));
  }
  done(OkStatus());
}

// The log names the replica no longer, so nothing is lost with its volume. The StatefulSet makes
// another one.
void KubernetesPlatform::NewDisk(const std::string& replica, Done done) {
  std::vector<Step> steps;
  const auto& claims = cluster_.claims.In(group());
  if (const auto claim = claims.find(ClaimName(replica));
      claim != claims.end() && !claim->second.meta.deleting) {
    steps.push_back([this, meta = claim->second.meta](Done next) {
      Remove(kube::kClaims, meta, std::move(next));
    });
  }
  steps.push_back([this, replica](Done next) { RemovePod(replica, std::move(next)); });
  InTurn(std::move(steps), std::move(done));
}

// ---- the collection

void KubernetesPlatform::Adopt(CollectionId collection, Done done) {
  if (topology_ != 0) {
    return done(
        FailedPrecondition(Reason::kNonEmpty, "cannot adopt: a collection already exists here"));
  }
  owner_.collection = collection;
  std::vector<Step> steps = {[this, collection](Done next) {
    Apply(kube::kConfigMaps,
          Record(owner_, IdentityName(owner_.name), "identity", IdentityText(collection)),
          std::move(next));
  }};
  // What runs does so for another collection, and UIDs of shards follow from that. It ends; then
  // the shards of this one are started on the same volumes.
  for (const ShardHere& shard : ShardsHere()) {
    steps.push_back([this, shard](Done next) {
      Apply(kube::kStatefulSets, StorageSet(WithSpec(), shard.name, shard.uid, 0), std::move(next));
    });
  }
  InTurn(std::move(steps), std::move(done));
}

// The routers of "orders-storages" and the storages of "orders" need the same Service name.
std::string KubernetesPlatform::OtherOwnerOfService(const std::string& service) const {
  for (const std::string& other : {service, service.substr(0, service.rfind('-'))}) {
    if (cluster_.Find(kube::kServices, Cluster::GroupOf(owner_.ns, other), service) != nullptr)
      return other;
  }
  return "";
}

void KubernetesPlatform::Declare(const std::string& name, Done done) {
  const std::map<std::string, Wanted> all = AllWanted();
  const auto found = all.find(name);
  if (found == all.end() || IsDeclared(found->second)) return done(OkStatus());
  const Wanted& wanted = found->second;
  const kube::Meta* there = cluster_.Find(wanted.resource, group(), wanted.name);
  if (wanted.object.is_null()) return Remove(wanted.resource, *there, std::move(done));
  if (wanted.resource.kind == kube::kServices.kind && there == nullptr) {
    if (const std::string other = OtherOwnerOfService(wanted.name); !other.empty()) {
      return done(FailedPrecondition(
          Reason::kInvalidCfg,
          fmt::format("Service {} belongs to the collection {}; create this collection with "
                      "another name",
                      wanted.name, other)));
    }
  }
  if (wanted.resource.kind == kube::kStatefulSets.kind && there != nullptr) {
    // The size of volumes cannot be changed in a StatefulSet: it goes without its pods, and comes
    // again with the next round. The claims grow by themselves.
    const Json& claim = wanted.object["spec"]["volumeClaimTemplates"][0]["spec"];
    const Json& size = claim["resources"]["requests"]["storage"];
    const auto bytes = ParseQuantity(size.is_string() ? size.get<std::string>() : size.dump());
    if (ParseQuantity(cluster_.sets.In(group()).at(wanted.name).claim_storage) != bytes) {
      return Remove(wanted.resource, *there, std::move(done), kube::Client::Dependents::kOrphan);
    }
  }
  if (wanted.resource.kind != kube::kClaims.kind)
    return Apply(wanted.resource, wanted.object, std::move(done));
  Apply(wanted.resource, wanted.object,
        [done = std::move(done), size = VolumeSize()](const Status& status) mutable {
          if (status.code() != Code::kPermissionDenied) return done(status);
          done(Status(status.code(), status.reason(),
                      fmt::format("{}; enable volume expansion in the StorageClass, or set the "
                                  "volume size back to {}",
                                  status.message(), size)));
        });
}

void KubernetesPlatform::Delete(const DeleteShard& action, Done done) {
  const std::string uid = ToHex(action.shard.value());
  std::vector<Step> steps = {[this, uid](Done next) {
    AddRecord(owner_.name + "-doomed-" + uid, "doomed", uid, std::move(next));
  }};
  for (const auto& [name, set] : cluster_.sets.In(group())) {
    if (set.meta.Label(kShardUidLabel) != uid || set.meta.deleting) continue;
    steps.push_back(
        [this, meta = set.meta](Done next) { Remove(kube::kStatefulSets, meta, std::move(next)); });
  }
  // What it was formed with nobody asks any more.
  const auto& records = cluster_.records.In(group());
  if (const auto form = records.find(FormName(action.shard));
      form != records.end() && !form->second.meta.deleting) {
    steps.push_back([this, meta = form->second.meta](Done next) {
      Remove(kube::kConfigMaps, meta, std::move(next));
    });
  }
  InTurn(std::move(steps), std::move(done));
}

}  // namespace etalon::controller
