#include "operator/platform/local/program_probe.h"

#include <unistd.h>

#include <csignal>
#include <sstream>

#include "common/exit_codes.h"
#include "operator/plan/versions.h"
#include "operator/platform/local/child_process.h"

namespace etalon::controller {
namespace {

constexpr Duration kProbeRetry = std::chrono::minutes(1);
constexpr std::chrono::microseconds kProbePoll(2000);

std::optional<Exit> AwaitExit(const ProcessId& process, Duration timeout) {
  for (Duration waited{}; waited < timeout; waited += kProbePoll) {
    if (auto exit = Reap(process)) return exit;
    ::usleep(kProbePoll.count());
  }
  return std::nullopt;
}

std::string VersionIn(const Exit& exit, const std::string& last_line) {
  // Version 0.1.0 rejects --version with this line, which can no longer change. The exit code alone
  // would also match a newer program behind a wrapper script that fails with 2.
  if (exit.code == kExitUsage && last_line.starts_with("Run with --help")) return kFirstVersion;
  if (exit.code != 0) return "";
  std::istringstream words(last_line);
  for (std::string word; words >> word;) {
    if (FormatOfVersion(word)) return word;
  }
  return "";
}

}  // namespace

const std::string& ProgramProbe::Version(SteadyTime now) {
  std::error_code missing;  // A missing file has a stamp too, and Run() fails for it.
  Stamp stamp{std::filesystem::canonical(program_, missing),
              std::filesystem::file_size(program_, missing),
              std::filesystem::last_write_time(program_, missing)};
  if (stamp_ == stamp && (!version_.empty() || now < retry_at_)) return version_;
  stamp_ = std::move(stamp);
  retry_at_ = now + kProbeRetry;
  version_ = Run();
  return version_;
}

std::string ProgramProbe::Run() const {
  std::error_code ignored;
  std::filesystem::remove(scratch_path_, ignored);
  const auto process = Spawn(
      {.command = {program_, "--version"}, .log_path = scratch_path_, .die_with_parent = true});
  if (!process.ok()) return "";
  const std::optional<Exit> exit = AwaitExit(*process, timeout_);
  if (!exit) {
    SendSignal(*process, SIGKILL);
    (void)AwaitExit(*process, timeout_);
  }
  const std::string last_line = LastLine(scratch_path_);
  std::filesystem::remove(scratch_path_, ignored);
  return exit ? VersionIn(*exit, last_line) : "";
}

}  // namespace etalon::controller
