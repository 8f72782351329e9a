#include "operator/plan/etalonctl_version.h"

#include <fmt/format.h>

#include "operator/plan/versions.h"
#include "proto/format.h"

namespace etalon::controller {
namespace {

// `field` is a new field outside the location that is set, or empty.
std::string WhyFlagIsMissing(std::string_view version, const BackupLocation& location,
                             std::string_view field) {
  if (!location.provider.empty()) field = "location.provider";
  if (!location.encryption_secret.empty()) field = "location.encryptionKeySecretRef";
  if (field.empty() || !IsOldEtalonctl(version)) return "";
  return fmt::format(
      "{} needs etalonctl 0.3.0, but the collection's spec.version or spec.jobs.image selects {}",
      field, version);
}

}  // namespace

std::string EtalonctlVersionOf(const CollectionSpec& spec) {
  return spec.jobs_image.empty() ? spec.version : ImageTag(spec.jobs_image);
}

bool IsOldEtalonctl(std::string_view version) {
  return FormatOfVersion(version).value_or(kPackedBackupFormat) < kPackedBackupFormat;
}

bool IsNewEtalonctl(std::string_view version) {
  return FormatOfVersion(version).value_or(0) >= kPackedBackupFormat;
}

bool EtalonctlCanArchive(std::string_view version) {
  return FormatOfVersion(version).value_or(kJournalFormat) >= kJournalFormat;
}

std::string ArchiveNeedsNewerEtalonctl(std::string_view field, std::string_view version) {
  return fmt::format(
      "{} needs etalonctl 0.4.0, but the collection's spec.version or spec.jobs.image selects {}",
      field, version);
}

std::string WhyEtalonctlCannot(std::string_view version, const BackupSpec& backup) {
  if (backup.verify) return WhyFlagIsMissing(version, backup.location, "verify");
  return WhyFlagIsMissing(version, backup.location, backup.recheck_seconds ? "recheckSeconds" : "");
}

std::string WhyEtalonctlCannot(std::string_view version, const RestoreSpec& restore) {
  if (restore.has_target() && !EtalonctlCanArchive(version))
    return ArchiveNeedsNewerEtalonctl(restore.time.empty() ? "point" : "time", version);
  return WhyFlagIsMissing(version, restore.location.value_or(BackupLocation()),
                          restore.skip_damaged ? "skipDamaged" : "");
}

}  // namespace etalon::controller
