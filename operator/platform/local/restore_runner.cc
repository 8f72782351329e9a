#include "operator/platform/local/restore_runner.h"

#include <sys/wait.h>

#include <cerrno>
#include <csignal>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "operator/manifest/backup_arguments.h"
#include "operator/platform/local/files.h"

namespace etalon::controller {

Status RestoreRunner::Start(const StartRestore& action) {
  if (!action.restore.location) return InvalidArgument("the restore has no location");
  if (run_.state != RestoreRun::kNone && run_.digest == action.digest &&
      run_.attempt == action.attempt) {
    return OkStatus();
  }
  Stop();
  const BackupLocation& location = *action.restore.location;
  const BackupPaths paths{
      .directory = std::filesystem::path(paths_.manifest).parent_path() / location.url,
      .credentials = paths_.secrets + "/" + location.credentials_secret,
      .result_file = ResultPath(),
      .encryption_key =
          paths_.secrets + "/" + location.encryption_secret + "/" + location.encryption_entry};
  SpawnOptions spawn{.command = {paths_.program, "--data", paths_.data},
                     .log_path = paths_.log,
                     .die_with_parent = true};
  for (std::string& argument : RestoreArguments(action.restore, paths)) {
    spawn.command.push_back(std::move(argument));
  }
  ETALON_ASSIGN_OR_RETURN(process_, Spawn(spawn));
  run_ = {.state = RestoreRun::kRunning, .digest = action.digest, .attempt = action.attempt};
  return OkStatus();
}

void RestoreRunner::Stop() {
  // A restore has nothing to finish or undo, so it needs no grace period.
  if (const ProcessId process = std::exchange(process_, {})) {
    SendSignal(process, SIGKILL);
    while (::waitpid(process.pid, nullptr, 0) < 0 && errno == EINTR) {
    }
  }
  std::error_code ignored;
  std::filesystem::remove(ResultPath(), ignored);
  run_ = {};
}

RestoreRun RestoreRunner::Observe() {
  const std::optional<Exit> exit = Reap(process_);
  if (!exit) return run_;
  process_ = {};
  run_.state = RestoreRun::kEnded;
  run_.exit_code = exit->code;
  if (const auto result = ReadFile(ResultPath()); result.ok()) {
    run_.message = ErrorOfResult(*result);
  }
  if (exit->code != 0 && run_.message.empty()) {
    run_.message = "`etalonctl restore` ended (" + exit->words + "), see " + paths_.log;
  }
  return run_;
}

}  // namespace etalon::controller
