#include "operator/manifest/backup_arguments.h"

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace etalon::controller {
namespace {

void AddFlag(const std::string& flag, const std::string& value, std::vector<std::string>* out) {
  if (!value.empty()) out->push_back(flag + "=" + value);
}

}  // namespace

std::vector<std::string> LocationArguments(std::vector<std::string> command,
                                           const BackupLocation& location,
                                           const BackupPaths& paths) {
  AddFlag("--s3-endpoint", location.endpoint, &command);
  AddFlag("--s3-region", location.region, &command);
  AddFlag("--s3-provider", location.provider, &command);
  if (!location.credentials_secret.empty()) {
    AddFlag("--s3-credentials", paths.credentials, &command);
  }
  if (location.ambient_credentials) command.emplace_back("--s3-ambient-credentials");
  if (!location.encryption_secret.empty()) {
    command.push_back("--encryption-key=" + paths.encryption_key);
  }
  AddFlag("--result-file", paths.result_file, &command);
  command.emplace_back("--");
  command.push_back(location.is_s3() ? location.url : paths.directory);
  return command;
}

std::vector<std::string> RestoreArguments(const RestoreSpec& restore, const BackupPaths& paths) {
  std::vector<std::string> command = {"restore"};
  AddFlag("--backup", restore.backup, &command);
  AddFlag("--source", restore.source, &command);
  if (restore.allow_partial) command.emplace_back("--allow-partial");
  if (restore.skip_damaged) command.emplace_back("--skip-damaged");
  AddFlag("--time", restore.time, &command);
  AddFlag("--point", restore.point, &command);
  if (const auto& work = restore.work_location) {
    AddFlag("--work-location", work->is_s3() ? work->url : paths.work_directory, &command);
  }
  return LocationArguments(std::move(command), restore.location.value_or(BackupLocation()), paths);
}

std::vector<std::string> CreateArguments(const BackupSpec& backup,
                                         const std::vector<std::string>& flags,
                                         const BackupPaths& paths) {
  std::vector<std::string> command = {"backup", "create"};
  AddFlag("--deadline", std::to_string(backup.deadline_seconds), &command);
  AddFlag("--max-bytes-per-second", std::to_string(backup.max_bytes_per_second), &command);
  command.insert(command.end(), flags.begin(), flags.end());
  if (backup.verify) command.emplace_back("--verify");
  if (backup.recheck_seconds) {
    AddFlag("--recheck-seconds", std::to_string(*backup.recheck_seconds), &command);
  }
  if (backup.continuous) {
    AddFlag("--keep-changes-seconds", std::to_string(backup.continuous->max_age_seconds), &command);
  }
  return LocationArguments(std::move(command), backup.location, paths);
}

std::vector<std::string> BaseArguments(const BackupSpec& backup, const BackupPaths& paths) {
  // Without that label, no retention would ever delete it.
  return CreateArguments(backup, {kScheduleLabelFlag, "--require-base"}, paths);
}

std::vector<std::string> ArchiveArguments(const BackupSpec& backup, const BackupPaths& paths) {
  const std::uint64_t interval = backup.continuous.value_or(ContinuousSpec()).interval_seconds;
  return LocationArguments({"backup", "archive", "--interval=" + std::to_string(interval)},
                           backup.location, paths);
}

std::string ErrorOfResult(std::string_view result) {
  const auto json = nlohmann::json::parse(result, nullptr, /*allow_exceptions=*/false);
  const auto error = json.find("error");
  if (error == json.end() || !error->is_string()) return "";
  auto message = error->get<std::string>();
  std::ranges::replace_if(
      message, [](char c) { return static_cast<unsigned char>(c) < ' '; }, ' ');
  return message;
}

}  // namespace etalon::controller
