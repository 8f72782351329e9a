#include "operator/platform/kubernetes/backup_controller.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "kube/api/json.h"
#include "operator/manifest/backup_reader.h"
#include "operator/manifest/quantity.h"
#include "operator/plan/etalonctl_version.h"
#include "operator/platform/kubernetes/identity.h"
#include "operator/platform/kubernetes/repair.h"
#include "operator/platform/kubernetes/saved_status.h"

namespace etalon::controller {
namespace {

constexpr Duration kBackupDelay = std::chrono::milliseconds(100);

Result<BackupLocation> ParseLocation(const Json& location) {
  std::vector<std::string> errors;
  BackupLocation out;
  try {
    out = ReadBackupLocation(YamlReader(YAML::Load(kube::ToText(location)), "location", &errors));
  } catch (const YAML::Exception& error) {
    errors.push_back("location: " + error.msg);
  }
  if (errors.empty()) return out;
  return InvalidArgument(fmt::format("{}", fmt::join(errors, "; ")));
}

const kube::Collection* LivingCollection(const Cluster& cluster, const std::string& group) {
  const auto& objects = cluster.collections.In(group);
  return objects.empty() || objects.begin()->second.meta.deleting ? nullptr
                                                                  : &objects.begin()->second;
}

// The Job's name has part of the resource's UID, which suffices if its owner reference is removed.
bool IsJobOf(const kube::Meta& resource, const kube::Meta& job) {
  return !job.deleting && (job.owner_uid.empty() || job.owner_uid == resource.uid);
}

// The collection's spec.backup, or an empty object.
Json BackupSectionOf(const kube::Collection* collection) {
  if (collection == nullptr) return Json::object();
  return Json::parse(collection->spec.Text()).value("backup", Json::object());
}

std::string KeyOfBackup(const kube::Meta& meta) { return meta.ns + "/" + meta.name; }

}  // namespace

BackupController::BackupController(Cluster& cluster, const Clock& clock, Executor& executor,
                                   Random random, Logger& log, const kube::WallTime& wall,
                                   const std::string& ns, ResourceOptions options,
                                   std::function<bool(const std::string&)> is_ours)
    : cluster_(cluster),
      clock_(clock),
      executor_(executor),
      random_(random),
      log_(log),
      wall_(wall),
      options_(std::move(options)),
      is_ours_(std::move(is_ours)),
      backups_(cluster.client, clock, executor, random_.Fork(),
               BackupWatch(kube::kBackups, ns, log), KeyOfBackup,
               [this](const std::string& key) { LookAfter(key, kBackupDelay); }) {}

void BackupController::OnCollectionChange(const std::string& group) {
  for (const auto& [key, work] : work_) {
    if (work.collection == group) LookAfter(key, kBackupDelay);
  }
}

void BackupController::LookAfter(const std::string& key, Duration pause) {
  Work& work = work_.try_emplace(key, Work{JobReader(cluster_)}).first->second;
  const SteadyTime due = std::max(clock_.Now() + pause, work.not_before);
  if (work.calling || work.due <= due) return;
  work.due = due;
  executor_.PostAt(due, tasks_.Bind([this, key, due] {
    const auto found = work_.find(key);
    if (found == work_.end() || found->second.due != due) return;
    found->second.due = SteadyTime::max();
    Look(key);
  }));
}

void BackupController::Look(const std::string& key) {
  const auto& objects = backups_.In(key);
  if (objects.empty()) {
    work_.erase(key);
    return;
  }
  // What has not been listed yet is not absent.
  if (!cluster_.synced() || cluster_.stale() || backups_.stale() ||
      (cluster_.jobs.stale() && cluster_.jobs.failure().empty())) {
    return LookAfter(key, std::chrono::seconds(1));
  }
  const kube::Backup& backup = objects.begin()->second;
  Work& work = work_.at(key);
  if (std::exchange(work.uid, backup.meta.uid) != backup.meta.uid) work.create_failure = OkStatus();
  const BackupFacts facts = FactsOf(backup, work);
  // OnCollectionChange brings it back.
  if (!is_ours_(work.collection)) return;
  const BackupStep step = PlanBackup(facts);
  if (step.kind == BackupStep::kNothing) {
    work_.erase(key);
  } else if (step.kind == BackupStep::kWait) {
    LookAfter(key, kJobPoll);
  } else {
    work.calling = true;
    Execute(key, backup, facts, step);
  }
}

std::optional<JobContext> BackupController::ContextOf(const std::string& collection) const {
  const kube::Collection* object = LivingCollection(cluster_, collection);
  if (object == nullptr) return std::nullopt;
  Owner owner{OwnerOf(cluster_, *object), Json::parse(object->spec.Text())};
  owner.options = options_;
  return JobContextOf(owner, Inventory(cluster_, owner));
}

const kube::Job* BackupController::FindJob(const kube::Backup& backup, const Work& work,
                                           const std::string& name) const {
  const auto& jobs = cluster_.jobs.In(work.collection);
  const auto found = jobs.find(name);
  return found != jobs.end() && IsJobOf(backup.meta, found->second.meta) ? &found->second : nullptr;
}

BackupFacts BackupController::FactsOf(const kube::Backup& backup, Work& work) const {
  BackupFacts facts;
  facts.spec = Json::parse(backup.spec.Text());
  facts.status = Json::parse(backup.status.Text());
  facts.saved_status = backup.meta.Annotation(kSavedStatusAnnotation);
  facts.job_name = BackupJobName(backup.meta);
  facts.has_finalizer = std::ranges::count(backup.finalizers, kBackupFinalizer) != 0;
  facts.now = std::chrono::floor<std::chrono::seconds>(wall_());
  facts.created = kube::ParseTime(backup.created).value_or(facts.now);
  if (backup.meta.deleting) facts.deleted = kube::ParseTime(backup.deleted).value_or(facts.created);
  work.collection = Cluster::GroupOf(backup.meta.ns, kube::TextAt(facts.spec, {"collection"}));
  if (cluster_.jobs.stale()) {
    facts.jobs_unknown = cluster_.JobsFailure();
  } else {
    if (const kube::Job* job = FindJob(backup, work, facts.job_name))
      facts.job = work.reader.Read(*job, clock_.Now());
    if (const kube::Job* job = FindJob(backup, work, DeletionJobName(backup.meta)))
      facts.deletion = work.reader.Read(*job, clock_.Now());
    work.reader.EndRound();
  }
  if (!work.create_failure.ok()) {
    const std::string& why = work.create_failure.message();
    facts.create_failure = "its Job cannot be created: " + why;
    // The operator has no permission to read namespaces.
    facts.namespace_terminating = why.find("is being terminated") != std::string::npos;
  }
  if ((!facts.job || !facts.status.contains("location")) &&
      !facts.status.contains("completionTime"))
    AddOrigin(work, &facts);
  return facts;
}

void BackupController::AddOrigin(const Work& work, BackupFacts* facts) const {
  const std::string& name = kube::TextAt(facts->spec, {"collection"});
  const kube::Collection* object = LivingCollection(cluster_, work.collection);
  if (object == nullptr) {
    facts->blocker = fmt::format("waiting for the collection {}, which does not exist", name);
    return;
  }
  Owner owner{OwnerOf(cluster_, *object), Json::parse(object->spec.Text())};
  owner.options = options_;
  const Json location = facts->spec.value(
      "location", owner.spec.value("backup", Json::object()).value("location", Json()));
  const std::string version = EtalonctlVersion(JobSettings(owner));
  if (location.is_null()) {
    facts->blocker = fmt::format(
        "waiting for a location: this resource has none, and {} has no spec.backup", name);
  } else if (const Result<BackupLocation> parsed = ParseLocation(location); !parsed.ok()) {
    // Unlike this resource's spec, that of the collection can be corrected.
    (facts->spec.contains("location") ? facts->invalid : facts->blocker) =
        parsed.status().message();
  } else if (std::string why = WhyEtalonctlCannot(
                 version,
                 BackupSpec{.location = *parsed, .verify = HasFlag(facts->spec, "verify")});
             !why.empty()) {
    facts->invalid = std::move(why);
  } else if (Inventory(cluster_, owner).Routers() == nullptr) {
    facts->blocker = fmt::format("waiting for the collection {} to be created or restored", name);
  } else {
    facts->origin = {{"collectionID", ToHex(owner.collection.value())},
                     {"location", location},
                     {"jobSettings", LastingJobSettings(JobSettings(owner))}};
    // The tag alone does not decide, because an image of 0.2.0 may have one such as "2026.10".
    if (IsNewEtalonctl(version) && !IsOldEtalonctl(kube::TextAt(owner.spec, {"version"})))
      facts->origin["request"] = work.uid;
  }
}

Result<Json> BackupController::JobFor(const kube::Backup& backup, const Work& work,
                                      const BackupFacts& facts, const BackupStep& step) const {
  const Result<BackupLocation> location =
      ParseLocation(facts.status.value("location", Json::object()));
  if (!location.ok()) return location.status();
  OwnerRef gone;
  gone.ns = backup.meta.ns;
  gone.name = kube::TextAt(facts.spec, {"collection"});
  const Json recorded = facts.status.value("jobSettings", Json::object());
  JobContext context = ContextOf(work.collection).value_or(JobContext{gone, recorded});
  if (!context.settings.contains("image"))
    return NotFound("the collection is gone, and status.jobSettings was removed");
  if (step.kind == BackupStep::kStartDeletion) {
    // After a rollback, the collection's etalonctl knows neither encryption nor holds.
    if (IsOldEtalonctl(EtalonctlVersion(context.settings)) &&
        IsNewEtalonctl(EtalonctlVersion(recorded)))
      context.settings["image"] = recorded.at("image");
    return DeletionJob(context, backup.meta, *location, step.backup_id);
  }
  BackupSpec run{.location = *location,
                 .deadline_seconds = static_cast<std::uint64_t>(step.left.count()),
                 .verify = HasFlag(facts.spec, "verify")};
  if (const auto rate = facts.spec.find("maxBytesPerSecond"); rate != facts.spec.end()) {
    run.max_bytes_per_second =
        ParseQuantity(rate->is_string() ? rate->get<std::string>() : rate->dump())
            .value_or(run.max_bytes_per_second);
  }
  const Json usual = BackupSectionOf(LivingCollection(cluster_, work.collection));
  const bool elsewhere =
      usual.contains("location") && usual.at("location") != facts.status.at("location");
  if (!elsewhere && usual.contains("continuous")) {
    ContinuousSpec& continuous = run.continuous.emplace();
    continuous.max_age_seconds =
        usual.at("continuous").value("maxAgeSeconds", continuous.max_age_seconds);
  }
  Json job = BackupJob(context, backup.meta, run, facts.spec.value("full", false),
                       facts.spec.value("allowPartial", false), facts.status.contains("request"));
  if (elsewhere) job["metadata"]["annotations"][kOtherLocationAnnotation] = "true";
  return job;
}

// Every write names the version of the resource that the decision was based on.
void BackupController::Execute(const std::string& key, const kube::Backup& backup,
                               const BackupFacts& facts, const BackupStep& step) {
  const kube::Meta& meta = backup.meta;
  const Work& work = work_.at(key);
  switch (step.kind) {
    case BackupStep::kWriteStatus:
      return WriteStatus(key, meta, MergePatchBetween(facts.status, step.status));
    case BackupStep::kReportLostJob:
      return ReportLostJob(key, meta, MergePatchBetween(facts.status, step.status));
    case BackupStep::kSaveStatus:
      return PatchMetadata(key, meta,
                           {{"annotations", {{kSavedStatusAnnotation, SaveStatus(facts.status)}}}});
    case BackupStep::kAddFinalizer:
    case BackupStep::kRemoveFinalizer: {
      if (!step.warning.empty()) {
        log_.Warning("backup_not_deleted", {{"resource", key},
                                            {"backup", kube::TextAt(facts.status, {"backupID"})},
                                            {"why", step.warning}});
      }
      std::vector<std::string> finalizers = backup.finalizers;
      std::erase(finalizers, std::string(kBackupFinalizer));
      if (step.kind == BackupStep::kAddFinalizer) finalizers.emplace_back(kBackupFinalizer);
      return PatchMetadata(key, meta, {{"finalizers", finalizers}});
    }
    case BackupStep::kDeletePod:
      return cluster_.client.Delete(kube::kPods, step.pod.key(), {step.pod.uid, ""},
                                    kube::Client::Dependents::kBackground, Finishing(key));
    case BackupStep::kStopJob: {
      const kube::Meta& job = FindJob(backup, work, BackupJobName(meta))->meta;
      return cluster_.client.Delete(kube::kJobs, job.key(), {job.uid, ""},
                                    kube::Client::Dependents::kBackground, Finishing(key));
    }
    case BackupStep::kStartJob:
    case BackupStep::kStartDeletion: {
      const Result<Json> job = JobFor(backup, work, facts, step);
      if (!job.ok()) return Finishing(key, true)(job);
      return cluster_.client.Create(kube::kJobs, *job, Finishing(key, true));
    }
    case BackupStep::kNothing:
    case BackupStep::kWait:
      break;
  }
}

void BackupController::WriteStatus(const std::string& key, const kube::Meta& meta,
                                   const Json& patch) {
  cluster_.client.Patch(kube::kBackups, meta.key(), {{"status", patch}},
                        {meta.uid, meta.resource_version}, "status", Finishing(key));
}

void BackupController::ReportLostJob(const std::string& key, const kube::Meta& meta,
                                     const Json& patch) {
  cluster_.client.Get(
      kube::kJobs, {meta.ns, BackupJobName(meta)},
      tasks_.Bind([this, key, meta, patch](const Result<Json>& live) {
        const Result<kube::Job> job =
            live.ok() ? kube::Decode<kube::Job>(*live) : Result<kube::Job>(live.status());
        if (job.ok() ? !IsJobOf(meta, job->meta) : job.status().code() == Code::kNotFound)
          return WriteStatus(key, meta, patch);
        // No watch will show a Job that has lost these labels, and the operator may not patch it.
        if (job.ok() && (kube::TextAt(*live, {"metadata", "labels", kManagedBy}) != kOperatorName ||
                         Cluster::GroupOf(meta.ns, job->meta.Label(kCollectionLabel)) !=
                             work_.at(key).collection)) {
          return cluster_.client.Delete(kube::kJobs, job->meta.key(), {job->meta.uid, ""},
                                        kube::Client::Dependents::kBackground, Finishing(key));
        }
        Finishing(key)(Aborted(Reason::kNone, "the Job may still exist"));
      }));
}

void BackupController::PatchMetadata(const std::string& key, const kube::Meta& meta,
                                     const Json& patch) {
  cluster_.client.Patch(
      kube::kBackups, meta.key(), {{"metadata", patch}}, {meta.uid, meta.resource_version}, "",
      [meta, done = Finishing(key)](Result<Json> result) mutable {
        // Without a failure, and so a backoff, the patch would be repeated at once.
        if (result.ok() && !meta.deleting &&
            kube::TextAt(*result, {"metadata", "resourceVersion"}) == meta.resource_version) {
          return done(Unavailable(Reason::kNone, "an admission policy has undone the change"));
        }
        done(std::move(result));
      });
}

kube::Client::Done BackupController::Finishing(const std::string& key, bool creates) {
  return tasks_.Bind([this, key, creates](const Result<Json>& result) {
    Work& work = work_.at(key);
    work.calling = false;
    if (creates) work.create_failure = result.status();
    if (result.ok()) {
      // The status that reports a failed creation must not shorten the pause before the next one.
      if (work.create_failure.ok()) work.backoff.Reset();
      if (kube::TextAt(*result, {"kind"}) == kube::kBackups.kind) backups_.TakeOver(*result);
      if (creates) cluster_.TakeOver(*result);
    } else {
      work.not_before = clock_.Now() + work.backoff.Next(random_);
      const Code code = result.status().code();
      if (code != Code::kAborted && code != Code::kNotFound)
        log_.Warning("backup_step_failed", {{"resource", key}, {"why", result.status().message()}});
    }
    LookAfter(key, kBackupDelay);
  });
}

}  // namespace etalon::controller
