// The command lines with which both platforms run etalonctl on a backup location. Every value is
// joined to its flag or follows "--", so that no text of a user can become a flag.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "operator/manifest/collection_spec.h"

namespace etalon::controller {

// Paths as etalonctl sees them.
struct BackupPaths {
  std::string directory = {};    // The location, unless it is in S3.
  std::string credentials = {};  // The Secret's directory, if the location names a Secret.
  std::string result_file = {};
  std::string encryption_key = {};  // The key's file, if the location is encrypted.
  std::string work_directory = {};  // The work location of a restore, unless it is in S3.
};

// Retention applies to the backups with this label.
inline constexpr char kScheduleLabelFlag[] = "--label=schedule";

// `command` (such as {"backup", "create", "--full"}), then the flags of the location, "--" and the
// location itself. Further operands can be appended.
std::vector<std::string> LocationArguments(std::vector<std::string> command,
                                           const BackupLocation& location,
                                           const BackupPaths& paths);

// The arguments from "restore" on. `restore` must have a location.
std::vector<std::string> RestoreArguments(const RestoreSpec& restore, const BackupPaths& paths);

// `backup create` with these flags. The schedule and the retention of `backup` are ignored.
std::vector<std::string> CreateArguments(const BackupSpec& backup,
                                         const std::vector<std::string>& flags,
                                         const BackupPaths& paths);

// For these two, `backup` must be continuous. The first creates the base of a new window.
std::vector<std::string> BaseArguments(const BackupSpec& backup, const BackupPaths& paths);
std::vector<std::string> ArchiveArguments(const BackupSpec& backup, const BackupPaths& paths);

// The error message in the content of a result file, as one line. Empty if it has none.
std::string ErrorOfResult(std::string_view result);

}  // namespace etalon::controller
