// etalonctl backup, restore and refill (docs/reference/etalonctl.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "backup/create/create.h"
#include "backup/repository/catalog.h"
#include "backup/repository/retention.h"
#include "backup/stores/s3_options.h"
#include "common/time.h"
#include "ctl/backup/past_state.h"
#include "ctl/open_target.h"
#include "ctl/output.h"

namespace etalon::ctl {

enum class BackupVerb : std::uint8_t {
  kCreate,
  kList,
  kVerify,
  kDelete,
  kHold,
  kRelease,
  kRestore,
  kRefill,
  kArchive,
  kPoint
};

struct BackupOptions {
  std::optional<BackupVerb> verb;  // Absent if the command line has another command.
  std::string location;
  backup::S3Options s3;
  std::string result_file;
  std::vector<std::string> storages;  // If not empty, they take the place of TargetOptions.
  backup::Selector selector;
  StateFlags state;           // Its point is also the one that backup point creates.
  std::string work_location;  // Empty means `location`.
  bool archive = false;       // The flag of backup list and backup verify.
  Duration interval = std::chrono::seconds(30);
  bool restore_partial = false;
  bool skip_damaged = false;
  bool lose_data = false;
  backup::CreateOptions create;
  std::string salvage;  // The shard that backup create salvages. Empty for an ordinary backup.
  backup::Retention retention;
  std::int64_t keep_changes_seconds = 0;
};

// Runs the command, prints its result or error, and returns the exit code. After SIGINT or SIGTERM,
// it cleans up and ends the process by that signal, unless the command has succeeded. The
// archiver succeeds then.
int RunBackupCommand(const BackupOptions& options, const TargetOptions& target, Duration timeout,
                     Format format);

}  // namespace etalon::ctl
