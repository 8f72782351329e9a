#include "operator/platform/kubernetes/controller.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "kube/api/json.h"
#include "operator/manifest/manifest.h"
#include "operator/metrics/progress.h"
#include "operator/platform/kubernetes/backup_schedule.h"
#include "operator/platform/kubernetes/collection_security.h"
#include "operator/platform/kubernetes/identity.h"
#include "operator/platform/kubernetes/status.h"

namespace etalon::controller {
namespace {

// A kind without objects tells nothing when it has been listed.
constexpr Duration kUntilSynced = std::chrono::milliseconds(50);

// The parser of manifests reads it: YAML is a superset of JSON.
Manifest SpecOf(const kube::Collection& object) {
  Json manifest = {{"apiVersion", kube::ApiVersion(kube::kCollections)},
                   {"kind", kube::kCollections.kind},
                   {"metadata", {{"name", object.meta.name}}},
                   {"spec", Json::parse(object.spec.Text())}};
  for (const auto& [key, value] : object.meta.annotations.WithPrefix(kAnnotationPrefix)) {
    if (!value.empty()) manifest["metadata"]["annotations"][key] = value;
  }
  return ParseManifest(manifest.dump());
}

}  // namespace

struct Controller::Managed {
  std::string group;
  kube::Meta meta;
  std::vector<std::string> errors;
  std::unique_ptr<KubernetesPlatform> platform;
  std::unique_ptr<CollectionSecurity> security;  // uses the platform; may be null
  std::unique_ptr<Node> node;                    // uses both
  std::unique_ptr<BackupSchedule> schedule;      // uses the platform's owner
  Told told;
  std::int64_t reported = 0;  // generation of the spec that the report is about
  Progress progress;

  bool making_identity = false;
  Backoff identity_backoff{std::chrono::milliseconds(500), std::chrono::seconds(5)};
  Status identity_failure;

  SteadyTime next_write;  // of the status
  bool writing = false;
  Executor::TimerId timer = 0;
};

Controller::Controller(kube::Client& client, const Clock& clock, Executor& executor, Random random,
                       Logger& log, AdminPort& admin, kube::WallTime wall,
                       ControllerOptions options)
    : clock_(clock),
      executor_(executor),
      random_(random),
      log_(log),
      admin_(admin),
      wall_(std::move(wall)),
      options_(std::move(options)),
      cluster_(client, clock, executor, random_.Fork(), log, options_.ns,
               [this](const std::string& group) { OnChange(group); }),
      backups_(cluster_, clock, executor, random_.Fork(), log, wall_, options_.ns,
               options_.resources, [this](const std::string& group) {
                 const auto claim = claims_.find(group);
                 return claim == claims_.end() ? cluster_.collections.In(group).empty()
                                               : claim->second.ours();
               }) {}

Controller::~Controller() {
  for (const auto& [group, managed] : managed_) {
    if (managed->timer != 0) executor_.Cancel(managed->timer);
  }
}

void Controller::Start() {
  cluster_.Start();
  backups_.Start();
}

std::vector<CollectionFacts> Controller::Collections() const {
  std::vector<CollectionFacts> out;
  const double now = std::chrono::duration<double>(wall_()).count();
  for (const auto& [group, managed] : managed_) {
    out.push_back({managed->meta.ns, managed->meta.name, &managed->node->report(),
                   managed->progress.last(), now, managed->schedule->Metrics(), clock_.Now()});
  }
  return out;
}

// Looked at a moment later, once for all that changed together: whoever wrote is not called back in
// the middle of its work.
void Controller::OnChange(const std::string& group) {
  changed_.insert(group);
  if (look_scheduled_) return;
  LookSoon(Duration::zero());
}

void Controller::LookSoon(Duration pause) {
  look_scheduled_ = true;
  executor_.PostAt(clock_.Now() + pause, tasks_.Bind([this] { LookAtChanged(); }));
}

void Controller::LookAtChanged() {
  look_scheduled_ = false;
  // Before everything was listed nothing is known: what is not there yet is not absent.
  if (!cluster_.synced()) return LookSoon(kUntilSynced);
  if (!all_looked_at_) {
    all_looked_at_ = true;
    for (const auto& [group, objects] : cluster_.collections.groups()) changed_.insert(group);
  }
  for (const std::string& group : std::exchange(changed_, {})) Look(group);
}

void Controller::Forget(const std::string& group) {
  functions_.erase(group);
  const auto found = managed_.find(group);
  if (found == managed_.end()) return;
  if (found->second->timer != 0) executor_.Cancel(found->second->timer);
  managed_.erase(found);
}

void Controller::Look(const std::string& group) {
  backups_.OnCollectionChange(group);
  const auto& objects = cluster_.collections.In(group);
  // One that was deleted and made again is another.
  if (const auto known = retentions_.find(group);
      known != retentions_.end() &&
      (objects.empty() || objects.begin()->second.meta.uid != known->second->uid())) {
    retentions_.erase(known);
    Forget(group);
  }
  if (objects.empty()) {
    claims_.erase(group);
    return;
  }
  const kube::Collection& object = objects.begin()->second;
  if (!Claim(group, object)) {
    retentions_.erase(group);
    return Forget(group);
  }
  OwnerRef owner = OwnerOf(cluster_, object);
  owner.options = options_.resources;
  std::unique_ptr<Retention>& retention = retentions_[group];
  if (retention == nullptr)
    retention =
        std::make_unique<Retention>(cluster_, clock_, executor_, random_.Fork(), log_, owner);
  retention->Sync(owner);
  // What it owns goes by the API server's garbage collection.
  if (object.meta.deleting) return Forget(group);
  const auto functions = WatchFunctions(group, object);
  // A first round without the modules would make a collection unready after each operator restart.
  if (functions != nullptr && !managed_.contains(group) && functions->Source() == nullptr) return;
  std::unique_ptr<Managed>& managed = managed_[group];
  if (managed == nullptr) managed = std::make_unique<Managed>();
  if (!owner.collection && managed->platform != nullptr)
    owner.collection = managed->platform->owner().collection;
  const bool identified = static_cast<bool>(owner.collection);
  Follow(*managed, object, std::move(owner));
  managed->platform->SetFunctionWatch(functions);
  if (!identified) MakeIdentity(group);
}

bool Controller::Claim(const std::string& group, const kube::Collection& object) {
  if (!claims_.contains(group)) {
    claims_.try_emplace(group, cluster_, clock_, executor_, random_.Fork(), log_, options_.lease,
                        [this, group] { OnChange(group); });
  }
  OperatorClaim& claim = claims_.at(group);
  const ClaimRecord before = claim.record();
  claim.Sync(object);
  const ClaimRecord& record = claim.record();
  if (record.name == options_.lease && !before.name.empty() && before.name != record.name) {
    const std::string what = fmt::format(
        "the operator {} has taken over from {}, which did not respond", record.name, before.name);
    log_.Info("operator_took_over", {{"collection", group}, {"from", before.name}});
    Tell(object.meta, {"Claim", "OperatorChanged", what, false});
  } else if (!claim.ours() && !record.name.empty() && before.name != record.name) {
    const std::string what =
        fmt::format("the operator {} leaves this collection alone while {} manages it",
                    options_.lease, record.name);
    log_.Warning("operator_conflict", {{"collection", group}, {"operator", record.name}});
    Tell(object.meta, {"Claim", "OperatorConflict", what, true});
  }
  return claim.ours();
}

void Controller::PassProblems(Managed& managed) {
  std::vector<Problem> problems;
  if (const std::string& contender = claims_.at(managed.group).record().contender;
      !contender.empty()) {
    problems.push_back(
        {Problem::kNoEffect, "OperatorConflict",
         fmt::format("the operator {} also watches this collection, which {} manages: "
                     "uninstall one of them, or change its watchNamespace",
                     contender, options_.lease)});
  }
  if (const std::string& rejection = managed.schedule->rejection(); !rejection.empty()) {
    problems.push_back({Problem::kNoEffect, "ScheduleRejected",
                        "the CronJob of spec.backup cannot be written: " + rejection});
  }
  managed.platform->SetOtherProblems(std::move(problems));
}

std::shared_ptr<const FunctionWatch> Controller::WatchFunctions(const std::string& group,
                                                                const kube::Collection& object) {
  WatchedFunctions& watched = functions_[group];
  if (std::exchange(watched.generation, object.meta.generation) == object.meta.generation)
    return watched.watch;
  const kube::ObjectKey key{object.meta.ns, kube::TextAt(Json::parse(object.spec.Text()),
                                                         {"functionsConfigMapRef", "name"})};
  if (key.name.empty()) {
    watched.watch = nullptr;
  } else if (watched.watch == nullptr || watched.watch->key() != key) {
    watched.watch =
        std::make_shared<FunctionWatch>(cluster_.client, clock_, executor_, random_.Fork(), key,
                                        [this, group] { OnChange(group); });
  }
  return watched.watch;
}

void Controller::MakeIdentity(const std::string& group) {
  Managed& managed = *managed_.at(group);
  if (std::exchange(managed.making_identity, true)) return;
  // The platform drops its callbacks when it is destroyed with `managed`.
  managed.platform->CreateIdentity(
      CollectionId(random_.NextId()), [this, group, &managed](const Status& status) {
        if (!status.ok())
          log_.Warning("identity_failed", {{"collection", group}, {"why", status.message()}});
        if (IsRejection(status)) {
          if (std::exchange(managed.identity_failure, status).ok())
            Tell(managed.meta, {"Stalled", "IdentityRejected", status.message(), /*warning=*/true});
          managed.reported = managed.meta.generation;
          WriteStatus(group);
        }
        executor_.PostAt(clock_.Now() + managed.identity_backoff.Next(random_),
                         tasks_.Bind([this, group] {
                           if (!managed_.contains(group)) return;
                           managed_.at(group)->making_identity = false;
                           OnChange(group);
                         }));
      });
}

void Controller::Follow(Managed& managed, const kube::Collection& object, OwnerRef owner) {
  const std::string group = Cluster::GroupOf(object.meta.ns, object.meta.name);
  const bool identified = static_cast<bool>(owner.collection);
  const bool changed = managed.platform == nullptr ||
                       managed.platform->owner().collection != owner.collection ||
                       managed.meta.generation != object.meta.generation ||
                       managed.meta.annotations != object.meta.annotations;
  managed.meta = object.meta;
  if (identified) managed.identity_failure = OkStatus();
  Manifest manifest;
  if (changed) {
    manifest = SpecOf(object);
    managed.errors = std::move(manifest.errors);
  }
  if (managed.platform == nullptr) {
    managed.told = ToldIn(Json::parse(object.status.Text()));  // by the operator before this one
    managed.platform =
        std::make_unique<KubernetesPlatform>(cluster_, wall_, std::move(owner), object.spec);
    managed.platform->SetEventSink(
        [this, &managed](const Event& event) { Tell(managed.meta, event); });
    NodeOptions node_options = options_.node;
    node_options.counters = &rounds_;
    node_options.log_name = managed.group = group;
    managed.node = std::make_unique<Node>(
        clock_, executor_, random_.Fork(), log_, *managed.platform, admin_, node_options,
        [this, group](const Report& report) { OnReport(group, report); });
    if (options_.security != nullptr) StartSecurity(managed);
    managed.schedule = std::make_unique<BackupSchedule>(cluster_, managed.platform->owner(), clock_,
                                                        executor_, random_.Fork(), log_, wall_,
                                                        [this, group] { OnChange(group); });
  } else {
    // The planner never checks a rejected spec, so its images must not reach any template.
    managed.platform->SetOwner(std::move(owner),
                               managed.errors.empty() ? object.spec : managed.platform->spec());
  }
  if (changed) {
    if (managed.security != nullptr) managed.security->Follow(object);
    if (manifest.spec) {
      for (const std::string& warning : WarningsOf(*manifest.spec))
        log_.Warning("spec_warning", {{"collection", group}, {"why", warning}});
    }
    if (manifest.spec && identified) managed.node->SetSpec(*std::move(manifest.spec));
    for (const std::string& error : managed.errors)
      log_.Error("spec_refused", {{"collection", group}, {"why", error}});
    if (!managed.errors.empty()) {  // no report will be about it
      managed.node->OnSpecRejected();
      managed.reported = object.meta.generation;
      WriteStatus(group);
    }
  }
  managed.schedule->Sync(managed.errors.empty() ? managed.node->spec() : nullptr);
  PassProblems(managed);
  managed.node->Wake();
}

void Controller::StartSecurity(Managed& managed) {
  managed.security = std::make_unique<CollectionSecurity>(
      cluster_, managed.platform->owner(), clock_, executor_, log_, *options_.security, wall_,
      [&managed] { managed.node->Wake(); });
  SecurityKeeper& keeper = managed.security->keeper();
  managed.platform->SetSecurity([&keeper] { return keeper.mounted(); });
  managed.node->SetSecurity(keeper);
}

void Controller::OnReport(const std::string& group, const Report& report) {
  Managed& managed = *managed_.at(group);
  // The spec may have changed in the middle of the round.
  const std::int64_t about = managed.platform->observed_generation();
  const bool first = std::exchange(managed.reported, about) != about;
  if (!managed.node->news()) {
    if (first) WriteStatus(group);
    return;
  }
  managed.progress.Follow(report, std::chrono::duration<double>(wall_()).count());
  TellEvents(managed);
  WriteStatus(group);
}

void Controller::TellEvents(Managed& managed) {
  const Told before = std::exchange(managed.told, ToldBy(managed.node->report()));
  for (const Event& event : EventsOf(before, managed.node->report())) Tell(managed.meta, event);
}

void Controller::Tell(const kube::Meta& meta, const Event& event) {
  cluster_.client.Create(
      kube::kEvents, EventObject(event, meta, wall_(), events_++, options_.identity),
      [](const Result<Json>&) {}, kube::Priority::kReport);
}

// At most once in a while, and only what differs; the last word is never lost.
void Controller::WriteStatus(const std::string& group) {
  Managed& managed = *managed_.at(group);
  if (managed.writing || managed.timer != 0) return;
  const SteadyTime now = clock_.Now();
  if (now < managed.next_write) {
    managed.timer = executor_.PostAt(managed.next_write, [this, group] {
      const auto found = managed_.find(group);
      if (found == managed_.end()) return;
      found->second->timer = 0;
      WriteStatus(group);
    });
    return;
  }
  const auto& objects = cluster_.collections.In(group);
  if (objects.empty()) return;
  const Json written = Json::parse(objects.begin()->second.status.Text());
  const auto zero =
      wall_() - std::chrono::duration_cast<std::chrono::microseconds>(now.time_since_epoch());
  StatusInput input{managed.meta,
                    managed.reported,
                    managed.node->spec(),
                    managed.errors,
                    managed.identity_failure,
                    managed.platform->owner().collection,
                    managed.platform->VolumeSize(),
                    now,
                    zero,
                    written,
                    options_.resources.cluster_domain};
  const Json status = StatusOf(managed.node->report(), input);
  Json merged = written;
  merged.merge_patch(status);
  if (merged == written) return;
  managed.writing = true;
  managed.next_write = now + options_.status_pause;
  // Over what was read alone: an operator that has lost the Lease would take back what the next one
  // has told.
  cluster_.client.Patch(
      kube::kCollections, managed.meta.key(), {{"status", status}},
      {managed.meta.uid, objects.begin()->second.meta.resource_version}, "status",
      tasks_.Bind([this, group, uid = managed.meta.uid](const Result<Json>& result) {
        const auto found = managed_.find(group);
        if (found == managed_.end() || found->second->meta.uid != uid) return;
        found->second->writing = false;
        if (result.ok()) {
          cluster_.TakeOver(*result);
        } else if (result.status().code() != Code::kAborted) {
          log_.Warning("status_failed",
                       {{"collection", group}, {"why", result.status().message()}});
        }
        WriteStatus(group);
      }));
}

}  // namespace etalon::controller
