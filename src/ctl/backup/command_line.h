// The command line of etalonctl backup and etalonctl restore. Only main.cc includes it, because
// CLI11 is slow to compile.
#pragma once

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdint>
#include <string>

#include "ctl/backup/commands.h"

namespace etalon::ctl {

// An unset variable in a script must not select a default.
inline CLI::Validator NotEmpty() {
  return {
      [](const std::string& text) { return std::string(text.empty() ? "must not be empty" : ""); },
      ""};
}

// For every command that takes a location.
inline void AddStoreOptions(CLI::App* sub, backup::S3Options* s3) {
  sub->add_option("--s3-endpoint", s3->endpoint, "The store's URL (default: Amazon S3)")
      ->type_name("URL")
      ->check(NotEmpty());
  sub->add_option("--s3-region", s3->region, "The bucket's region (default: us-east-1)");
  sub->add_option("--s3-credentials", s3->credentials_dir,
                  "Directory with the files AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY "
                  "(default: the variables of these names)")
      ->type_name("DIR")
      ->check(NotEmpty());
  sub->add_flag("--s3-ambient-credentials", s3->ambient_credentials,
                "Without keys, use the cloud credentials of this machine or pod");
  sub->add_option("--s3-provider", s3->provider,
                  "The kind of store, such as GCS (default: AWS, or Other with an endpoint)")
      ->type_name("NAME")
      ->check(NotEmpty());
  sub->add_option("--encryption-key", s3->encryption_key_file,
                  "File with the key of an encrypted location")
      ->type_name("FILE")
      ->check(NotEmpty());
}

inline CLI::App* AddBackupVerb(CLI::App* parent, BackupVerb verb, const char* name,
                               const char* about, BackupOptions* options) {
  CLI::App* sub = parent->add_subcommand(name, about);
  sub->callback([options, verb] { options->verb = verb; });
  sub->add_option("location", options->location, "A directory, or s3://BUCKET/PREFIX")->required();
  AddStoreOptions(sub, &options->s3);
  sub->add_option("--result-file", options->result_file, "Write the outcome here as JSON")
      ->type_name("FILE");
  if (verb != BackupVerb::kCreate && verb != BackupVerb::kArchive && verb != BackupVerb::kPoint) {
    sub->add_option("--source", options->selector.source,
                    "Consider only backups of the collection with this name or ID")
        ->check(NotEmpty());
  }
  return sub;
}

// `duration` holds the default.
inline void AddSecondsOption(CLI::App* sub, const char* name, const std::string& about, int most,
                             Duration* duration) {
  sub->add_option_function<int>(
         name, [duration](const int& seconds) { *duration = std::chrono::seconds(seconds); },
         about + " (default: " + std::to_string(*duration / std::chrono::seconds(1)) + ")")
      ->check(CLI::Range(1, most).description(""));
}

// For export and backup create. `patience` holds the default.
inline void AddPartialOptions(CLI::App* sub, bool* allow_partial, Duration* patience) {
  sub->add_flag("--allow-partial", *allow_partial,
                "Skip the buckets that stay unavailable and name them, instead of failing");
  AddSecondsOption(sub, "--wait", "Seconds to wait for unavailable buckets", 86400, patience);
}

// For restore, refill and export.
inline void AddStateOptions(CLI::App* sub, StateFlags* state) {
  sub->add_option("--time", state->time,
                  "Apply archived changes up to this time, which needs a zone, or 'latest'")
      ->type_name("TIME")
      ->check(NotEmpty());
  sub->add_option("--point", state->point, "Apply archived changes up to this restore point")
      ->type_name("NAME")
      ->check(NotEmpty())
      ->excludes("--time");
}

// For export and backup create.
inline CLI::Option* AddSalvageOption(CLI::App* sub, std::string* shard) {
  return sub
      ->add_option("--salvage", *shard,
                   "Read only this damaged or stopped shard, from whichever replicas can")
      ->type_name("SHARD")
      ->check(NotEmpty());
}

inline void AddCreateOptions(CLI::App* sub, BackupOptions* options) {
  constexpr std::int64_t kMaxSeconds = std::int64_t{1} << 32;
  backup::CreateOptions& create = options->create;
  sub->add_option("--label", create.label, "Retention applies per label (default: manual)");
  sub->add_flag("--full", create.full, "Upload everything, and reuse no file of an older backup");
  sub->add_flag("--from-leaders", create.from_leaders, "Read from leaders instead of followers");
  sub->add_option("--max-bytes-per-second", create.bytes_per_second,
                  "Limit of all reads; 0 is no limit and no yielding to clients (default: 100Mi)")
      ->transform(CLI::AsSizeValue(/*kb_is_1000=*/true).description(""))
      // A later transform runs first. AsSizeValue would turn a negative number into a huge one.
      ->transform([](const std::string& text) {
        if (text.find('-') != std::string::npos) throw CLI::ValidationError("must not be negative");
        return text;
      })
      ->type_name("SIZE");
  sub->add_option("--workers", create.workers, "Buckets to copy at a time (default: 4)")
      ->check(CLI::Range(1, backup::kMaxWorkers));
  sub->add_option_function<std::int64_t>(
         "--deadline",
         [&create](const std::int64_t& seconds) {
           create.deadline = std::chrono::seconds(seconds);
         },
         "Fail after this many seconds (default: 21600)")
      ->check(CLI::Range(std::int64_t{1}, kMaxSeconds).description(""));
  AddPartialOptions(sub, &create.allow_partial, &create.patience);
  sub->add_flag("--verify", create.checks.verify,
                "Read every file back before the backup is listed");
  sub->add_option_function<std::int64_t>(
         "--recheck-seconds",
         [&create](const std::int64_t& seconds) {
           create.checks.recheck = std::chrono::seconds(seconds);
         },
         "Read reused files back at least this often (default: 604800)")
      ->check(CLI::Range(std::int64_t{0}, kMaxSeconds).description(""));
  sub->add_option("--backup-format", create.format,
                  "The format to write (default: 2 in data format 6, or else 1)")
      ->check(CLI::Range(backup::kFirstBackupFormat, backup::kMaxBackupFormat));
  sub->add_option("--request", create.request, "Make no new backup if one was made with this token")
      ->type_name("TOKEN")
      ->check(NotEmpty());
  sub->add_option("--keep-last", options->retention.keep_last,
                  "Afterwards, keep only this many backups of the label");
  sub->add_option("--keep-seconds", options->retention.keep_seconds,
                  "Afterwards, keep backups this young; with --keep-last, either rule keeps")
      ->check(CLI::Range(std::int64_t{0}, kMaxSeconds).description(""));
  sub->add_option("--keep-changes-seconds", options->keep_changes_seconds,
                  "Afterwards, keep archived changes from the oldest base this young (default: "
                  "from the oldest base)")
      ->check(CLI::Range(std::int64_t{0}, kMaxSeconds).description(""));
  sub->add_flag("--require-base", create.require_base,
                "Fail unless archived changes can be applied to the backup");
  AddSalvageOption(sub, &options->salvage)
      ->excludes("--from-leaders", "--max-bytes-per-second", "--workers", "--backup-format",
                 "--request", "--keep-last", "--keep-seconds", "--keep-changes-seconds",
                 "--require-base");
}

// For restore and refill. `missing` is the state in which they leave what a partial backup lacks.
inline void AddLoadOptions(CLI::App* sub, const std::string& missing, BackupOptions* options) {
  sub->add_option("--backup", options->selector.backup,
                  "The backup (default: the newest complete one)")
      ->type_name("ID")
      ->check(NotEmpty());
  sub->add_flag("--allow-partial", options->restore_partial,
                "Accept a partial backup, and leave its missing buckets " + missing)
      ->needs("--backup");
  sub->add_flag("--skip-damaged", options->skip_damaged,
                "Leave out damaged files and name their buckets, instead of stopping");
  AddStateOptions(sub, &options->state);
}

inline void AddArchiveCommands(CLI::App* group, BackupOptions* options) {
  AddSecondsOption(AddBackupVerb(group, BackupVerb::kArchive, "archive",
                                 "Archive the collection's changes until interrupted", options),
                   "--interval", "Seconds between uploads", 3600, &options->interval);
  CLI::App* point = AddBackupVerb(group, BackupVerb::kPoint, "point",
                                  "Name the current state, and wait until it is archived", options);
  point->add_option("name", options->state.point, "The name of the restore point")->required();
  AddSecondsOption(point, "--wait", "Seconds to wait for the archiver", 86400,
                   &options->create.patience);
}

// `app` must have the options that select a collection.
inline void AddBackupCommands(CLI::App* app, BackupOptions* options) {
  app->add_option("--storage", options->storages,
                  "For backup, restore and --salvage: connect to this storage; repeatable")
      ->type_name("HOST:PORT")
      ->allow_extra_args(false)
      ->excludes("--data", "--router", "--collection", "--user");
  std::string& id = options->selector.backup;
  CLI::App* group =
      app->add_subcommand("backup", "Manage backups, archived changes and restore points");
  group->require_subcommand(1);
  AddCreateOptions(
      AddBackupVerb(group, BackupVerb::kCreate, "create", "Back up the collection", options),
      options);
  AddArchiveCommands(group, options);
  AddBackupVerb(group, BackupVerb::kList, "list",
                "List the backups, oldest first, and the recoverable times", options)
      ->add_flag("--archive", options->archive,
                 "List only the recoverable times and the restore points");
  CLI::App* verify = AddBackupVerb(group, BackupVerb::kVerify, "verify",
                                   "Read a backup back and check it", options);
  verify
      ->add_option("id", id,
                   "The backup (default: the newest complete one, and the archived changes)")
      ->check(NotEmpty());
  verify->add_flag("--archive", options->archive, "Check the archived changes also with an ID");
  CLI::App* remove =
      AddBackupVerb(group, BackupVerb::kDelete, "delete",
                    "Delete a backup and the files that no other one needs", options);
  remove->add_option("id", id, "The backup");
  remove
      ->add_option("--request", options->create.request, "In place of the ID, the token of create")
      ->type_name("TOKEN")
      ->excludes("id");
  AddBackupVerb(group, BackupVerb::kHold, "hold", "Protect a backup from deletion", options)
      ->add_option("id", id, "The backup")
      ->required();
  AddBackupVerb(group, BackupVerb::kRelease, "release", "Allow its deletion again", options)
      ->add_option("id", id, "The backup")
      ->required();
  CLI::App* restore =
      AddBackupVerb(app, BackupVerb::kRestore, "restore",
                    "Load a backup into a new collection that has spec.restoreFrom", options);
  AddLoadOptions(restore, "empty", options);
  restore
      ->add_option(
          "--work-location", options->work_location,
          "With --time or --point: where to write the temporary backup (default: the location)")
      ->type_name("LOCATION")
      ->check(NotEmpty());
  CLI::App* refill = AddBackupVerb(app, BackupVerb::kRefill, "refill",
                                   "Load the buckets that no shard has from a backup", options);
  AddLoadOptions(refill, "unavailable", options);
  refill->add_flag("--yes-lose-data", options->lose_data,
                   "Confirm that their writes since the backup are lost");
}

}  // namespace etalon::ctl
