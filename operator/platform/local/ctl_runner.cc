#include "operator/platform/local/ctl_runner.h"

#include <sys/wait.h>

#include <cerrno>
#include <csignal>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "operator/platform/local/files.h"

namespace etalon::controller {

BackupPaths CtlRunner::PathsOf(const BackupLocation& location) const {
  return {.directory = std::filesystem::path(paths_.manifest).parent_path() / location.url,
          .credentials = paths_.secrets + "/" + location.credentials_secret,
          .result_file = ResultPath(),
          .encryption_key =
              paths_.secrets + "/" + location.encryption_secret + "/" + location.encryption_entry};
}

Status CtlRunner::Start(const StartRestore& action) {
  const RestoreSpec& restore = action.restore;
  if (!restore.location) return InvalidArgument("the restore has no location");
  BackupPaths paths = PathsOf(*restore.location);
  if (restore.work_location) paths.work_directory = PathsOf(*restore.work_location).directory;
  return Run(RestoreArguments(restore, paths), action.digest, action.attempt);
}

Status CtlRunner::Start(const StartArchiver& action) {
  return Run(ArchiveArguments(action.backup, PathsOf(action.backup.location)), action.digest,
             action.attempt);
}

Status CtlRunner::Start(const StartBase& action) {
  return Run(BaseArguments(action.backup, PathsOf(action.backup.location)), action.digest,
             action.attempt);
}

Status CtlRunner::Run(std::vector<std::string> arguments, const std::string& digest,
                      std::uint32_t attempt) {
  if (run_.state != CtlRun::kNone && run_.digest == digest && run_.attempt == attempt) {
    return OkStatus();
  }
  Stop();
  arguments.insert(arguments.begin(), {paths_.program, "--data", paths_.data});
  const SpawnOptions spawn{
      .command = std::move(arguments), .log_path = paths_.log, .die_with_parent = true};
  ETALON_ASSIGN_OR_RETURN(process_, Spawn(spawn));
  run_ = {.state = CtlRun::kRunning, .digest = digest, .attempt = attempt};
  return OkStatus();
}

void CtlRunner::Stop() {
  // Each of these commands is safe against a crash, so it needs no grace period.
  if (const ProcessId process = std::exchange(process_, {})) {
    SendSignal(process, SIGKILL);
    while (::waitpid(process.pid, nullptr, 0) < 0 && errno == EINTR) {
    }
  }
  std::error_code ignored;
  std::filesystem::remove(ResultPath(), ignored);
  run_ = {};
}

CtlRun CtlRunner::Observe() {
  const std::optional<Exit> exit = Reap(process_);
  if (!exit) return run_;
  process_ = {};
  run_.state = CtlRun::kEnded;
  run_.exit_code = exit->code;
  if (const auto result = ReadFile(ResultPath()); result.ok()) {
    run_.message = ErrorOfResult(*result);
  }
  if (exit->code != 0 && run_.message.empty()) {
    run_.message = "etalonctl ended (" + exit->words + "), see " + paths_.log;
  }
  return run_;
}

}  // namespace etalon::controller
