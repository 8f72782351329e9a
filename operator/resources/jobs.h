// The Jobs that run etalonctl to create, delete and restore backups, and the archiver's
// Deployment. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "kube/objects/objects.h"
#include "operator/manifest/collection_spec.h"
#include "operator/resources/resources.h"

namespace etalon::controller {

inline constexpr char kJobContainer[] = "etalonctl";
inline constexpr std::int64_t kDeletionDeadlineSeconds = 3600;
// Of etalonctl's exit codes, only 4 is worth another attempt. So is being killed or evicted.
inline constexpr std::array kPermanentExitCodes = {1, 2, 3, 5};

// What the Jobs of one collection have in common.
struct JobContext {
  OwnerRef owner;
  Json settings;                           // As JobSettings returns them.
  std::vector<std::string> storages = {};  // The addresses of the seeds.
  bool secured = false;                    // The Job logs in as the user admin.
};

// spec.jobs, with the image filled in and with what it inherits from spec.router.pod.
Json JobSettings(const Owner& owner);
// The part of them that a DeletionJob needs when the collection is gone. It has no user's
// variables or annotations, so it may be shown in a status.
Json LastingJobSettings(const Json& settings);
// The tag of the image in either kind of settings.
std::string EtalonctlVersion(const Json& settings);

std::string ScheduleName(const std::string& collection);  // "orders-backup"
// `backup` must have a schedule.
Json BackupCronJob(const JobContext& context, const BackupSpec& backup);

// These two belong to the CollectionBackup `resource`, and have part of its UID in their names.
std::string BackupJobName(const kube::Meta& resource);
std::string DeletionJobName(const kube::Meta& resource);
// Marks a Job whose success does not imply a complete backup.
inline constexpr char kAllowPartialAnnotation[] = "etalon.dev/allow-partial";
// Marks a Job whose success says nothing about the collection's spec.backup.location.
inline constexpr char kOtherLocationAnnotation[] = "etalon.dev/other-location";
// The schedule and the retention of `backup` are ignored. `with_token` passes the resource's UID
// as its request token, so that all attempts together make one backup.
Json BackupJob(const JobContext& context, const kube::Meta& resource, const BackupSpec& backup,
               bool full, bool allow_partial, bool with_token);
// With an empty `backup_id`, it deletes what was made with that token.
Json DeletionJob(const JobContext& context, const kube::Meta& resource,
                 const BackupLocation& location, const std::string& backup_id);

// Runs once, without a deadline. `restore` must have a location.
Json RestoreJob(const JobContext& context, const std::string& name, const RestoreSpec& restore);
// Creates the base of a new window of the archive. It runs once.
Json BaseJob(const JobContext& context, const std::string& name, const BackupSpec& backup);

std::string ArchiverName(const std::string& collection);  // "orders-archiver"
// `backup` must be continuous.
Json ArchiverDeployment(const JobContext& context, const BackupSpec& backup);

}  // namespace etalon::controller
