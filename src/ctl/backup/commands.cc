#include "ctl/backup/commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <system_error>
#include <utility>

#include "backup/archive/change_retention.h"
#include "backup/rebuild/restore_state.h"
#include "backup/repository/damage_check.h"
#include "backup/repository/dates.h"
#include "backup/repository/holds.h"
#include "backup/repository/states.h"
#include "backup/repository/verify.h"
#include "backup/salvage/salvage.h"
#include "backup/stores/open_store.h"
#include "backup/stores/s3_store.h"
#include "common/text/utf8.h"
#include "ctl/backup/archive_commands.h"
#include "ctl/backup/archiver_command.h"
#include "ctl/backup/listing.h"
#include "ctl/backup/result_file.h"
#include "ctl/backup/runtime.h"
#include "ctl/backup/storages.h"
#include "ctl/recovery/target_cluster.h"
#include "repair/refill/refill.h"

namespace etalon::ctl {
namespace {

// Messages quote manifests and the responses of object stores.
std::string SafeMessage(const std::string& message) {
  constexpr std::size_t kMaxBytes = 1U << 20U;  // Enough for a list of damaged buckets.
  return text::Printable(message, kMaxBytes);
}

void PrintBackupError(const std::string& message) {
  std::fprintf(stderr, "etalonctl: %s\n", SafeMessage(message).c_str());
}

void AddWarning(const std::string& warning, nlohmann::json* result) {
  PrintBackupError("warning: " + warning);
  const std::string earlier = result->value("warning", "");
  (*result)["warning"] = earlier.empty() ? warning : earlier + "; " + warning;
}

// Returns the summary of a backup. If that is partial, it also prints a warning.
nlohmann::json SummarizeAndWarn(const backup::Manifest& manifest) {
  nlohmann::json result = BackupSummary(manifest);
  if (!manifest.gaps.partial()) return result;
  // No manifest has the damaged buckets, so their list is not cut.
  const bool abbreviate = manifest.gaps.damaged.empty();
  AddWarning((abbreviate ? "the backup is partial: " : "the restore is incomplete: ") +
                 DescribeGaps(manifest.gaps, abbreviate),
             &result);
  return result;
}

// Returns the topmost directory of the location that does not exist, or "" if there is none.
std::string MissingDirectory(const std::string& location) {
  std::filesystem::path missing;
  if (location.starts_with(backup::kS3Scheme)) return "";
  std::error_code error;
  for (std::filesystem::path path = location;
       path.has_relative_path() && !std::filesystem::exists(path, error);
       path = path.parent_path()) {
    missing = path;
  }
  constexpr std::size_t kMaxBytes = 300;  // It must fit into the result file.
  return text::Printable(missing.string(), kMaxBytes);
}

// The options of a restore serve both of its locations, of which only one may be in S3.
backup::S3Options OptionsFor(const std::string& location, const std::string& other_location,
                             backup::S3Options s3) {
  if (location.starts_with(backup::kS3Scheme) || !other_location.starts_with(backup::kS3Scheme)) {
    return s3;
  }
  return {.encryption_key_file = s3.encryption_key_file};
}

// Each command prints its result, and returns the content of the result file.
class BackupCommand {
 public:
  BackupCommand(const BackupOptions& options, const TargetOptions& target, Duration timeout,
                Format format)
      : options_(options), target_(target), timeout_(timeout), format_(format) {}

  Result<nlohmann::json> Run(BackupVerb verb) {
    // The options and the collection come first, so that a mistake in them creates no directory.
    if (verb == BackupVerb::kCreate) {
      ETALON_RETURN_IF_ERROR(backup::CheckCreateOptions(options_.create));
    }
    if (verb == BackupVerb::kCreate || verb == BackupVerb::kRestore || verb == BackupVerb::kPoint) {
      ETALON_ASSIGN_OR_RETURN(collection_, OpenStorages(target_, options_.storages, timeout_));
    }
    if (verb == BackupVerb::kCreate) store_deadline_ = runtime_.Now() + options_.create.deadline;
    const std::string missing_directory = MissingDirectory(options_.location);
    ETALON_ASSIGN_OR_RETURN(
        store_,
        backup::OpenStore(options_.location,
                          OptionsFor(options_.location, options_.work_location, StoreOptions()),
                          /*create=*/verb == BackupVerb::kCreate));
    switch (verb) {
      case BackupVerb::kCreate:
        return Create(missing_directory);
      case BackupVerb::kList:
        return List();
      case BackupVerb::kVerify:
        return Verify();
      case BackupVerb::kDelete:
        return Delete();
      case BackupVerb::kHold:
      case BackupVerb::kRelease:
        return SetHold(verb == BackupVerb::kHold);
      case BackupVerb::kRestore:
        return Restore();
      case BackupVerb::kRefill:
        return Refill();
      case BackupVerb::kPoint:
        return Archive().CreatePoint(collection_, options_.state.point, options_.create.patience);
      case BackupVerb::kArchive:
        break;
    }
    return Internal("unknown command");
  }

 private:
  ArchiveCommands Archive() { return {*store_, runtime_, format_}; }

  backup::S3Options StoreOptions() {
    backup::S3Options s3 = options_.s3;
    // Nobody sits waiting for these, and a failure would cost much work.
    if (collection_.storages || options_.verb == BackupVerb::kVerify || options_.lose_data) {
      s3.patience = std::max(s3.patience, options_.create.patience);
    }
    s3.on_retry = [this, patience = s3.patience](const Status& why) {
      runtime_.OnStoreRetry(why, patience);
    };
    s3.on_warning = [this](const Status& risk) { runtime_.OnWarning(risk); };
    s3.interrupted = [this] {
      if (runtime_.Now() < store_deadline_.load()) return runtime_.Interrupted();
      return DeadlineExceeded("the backup did not finish before its deadline");
    };
    return s3;
  }

  // `new_directory` is the topmost one that this command has created, if any.
  Result<nlohmann::json> Create(const std::string& new_directory) {
    const Result<backup::Manifest> manifest =
        options_.salvage.empty()
            ? backup::CreateBackup(*collection_.storages, *store_, runtime_, options_.create)
            : backup::BackUpSalvage(*collection_.storages, *store_, runtime_, options_.salvage,
                                    options_.create);
    store_deadline_ = SteadyTime::max();
    runtime_.EraseProgress();
    if (!manifest.ok()) return collection_.login->Explain(manifest.status());
    nlohmann::json result = SummarizeAndWarn(*manifest);
    std::string line = fmt::format("Created {}backup {}: {}, {}; uploaded {}.",
                                   manifest->gaps.partial() ? "partial " : "", manifest->id,
                                   Count(manifest->records, "record"), HumanBytes(manifest->bytes),
                                   HumanBytes(manifest->uploaded_bytes));
    result["verified"] = manifest->verified_millis != 0;
    result["damagedFiles"] = manifest->damaged_files;
    if (manifest->verified_millis != 0) line += " It is verified.";
    if (manifest->cuts) line += " It is a base for archived changes.";
    if (!options_.salvage.empty()) {
      result["salvageComplete"] = !manifest->gaps.from_damage();
      line += fmt::format(
          " To load it, run 'etalonctl abandon {}', and then 'etalonctl refill LOCATION --backup "
          "{} --allow-partial'.",
          options_.salvage, manifest->id);
    }
    if (!new_directory.empty()) {
      result["createdDirectory"] = new_directory;
      line += " The directory " + new_directory +
              " did not exist and was created; if you expected it to exist, check the path and "
              "its mount.";
    }
    if (const std::int64_t skew = manifest->clock_skew_millis.value_or(0); skew != 0) {
      result["clockSkewMillis"] = skew;
    }
    if (manifest->damaged_files > 0) {
      AddWarning(fmt::format("found {} in earlier backups; this backup does not use them",
                             Count(manifest->damaged_files, "damaged file")),
                 &result);
    }
    const Result<std::vector<std::string>> expired = DeleteExpired(*manifest);
    if (expired.ok() && !expired->empty()) {
      line += " Deleted " + Count(expired->size(), "expired backup") + ".";
    }
    const Status cleaned = CleanArchive(*manifest);
    if (const Status failure = expired.ok() ? cleaned : expired.status(); !failure.ok()) {
      AddWarning("retention failed: " + failure.message(), &result);
      result["retentionFailed"] = true;
    }
    nlohmann::json printed = result;
    if (expired.ok()) printed["expired"] = *expired;
    PrintResult(format_, line, printed);
    return result;
  }

  Result<std::vector<std::string>> DeleteExpired(const backup::Manifest& newest) {
    const backup::Retention& retention = options_.retention;
    const bool has_rule = retention.keep_last != 0 || retention.keep_seconds != 0;
    if (!has_rule || newest.gaps.partial()) return std::vector<std::string>();
    ETALON_RETURN_IF_ERROR(runtime_.Interrupted());
    ETALON_ASSIGN_OR_RETURN(backup::Deletion deletion,
                            backup::ApplyRetention(*store_, runtime_, newest, retention));
    return std::move(deletion.backups);
  }

  Status CleanArchive(const backup::Manifest& newest) {
    // A salvage is made in an emergency, and deletes nothing.
    if (!options_.salvage.empty()) return OkStatus();
    ETALON_RETURN_IF_ERROR(runtime_.Interrupted());
    const Status changes =
        backup::DeleteOldChanges(*store_, runtime_, newest, options_.keep_changes_seconds).status();
    const Status rebuilds = backup::DeleteUnusedRebuilds(*store_, runtime_);
    runtime_.EraseProgress();
    return changes.ok() ? rebuilds : changes;
  }

  Result<nlohmann::json> List() {
    ETALON_ASSIGN_OR_RETURN(auto backups, backup::ListBackups(*store_, options_.selector.source));
    if (backups.empty()) {
      const Status why = backup::ExplainNoBackup(*store_, options_.selector);
      if (why.code() != Code::kNotFound) return why;
      if (format_ == Format::kTable) PrintBackupError(why.message());
    }
    backup::CorrectOrder(runtime_.UnixMillis(), &backups);
    if (const std::string dates = backup::DescribeWrongDates(backups); !dates.empty()) {
      PrintBackupError("warning: " + dates);
    }
    const nlohmann::json result = {{"backups", backups.size()}};
    if (options_.archive) {
      ETALON_RETURN_IF_ERROR(Archive().List(backups, /*after_table=*/false));
      return result;
    }
    ETALON_RETURN_IF_ERROR(backup::ReadStates(*store_, runtime_.UnixMillis(), &backups));
    BackupTable(backups).Print(format_);
    // Programs expect an array of backups.
    if (format_ == Format::kJson) return result;
    std::fflush(stdout);
    const Status listed = Archive().List(backups, /*after_table=*/true);
    ETALON_RETURN_IF_ERROR(runtime_.Interrupted());
    if (!listed.ok()) runtime_.OnWarning(listed.Annotate("cannot list the archived changes"));
    return result;
  }

  Result<nlohmann::json> Verify() {
    ETALON_ASSIGN_OR_RETURN(const auto found,
                            backup::FindBackup(*store_, runtime_, options_.selector));
    Result<nlohmann::json> result =
        found.manifest.ok() ? Verify(*found.manifest) : found.manifest.status();
    ETALON_RETURN_IF_ERROR(
        backup::WithOtherBackups(result.status(), *store_, runtime_.UnixMillis(), found));
    std::string line = fmt::format("Backup {} is intact: {} in {}.", found.id,
                                   Count(found.manifest->records, "record"),
                                   Count(result->at("files").get<std::uint64_t>(), "file"));
    // With an ID, the exit code says whether that backup can be restored.
    if (options_.selector.backup.empty() || options_.archive) {
      ETALON_RETURN_IF_ERROR(Archive().Verify(found.collection, &line, &*result));
    }
    PrintResult(format_, line, *result);
    return result;
  }

  Result<nlohmann::json> Verify(const backup::Manifest& manifest) {
    ETALON_ASSIGN_OR_RETURN(const backup::Verification checked,
                            backup::VerifyBackup(*store_, runtime_, manifest));
    runtime_.EraseProgress();
    if (checked.damaged_files > 0) {
      for (const std::string& problem : checked.problems) PrintBackupError(problem);
      return DataLoss(fmt::format("the backup {} is damaged in {} of {}; the first is in {}",
                                  manifest.id, checked.damaged_files, Count(checked.files, "file"),
                                  checked.problems.front()));
    }
    nlohmann::json result = SummarizeAndWarn(manifest);
    result["files"] = checked.files;
    return result;
  }

  Result<backup::ListedBackup> FindNamed() {
    // An empty ID would select the newest backup.
    if (options_.selector.backup.empty()) return InvalidArgument("the backup ID is empty");
    ETALON_ASSIGN_OR_RETURN(auto found, backup::FindBackup(*store_, runtime_, options_.selector));
    if (found.encrypted()) return found.manifest.status();
    return found;
  }

  // Attempts of one request that overlapped can each have made a backup.
  Result<std::vector<backup::ListedBackup>> FindRequested() {
    const std::string& request = options_.create.request;
    if (request.empty()) {
      ETALON_ASSIGN_OR_RETURN(const auto named, FindNamed());
      return std::vector{named};
    }
    ETALON_ASSIGN_OR_RETURN(auto backups, backup::ListBackups(*store_, options_.selector.source));
    std::erase_if(backups, [&request](const backup::ListedBackup& other) {
      return !other.manifest.ok() || other.manifest->request != request;
    });
    if (backups.empty()) return NotFound(store_->Describe() + " has no backup of that request");
    for (const backup::ListedBackup& other : backups) {
      if (other.collection == backups[0].collection) continue;
      return InvalidArgument("several collections have a backup of that request. Use --source");
    }
    return backups;
  }

  Result<nlohmann::json> SetHold(bool held) {
    ETALON_ASSIGN_OR_RETURN(const auto found, FindNamed());
    ETALON_RETURN_IF_ERROR(held ? backup::HoldBackup(*store_, runtime_, found.collection, found.id)
                                : backup::ReleaseBackup(*store_, found.collection, found.id));
    nlohmann::json result = {{"id", found.id}, {"held", held}};
    PrintResult(format_, fmt::format("Backup {} is {}on hold.", found.id, held ? "" : "not "),
                result);
    return result;
  }

  Result<nlohmann::json> Delete() {
    ETALON_ASSIGN_OR_RETURN(const auto backups, FindRequested());
    const backup::ListedBackup& found = backups.front();
    std::vector<std::string> ids(backups.size());
    std::ranges::transform(backups, ids.begin(), &backup::ListedBackup::id);
    ETALON_ASSIGN_OR_RETURN(const backup::Deletion deletion,
                            backup::DeleteBackups(*store_, runtime_, found.collection, ids));
    ETALON_RETURN_IF_ERROR(backup::CheckNothingHeld(deletion));
    nlohmann::json result = {
        {"id", found.id}, {"deletedFiles", deletion.files}, {"deletedBytes", deletion.bytes}};
    PrintResult(format_,
                fmt::format("Deleted backup {} and {} ({}).", found.id,
                            Count(deletion.files, "file"), HumanBytes(deletion.bytes)),
                result);
    return result;
  }

  // Null if the restore has no other location.
  Result<std::unique_ptr<backup::ObjectStore>> OpenWorkLocation(const backup::Selector& selector) {
    const std::string& location = options_.work_location;
    if (location.empty()) return std::unique_ptr<backup::ObjectStore>();
    if (!selector.target) return InvalidArgument("--work-location needs --time or --point");
    auto work = backup::OpenStore(location, OptionsFor(location, options_.location, StoreOptions()),
                                  /*create=*/true);
    if (!work.ok()) return work.status().Annotate("--work-location");
    return work;
  }

  Result<nlohmann::json> Restore() {
    ETALON_ASSIGN_OR_RETURN(const backup::Selector selector,
                            SelectState(options_.selector, options_.state, *store_, runtime_));
    ETALON_ASSIGN_OR_RETURN(const auto work, OpenWorkLocation(selector));
    const Result<backup::Manifest> manifest =
        backup::RestoreToTarget(*collection_.storages, *store_, work ? *work : *store_, runtime_,
                                {.selector = selector,
                                 .allow_partial = options_.restore_partial,
                                 .skip_damaged = options_.skip_damaged});
    runtime_.EraseProgress();
    if (!manifest.ok()) return collection_.login->Explain(manifest.status());
    nlohmann::json result = SummarizeAndWarn(*manifest);
    result["expiredRecords"] = manifest->expired_records;
    result["alreadyRestored"] = manifest->already_restored;
    if (manifest->already_restored) {
      const std::string line = fmt::format(
          "Nothing was loaded: this collection has already been restored from backup {}. {}.",
          manifest->id, backup::kHowToRecoverRecords);
      PrintResult(format_, line, result);
      return result;
    }
    std::string line = fmt::format("Restored backup {}: {}, {}.", manifest->id,
                                   Count(manifest->records, "record"), HumanBytes(manifest->bytes));
    if (manifest->expired_records > 0) {
      line += " " + Count(manifest->expired_records, "record") + " had already expired.";
    }
    DescribeState(manifest->replay.get(), &line, &result);
    PrintResult(format_, line, result);
    return result;
  }

  Result<nlohmann::json> Refill() {
    ETALON_ASSIGN_OR_RETURN(const backup::Selector selector,
                            SelectState(options_.selector, options_.state, *store_, runtime_));
    ETALON_ASSIGN_OR_RETURN(Target target, OpenTarget(target_, timeout_));
    ETALON_RETURN_IF_ERROR(target.login().Explain(target.Observe()));
    TargetCluster cluster(target);
    const Result<repair::Refilled> done = repair::Refill(cluster, *store_, runtime_,
                                                         {.selector = selector,
                                                          .allow_partial = options_.restore_partial,
                                                          .skip_damaged = options_.skip_damaged,
                                                          .lose_data = options_.lose_data});
    runtime_.EraseProgress();
    if (!done.ok()) return target.login().Explain(done.status());
    nlohmann::json result =
        WithGaps({{"buckets", done->buckets}, {"records", done->records}}, done->gaps);
    if (done->gaps.partial()) {
      AddWarning("the refill is partial: " + DescribeGaps(done->gaps, /*abbreviate=*/false),
                 &result);
    }
    std::string line = "Every bucket is on some shard, so there is nothing to refill.";
    if (!done->backup.empty()) {
      result["id"] = done->backup;
      line = fmt::format("Refilled {} from backup {}: {}.", Count(done->buckets, "bucket"),
                         done->backup, Count(done->records, "record"));
    }
    DescribeState(done->replay.get(), &line, &result);
    PrintResult(format_, line, result);
    return result;
  }

  const BackupOptions& options_;
  const TargetOptions& target_;
  const Duration timeout_;
  const Format format_;
  BackupRuntime runtime_;
  // It keeps a slow object store from holding a backup beyond its deadline.
  std::atomic<SteadyTime> store_deadline_ = SteadyTime::max();
  OpenedStorages collection_;
  std::unique_ptr<backup::ObjectStore> store_;
};

Result<nlohmann::json> RunWithEmptyResultFile(const BackupOptions& options,
                                              const TargetOptions& target, Duration timeout,
                                              Format format) {
  if (!options.verb || (options.verb == BackupVerb::kRefill && !options.storages.empty())) {
    return InvalidArgument("--storage works only with backup, restore and --salvage");
  }
  // A crash must not leave the result of an earlier run.
  if (!options.result_file.empty())
    ETALON_RETURN_IF_ERROR(WriteResultFile(options.result_file, ""));
  if (options.verb == BackupVerb::kArchive) {
    ETALON_RETURN_IF_ERROR(RunArchiverCommand(options, target, timeout));
    return nlohmann::json::object();
  }
  return BackupCommand(options, target, timeout, format).Run(*options.verb);
}

}  // namespace

int RunBackupCommand(const BackupOptions& options, const TargetOptions& target, Duration timeout,
                     Format format) {
  const Result<nlohmann::json> result = RunWithEmptyResultFile(options, target, timeout, format);
  const Status status = result.status();
  if (!status.ok()) PrintBackupError(status.ToString());
  if (!options.result_file.empty()) {
    nlohmann::json failure = {{"error", status.message()}, {"code", CodeName(status.code())}};
    if (options.create.checks.verify && status.code() == Code::kDataLoss) {
      failure["verificationFailed"] = true;
    }
    const Status written =
        WriteResultFile(options.result_file, ResultFileText(status.ok() ? *result : failure));
    if (!written.ok() && status.ok()) PrintBackupError("warning: " + written.message());
  }
  if (!status.ok()) ExitIfInterrupted();
  if (status.ok() && (std::fflush(stdout) != 0 || std::ferror(stdout) != 0)) {
    PrintBackupError("the command has finished, but its output could not be written");
    return 1;
  }
  if (status.ok() && !result->value("salvageComplete", true)) return kExitIncompleteSalvage;
  return ExitCode(status);
}

}  // namespace etalon::ctl
