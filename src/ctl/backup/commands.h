// etalonctl backup, restore and refill (docs/reference/etalonctl.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "backup/create/create.h"
#include "backup/repository/catalog.h"
#include "backup/repository/retention.h"
#include "backup/stores/s3_options.h"
#include "common/time.h"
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
  kRefill
};

struct BackupOptions {
  std::optional<BackupVerb> verb;  // Absent if the command line has another command.
  std::string location;
  backup::S3Options s3;
  std::string result_file;
  std::vector<std::string> storages;  // If not empty, they take the place of TargetOptions.
  backup::Selector selector;
  bool restore_partial = false;
  bool skip_damaged = false;
  bool lose_data = false;
  backup::CreateOptions create;
  std::string salvage;  // The shard that backup create salvages. Empty for an ordinary backup.
  backup::Retention retention;
};

// Runs the command, prints its result or error, and returns the exit code. After SIGINT or SIGTERM,
// it cleans up and ends the process by that signal, unless the command has succeeded.
int RunBackupCommand(const BackupOptions& options, const TargetOptions& target, Duration timeout,
                     Format format);

}  // namespace etalon::ctl
