#include "operator/resources/jobs.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/crc32c.h"
#include "kube/api/json.h"
#include "operator/manifest/backup_arguments.h"
#include "operator/plan/etalonctl_version.h"
#include "operator/plan/versions.h"
#include "operator/resources/build.h"
#include "operator/security/secret_names.h"

namespace etalon::controller {
namespace {

constexpr char kJobsSection[] = "jobs";
// The chart's NetworkPolicies admit pods with this label to the storages.
constexpr char kAdminOfLabel[] = "etalon.dev/admin-of";
// Marks the pods that mount a claim with backups. Its value is a checksum of the claim's name.
constexpr char kBackupClaimLabel[] = "etalon.dev/backup-claim";
constexpr char kAdminDirectory[] = "/etalon/admin";
constexpr char kCredentialsDirectory[] = "/etalon/s3";
constexpr char kClaimDirectory[] = "/etalon/backups";
constexpr char kWorkDirectory[] = "/etalon/work";
constexpr char kEncryptionDirectory[] = "/etalon/encryption";
constexpr char kTemporaryDirectory[] = "/etalon/tmp";
constexpr int kJobRetries = 4;
// The operator must get to read the result, even after a long outage.
constexpr int kKeepJobSeconds = 7 * 86400;

// What a pod needs in order to be admitted, scheduled and pulled where the routers are.
constexpr std::array kInheritedPodFields = {"imagePullSecrets", "securityContext", "nodeSelector",
                                            "tolerations"};

BackupPaths PathsInPod(const BackupLocation& location) {
  return {.directory = fmt::format("{}/{}", kClaimDirectory, location.url),
          .credentials = kCredentialsDirectory,
          .result_file = "/dev/termination-log",
          .encryption_key = fmt::format("{}/{}", kEncryptionDirectory, location.encryption_entry)};
}

// Kubernetes expands $(NAME) in arguments, and turns $$ into $.
std::string WithoutExpansion(const std::string& argument) {
  std::string out;
  for (const char c : argument) out.append(c == '$' ? 2 : 1, c);
  return out;
}

void MountInJob(Json volume, const char* path, bool read_only, Json* pod) {
  (*pod)["containers"][0]["volumeMounts"].push_back(
      {{"name", volume.at("name")}, {"mountPath", path}, {"readOnly", read_only}});
  (*pod)["volumes"].push_back(std::move(volume));
}

// An archiver holds its claim all the time, and only pods on its node can share a ReadWriteOnce
// volume with it. This is a preference, because other volumes do not need it.
void PreferNodeOfClaim(const std::string& claim, Json* labels, Json* pod) {
  const std::string checksum = fmt::format("{:08x}", Crc32c(claim));
  (*labels)[kBackupClaimLabel] = checksum;
  const Json term = {{"topologyKey", "kubernetes.io/hostname"},
                     {"labelSelector", {{"matchLabels", {{kBackupClaimLabel, checksum}}}}}};
  (*pod)["affinity"]["podAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"].push_back(
      {{"weight", 100}, {"podAffinityTerm", term}});
}

Json EtalonctlContainer(const JobContext& context, const Owner& owner,
                        const std::vector<std::string>& command) {
  Json out = ContainerBase(owner, kJobsSection, kJobContainer, "etalonctl");
  Json& args = out["args"];
  for (const std::string& storage : context.storages) args.push_back("--storage=" + storage);
  if (context.secured) args.push_back(fmt::format("--secret={}", kAdminDirectory));
  for (const std::string& argument : command) args.push_back(WithoutExpansion(argument));
  const auto sets_directory = [](const Json& one) {
    return kube::TextAt(one, {"name"}) == "TMPDIR";
  };
  if (std::none_of(out["env"].begin(), out["env"].end(), sets_directory))
    out["env"].push_back({{"name", "TMPDIR"}, {"value", kTemporaryDirectory}});
  SetDefaultResources("100m", "256Mi", "2", "1Gi", &out);
  return out;
}

Json EtalonctlTemplate(const JobContext& context, const std::string& component,
                       const BackupLocation& location, const std::vector<std::string>& command) {
  const Owner owner{context.owner, {{kJobsSection, context.settings}}};
  Json pod = PodSpec(owner, kJobsSection);
  if (!location.service_account.empty()) {
    pod["serviceAccountName"] = location.service_account;
    pod.erase("automountServiceAccountToken");
  }
  pod["restartPolicy"] = "Never";
  pod["containers"] = Json::array({EtalonctlContainer(context, owner, command)});
  MountInJob({{"name", "etalon-tmp"}, {"emptyDir", {{"sizeLimit", "8Gi"}}}}, kTemporaryDirectory,
             false, &pod);
  if (context.secured) {
    MountInJob(SecretVolume(pod, "etalon-admin", UserSecretName(owner.name, kAdminUser)),
               kAdminDirectory, true, &pod);
  }
  if (!location.credentials_secret.empty()) {
    MountInJob(SecretVolume(pod, "etalon-s3", location.credentials_secret), kCredentialsDirectory,
               true, &pod);
  }
  if (!location.encryption_secret.empty()) {
    // With `items`, the kubelet reports a missing entry, and the pod sees no other one.
    Json volume = SecretVolume(pod, "etalon-encryption", location.encryption_secret);
    volume["secret"]["items"][0] = {{"key", location.encryption_entry},
                                    {"path", location.encryption_entry}};
    MountInJob(std::move(volume), kEncryptionDirectory, true, &pod);
  }
  if (!location.claim_name.empty()) {
    // A newer restore writes a tag that keeps retention from deleting its backup. A read-only
    // volume is still mounted, and etalonctl then only warns.
    const bool read_only =
        component == kRestoreComponent && IsOldEtalonctl(EtalonctlVersion(context.settings));
    MountInJob({{"name", "etalon-backups"},
                {"persistentVolumeClaim", {{"claimName", location.claim_name}}}},
               kClaimDirectory, read_only, &pod);
  }
  Json labels = {{kCollectionLabel, owner.name}, {kComponentLabel, component}};
  AddUserSettings(owner, kJobsSection, labels, &pod);
  labels[kAdminOfLabel] = owner.name;
  if (!location.claim_name.empty()) PreferNodeOfClaim(location.claim_name, &labels, &pod);
  return {{"metadata",
           {{"labels", PodLabels(owner, kJobsSection, labels)},
            {"annotations", PodAnnotations(owner, kJobsSection)}}},
          {"spec", std::move(pod)}};
}

Json RetryingJobSpec(Json pod_template, std::uint64_t deadline_seconds) {
  const Json permanent = {
      {"action", "FailJob"},
      {"onExitCodes",
       {{"containerName", kJobContainer}, {"operator", "In"}, {"values", kPermanentExitCodes}}}};
  return {{"activeDeadlineSeconds", deadline_seconds},
          {"backoffLimit", kJobRetries},
          {"podFailurePolicy", {{"rules", Json::array({permanent})}}},
          {"template", std::move(pod_template)}};
}

Json CreateJobSpec(const JobContext& context, BackupSpec backup,
                   const std::vector<std::string>& flags) {
  // A version that cannot archive must still back up.
  if (!EtalonctlCanArchive(EtalonctlVersion(context.settings))) backup.continuous.reset();
  const auto command = CreateArguments(backup, flags, PathsInPod(backup.location));
  return RetryingJobSpec(EtalonctlTemplate(context, kBackupComponent, backup.location, command),
                         backup.deadline_seconds);
}

Json JobNamed(const OwnerRef& owner, const std::string& name, const char* component, Json spec) {
  Json out = Child(owner, "batch/v1", "Job", name, component);
  if (owner.collection)
    out["metadata"]["annotations"][kCollectionIdAnnotation] = ToHex(owner.collection.value());
  out["spec"] = std::move(spec);
  return out;
}

// The Job's name becomes a label and the host name of its pods.
std::string JobNameOf(const kube::Meta& resource, const char* purpose) {
  std::string name = resource.name.substr(0, 40);
  std::replace(name.begin(), name.end(), '.', '-');
  return fmt::format("{}-{}-{}", name, purpose, resource.uid.substr(0, 8));
}

Json OwnedByBackup(const kube::Meta& resource, Json job) {
  job["metadata"]["ownerReferences"] = {{{"apiVersion", kube::ApiVersion(kube::kBackups)},
                                         {"kind", kube::kBackups.kind},
                                         {"name", resource.name},
                                         {"uid", resource.uid},
                                         {"controller", true}}};
  job["spec"]["ttlSecondsAfterFinished"] = kKeepJobSeconds;
  return job;
}

Json InheritedPodFields(const Json& pod) {
  Json out = Json::object();
  for (const char* field : kInheritedPodFields) {
    if (pod.contains(field)) out[field] = pod.at(field);
  }
  return out;
}

}  // namespace

Json JobSettings(const Owner& owner) {
  const Json router = Setting(owner, "router", "pod", Json::object());
  Json pod = InheritedPodFields(router);
  // The collection's own ServiceAccount does not exist if all its pods have another.
  if (!UsesOwnAccount(owner, "router")) pod["serviceAccountName"] = router.at("serviceAccountName");
  pod.update(Setting(owner, kJobsSection, "pod", Json::object()));
  return {{"image", ImageOf(owner, kJobsSection, "etalonctl")},
          {"resources", Setting(owner, kJobsSection, "resources", Json::object())},
          {"pod", std::move(pod)}};
}

Json LastingJobSettings(const Json& settings) {
  Json pod = InheritedPodFields(settings.at("pod"));
  pod["serviceAccountName"] = "default";
  return {{"image", settings.at("image")}, {"pod", std::move(pod)}};
}

std::string EtalonctlVersion(const Json& settings) {
  return ImageTag(kube::TextAt(settings, {"image"}));
}

std::string ScheduleName(const std::string& collection) { return collection + "-backup"; }

Json BackupCronJob(const JobContext& context, const BackupSpec& backup) {
  std::vector<std::string> flags = {kScheduleLabelFlag};
  if (backup.keep_last != 0) flags.push_back(fmt::format("--keep-last={}", backup.keep_last));
  if (backup.keep_seconds != 0)
    flags.push_back(fmt::format("--keep-seconds={}", backup.keep_seconds));
  const Json job =
      JobNamed(context.owner, "", kBackupComponent, CreateJobSpec(context, backup, flags));
  const Json metadata = {{"labels", job.at("metadata").at("labels")},
                         {"annotations", job.at("metadata").value("annotations", Json::object())}};
  Json out = Child(context.owner, "batch/v1", "CronJob", ScheduleName(context.owner.name),
                   kBackupComponent);
  // With Replace, a backup that takes longer than the interval would never finish. With Forbid, a
  // run delays the next one at most until its deadline.
  out["spec"] = {{"schedule", backup.schedule},
                 {"timeZone", "Etc/UTC"},
                 {"suspend", backup.suspend},
                 {"concurrencyPolicy", "Forbid"},
                 {"successfulJobsHistoryLimit", 1},
                 {"failedJobsHistoryLimit", 1},
                 {"jobTemplate", {{"metadata", metadata}, {"spec", job.at("spec")}}}};
  return Sealed(std::move(out));
}

std::string BackupJobName(const kube::Meta& resource) { return JobNameOf(resource, "backup"); }
std::string DeletionJobName(const kube::Meta& resource) { return JobNameOf(resource, "delete"); }

Json BackupJob(const JobContext& context, const kube::Meta& resource, const BackupSpec& backup,
               bool full, bool allow_partial, bool with_token) {
  std::vector<std::string> flags;
  if (full) flags.emplace_back("--full");
  if (allow_partial) flags.emplace_back("--allow-partial");
  if (with_token) flags.push_back("--request=" + resource.uid);
  Json job = JobNamed(context.owner, BackupJobName(resource), kBackupComponent,
                      CreateJobSpec(context, backup, flags));
  if (allow_partial) job["metadata"]["annotations"][kAllowPartialAnnotation] = "true";
  return OwnedByBackup(resource, std::move(job));
}

Json DeletionJob(const JobContext& context, const kube::Meta& resource,
                 const BackupLocation& location, const std::string& backup_id) {
  std::vector<std::string> command = {"backup", "delete"};
  if (backup_id.empty()) command.push_back("--request=" + resource.uid);
  command = LocationArguments(std::move(command), location, PathsInPod(location));
  if (!backup_id.empty()) command.push_back(backup_id);
  // A deletion needs neither the storages nor the admin's credentials.
  const JobContext offline{context.owner, context.settings};
  Json spec = RetryingJobSpec(EtalonctlTemplate(offline, kDeletionComponent, location, command),
                              kDeletionDeadlineSeconds);
  return OwnedByBackup(resource, JobNamed(context.owner, DeletionJobName(resource),
                                          kDeletionComponent, std::move(spec)));
}

Json RestoreJob(const JobContext& context, const std::string& name, const RestoreSpec& restore) {
  const BackupLocation location = restore.location.value_or(BackupLocation());
  const BackupLocation work = restore.work_location.value_or(BackupLocation());
  // A pod that has the same claim in two volumes does not start.
  const bool mounts_work = !work.claim_name.empty() && work.claim_name != location.claim_name;
  BackupPaths paths = PathsInPod(location);
  paths.work_directory =
      fmt::format("{}/{}", mounts_work ? kWorkDirectory : kClaimDirectory, work.url);
  Json pod_template =
      EtalonctlTemplate(context, kRestoreComponent, location, RestoreArguments(restore, paths));
  if (mounts_work) {
    MountInJob(
        {{"name", "etalon-work"}, {"persistentVolumeClaim", {{"claimName", work.claim_name}}}},
        kWorkDirectory, false, &pod_template["spec"]);
  }
  return JobNamed(context.owner, name, kRestoreComponent,
                  {{"backoffLimit", 0}, {"template", pod_template}});
}

Json BaseJob(const JobContext& context, const std::string& name, const BackupSpec& backup) {
  const Json pod_template = EtalonctlTemplate(context, kBackupComponent, backup.location,
                                              BaseArguments(backup, PathsInPod(backup.location)));
  return JobNamed(context.owner, name, kBackupComponent,
                  {{"activeDeadlineSeconds", backup.deadline_seconds},
                   {"backoffLimit", 0},
                   {"template", pod_template}});
}

std::string ArchiverName(const std::string& collection) { return collection + "-archiver"; }

Json ArchiverDeployment(const JobContext& context, const BackupSpec& backup) {
  Json pod_template = EtalonctlTemplate(context, kArchiverComponent, backup.location,
                                        ArchiveArguments(backup, PathsInPod(backup.location)));
  pod_template["spec"]["restartPolicy"] = "Always";
  const Json selector = {{kCollectionLabel, context.owner.name},
                         {kComponentLabel, kArchiverComponent}};
  Json out = Child(context.owner, "apps/v1", "Deployment", ArchiverName(context.owner.name),
                   kArchiverComponent);
  // An old pod would hold a ReadWriteOnce volume, and its reports would hide that the new one does
  // not start.
  out["spec"] = {{"replicas", 1},
                 {"revisionHistoryLimit", 1},
                 {"strategy", {{"type", "Recreate"}}},
                 {"selector", {{"matchLabels", selector}}},
                 {"template", std::move(pod_template)}};
  return Sealed(std::move(out));
}

}  // namespace etalon::controller
