#include "operator/manifest/backup_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>

#include "common/zoned_time/zoned_time.h"
#include "operator/manifest/security_reader.h"
#include "proto/format.h"

namespace etalon::controller {
namespace {

constexpr std::size_t kMaxUrlBytes = 4096;  // The CRD allows 1024 characters.
constexpr std::uint64_t kMinBackupRate = 1U << 20;
constexpr std::uint64_t kMaxDeadlineSeconds = 2'592'000;  // 30 days
constexpr std::uint64_t kMaxKeptBackups = 1'000'000;
constexpr std::uint64_t kMaxKeepSeconds = 3'153'600'000;  // 100 years
constexpr std::uint64_t kMaxArchiveIntervalSeconds = 3600;
// An archiver that restarts reads the journals from its last seal, which may be two intervals old.
constexpr std::uint64_t kRetainedIntervals = 4;
constexpr std::string_view kLowerHex = "0123456789abcdef";

bool IsLetterOrDigit(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

bool HasOnly(std::string_view text, std::string_view punctuation) {
  return std::ranges::all_of(text, [&](char c) {
    return IsLetterOrDigit(c) || punctuation.find(c) != std::string_view::npos;
  });
}

// No error quotes a URL, because a wrong one may contain a password.
std::string WhyNotUrl(const BackupLocation& location) {
  const std::string& url = location.url;
  if (url.empty()) return "is required: set it to s3://BUCKET/PREFIX or a directory";
  if (url.size() > kMaxUrlBytes) return fmt::format("must have at most {} bytes", kMaxUrlBytes);
  if (std::ranges::any_of(url, [](unsigned char c) { return c < ' ' || c == 0x7F; })) {
    return "must not contain control characters";
  }
  if (location.is_s3()) {
    const std::string rest = url.substr(std::string_view("s3://").size());
    const std::string bucket = rest.substr(0, rest.find('/'));
    if (bucket.empty() || !HasOnly(bucket, ".-_")) {
      return "must be s3://BUCKET/PREFIX, with only letters, digits, '.', '-' and '_' in the "
             "bucket's name; the server belongs in endpoint, and keys in credentialsSecretRef";
    }
  } else if (url.find("://") != std::string::npos) {
    return "must be s3://BUCKET/PREFIX or a directory; an S3 server's address belongs in endpoint";
  }
  if ((location.is_s3() || !location.claim_name.empty()) &&
      ("/" + url + "/").find("/../") != std::string::npos) {
    return R"(must not contain "..")";
  }
  return "";
}

std::string WhyNotEndpoint(std::string_view endpoint) {
  if (endpoint.find('@') != std::string_view::npos) {
    return "must not contain credentials; put them in the Secret that credentialsSecretRef names";
  }
  const bool http = endpoint.starts_with("http://") || endpoint.starts_with("https://");
  const std::string_view rest = http ? endpoint.substr(endpoint.find("//") + 2) : "";
  if (rest.empty() || rest.starts_with('/') || rest.starts_with(':') ||
      rest.size() > kMaxUrlBytes || !HasOnly(rest, ".-_:/[]")) {
    return "must be a URL such as https://s3.example.com:9000, without a query";
  }
  return "";
}

void CheckLocationKind(const BackupLocation& location, YamlReader* reader) {
  if (location.is_s3()) {
    if (!location.claim_name.empty()) {
      reader->Error("claimName", "applies only to a directory, but url is in S3");
    }
    if (location.ambient_credentials && !location.credentials_secret.empty()) {
      reader->Error("ambientCredentials", "cannot be combined with credentialsSecretRef");
    }
    return;
  }
  for (const auto& [key, set] :
       {std::pair("endpoint", !location.endpoint.empty()),
        std::pair("region", !location.region.empty()),
        std::pair("provider", !location.provider.empty()),
        std::pair("credentialsSecretRef", !location.credentials_secret.empty()),
        std::pair("ambientCredentials", location.ambient_credentials)}) {
    if (set) reader->Error(key, "applies only to a url that starts with s3://");
  }
}

void ReadEncryptionKeyRef(YamlReader reader, BackupLocation* location) {
  location->encryption_secret = ReadObjectName(&reader, "name", "Secret");
  if (location->encryption_secret.empty()) {
    reader.Error("name", "must name the Secret with the encryption key");
  }
  location->encryption_entry = reader.String("key");
  const std::string& entry = location->encryption_entry;
  if (entry.empty() || entry.size() > 253 || entry == "." || entry.starts_with("..") ||
      !HasOnly(entry, "-_.")) {
    reader.Error("key", "must name the entry of the Secret that holds the encryption key");
  }
  reader.Finish();
}

bool LooksLikeBackupId(std::string_view id) {
  constexpr std::string_view kShape = "dddddddd-dddddd-xxxxxxxx";
  return std::ranges::equal(id, kShape, [](char c, char shape) {
    if (shape == '-') return c == '-';
    return kLowerHex.substr(0, shape == 'd' ? 10 : 16).find(c) != std::string_view::npos;
  });
}

// Kubernetes checks the ranges of the fields.
bool LooksLikeSchedule(const std::string& schedule) {
  std::istringstream fields(schedule);
  int count = 0;
  for (std::string field; fields >> field;) ++count;
  return count == 5 && HasOnly(schedule, " *?,-/");
}

BackupLocation ReadWorkLocation(YamlReader reader, const BackupLocation& source) {
  BackupLocation out{.url = reader.String("url")};
  out.claim_name = ReadObjectName(&reader, "claimName", "PersistentVolumeClaim");
  if (const std::string why = WhyNotUrl(out); !why.empty()) {
    reader.Error("url", why);
  } else if (out.is_s3() && !source.is_s3()) {
    reader.Error("url", "can be in S3 only if location is, whose endpoint and credentials it uses");
  } else {
    CheckLocationKind(out, &reader);
  }
  reader.Finish();
  return out;
}

void ReadRestoreTarget(YamlReader* reader, RestoreSpec* out) {
  // An empty target must not silently select the newest backup.
  out->time = reader->String("time");
  if (reader->HasValue("time") && out->time != "latest") {
    if (const auto parsed = ParseZonedTime(out->time); !parsed.ok())
      reader->Error("time", parsed.status().message());
  }
  out->point = reader->String("point");
  if (reader->HasValue("point") && out->point.empty()) {
    reader->Error("point", "must name a restore point, as `etalonctl backup list` shows it");
  }
  if (!out->time.empty() && !out->point.empty()) {
    reader->Error("point", "cannot be combined with time");
  }
  if (out->has_target() && !out->location) {
    reader->Error("location", "is required with time or point");
  }
  if (out->has_target() && out->allow_partial) {
    reader->Error("allowPartial", "cannot be combined with time or point");
  }
  YamlReader work = reader->Map("workLocation");
  if (!reader->HasValue("workLocation")) return;
  out->work_location = ReadWorkLocation(std::move(work), out->location.value_or(BackupLocation()));
  if (!out->has_target()) reader->Error("workLocation", "applies only with time or point");
}

RestoreSpec ReadRestoreFrom(YamlReader reader) {
  RestoreSpec out;
  YamlReader location = reader.Map("location");
  if (reader.HasValue("location")) out.location = ReadBackupLocation(std::move(location));
  out.backup = reader.String("backup");
  if (!out.backup.empty() && !LooksLikeBackupId(out.backup)) {
    reader.Error("backup",
                 "must be an ID such as 20261228-084600-1a2b3c4d, as `etalonctl backup list` "
                 "shows it; omit it to restore the newest backup");
  }
  out.source = reader.String("source");
  if (out.source.size() > 40 || !HasOnly(out.source, "-")) {
    reader.Error("source", "must be the name or ID of the collection that was backed up");
  }
  out.allow_partial = reader.Bool("allowPartial", false);
  if (out.allow_partial && out.backup.empty()) {
    reader.Error("backup", "is required with allowPartial");
  }
  out.skip_damaged = reader.Bool("skipDamaged", false);
  if (out.skip_damaged && !out.location) reader.Error("location", "is required with skipDamaged");
  if (!out.location && (!out.backup.empty() || !out.source.empty())) {
    reader.Error("location", "is required with backup or source");
  }
  ReadRestoreTarget(&reader, &out);
  reader.Finish();
  return out;
}

ContinuousSpec ReadContinuous(YamlReader reader) {
  ContinuousSpec out;
  out.interval_seconds =
      reader.Number("intervalSeconds", out.interval_seconds, 1, kMaxArchiveIntervalSeconds);
  out.max_age_seconds = reader.Number("maxAgeSeconds", out.max_age_seconds, 0, kMaxKeepSeconds);
  reader.Finish();
  return out;
}

void CheckJournalForArchive(const ContinuousSpec& continuous,
                            const std::optional<ChangesSpec>& changes, YamlReader* spec_reader) {
  const std::uint64_t needed = kRetainedIntervals * continuous.interval_seconds;
  if (!changes) {
    spec_reader->Error("backup.continuous", "needs spec.changes: add `changes: {}` to turn it on");
  } else if (changes->retention_seconds < needed) {
    spec_reader->Error("changes.retentionSeconds",
                       fmt::format("must be at least {} times backup.continuous.intervalSeconds, "
                                   "which is {}, or changes expire before they are archived",
                                   kRetainedIntervals, needed));
  }
}

BackupSpec ReadBackup(YamlReader reader) {
  BackupSpec out;
  reader.Require("location", "it says where backups are kept");
  YamlReader location = reader.Map("location");
  if (reader.Has("location")) out.location = ReadBackupLocation(std::move(location));
  out.schedule = reader.String("schedule");
  if (!out.schedule.empty() && !LooksLikeSchedule(out.schedule)) {
    reader.Error(
        "schedule",
        R"(must have five fields (minute, hour, day, month, weekday), such as "0 3 * * *")");
  }
  out.suspend = reader.Bool("suspend", false);
  out.deadline_seconds =
      reader.Number("deadlineSeconds", out.deadline_seconds, 1, kMaxDeadlineSeconds);
  out.max_bytes_per_second = reader.Quantity("maxBytesPerSecond", out.max_bytes_per_second);
  if (out.max_bytes_per_second != 0 && out.max_bytes_per_second < kMinBackupRate) {
    reader.Error("maxBytesPerSecond", "must be at least 1Mi, or 0 for no limit");
  }
  out.verify = reader.Bool("verify", false);
  constexpr std::uint64_t kUnset = kMaxKeepSeconds + 1;
  const std::uint64_t recheck = reader.Number("recheckSeconds", kUnset, 0, kMaxKeepSeconds);
  if (recheck != kUnset) out.recheck_seconds = recheck;
  YamlReader retention = reader.Map("retention");
  out.keep_last = static_cast<std::uint32_t>(retention.Number("keepLast", 0, 0, kMaxKeptBackups));
  out.keep_seconds = retention.Number("keepSeconds", 0, 0, kMaxKeepSeconds);
  retention.Finish();
  YamlReader continuous = reader.Map("continuous");
  if (reader.HasValue("continuous")) out.continuous = ReadContinuous(std::move(continuous));
  reader.Finish();
  return out;
}

}  // namespace

BackupLocation ReadBackupLocation(YamlReader reader) {
  BackupLocation out{.url = reader.String("url")};
  out.claim_name = ReadObjectName(&reader, "claimName", "PersistentVolumeClaim");
  out.service_account = ReadObjectName(&reader, "serviceAccountName", "ServiceAccount");
  out.endpoint = reader.String("endpoint");
  out.region = reader.String("region");
  out.ambient_credentials = reader.Bool("ambientCredentials", false);
  YamlReader secret = reader.Map("credentialsSecretRef");
  out.credentials_secret = ReadObjectName(&secret, "name", "Secret");
  if (reader.HasValue("credentialsSecretRef") && out.credentials_secret.empty()) {
    secret.Error("name", "must name the Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  }
  secret.Finish();
  YamlReader encryption = reader.Map("encryptionKeySecretRef");
  if (reader.HasValue("encryptionKeySecretRef")) ReadEncryptionKeyRef(std::move(encryption), &out);
  out.provider = reader.String("provider");
  if (out.provider.size() > 63 || !HasOnly(out.provider, "")) {
    reader.Error("provider", "must be the name of a provider, such as GCS");
  }
  if (const std::string why = WhyNotUrl(out); why.empty()) {
    CheckLocationKind(out, &reader);
  } else {
    reader.Error("url", why);
  }
  if (const std::string why = WhyNotEndpoint(out.endpoint); !out.endpoint.empty() && !why.empty()) {
    reader.Error("endpoint", why);
  }
  if (out.region.size() > 63 || !HasOnly(out.region, "-_.")) {
    reader.Error("region", "must be the name of a region, such as eu-west-1");
  }
  reader.Finish();
  return out;
}

void ReadRestoreAndBackup(YamlReader* spec_reader, CollectionSpec* spec) {
  YamlReader backup = spec_reader->Map("backup");
  if (spec_reader->HasValue("backup")) spec->backup = ReadBackup(std::move(backup));
  if (spec->backup && spec->backup->continuous) {
    CheckJournalForArchive(*spec->backup->continuous, spec->changes, spec_reader);
  }
  // A key without a value counts, because ignoring it would serve an empty collection.
  YamlReader restore = spec_reader->Map("restoreFrom");
  if (!spec_reader->Has("restoreFrom")) return;
  spec->restore_from = ReadRestoreFrom(std::move(restore));
  if (spec->max_format != 0 && spec->max_format < kRestoreFormat) {
    spec_reader->Error("restoreFrom", fmt::format("needs data format {}, but spec.maxFormat is {}",
                                                  kRestoreFormat, spec->max_format));
  }
  if (spec->adopt) {
    spec_reader->Error("restoreFrom",
                       "cannot be combined with the annotation etalon.dev/adopt: a collection "
                       "starts either from a backup or from existing volumes");
  }
}

}  // namespace etalon::controller
