#include "operator/platform/local/child_process.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string_view>

#include "env/posix/fd.h"
#include "operator/platform/local/files.h"

namespace etalon::controller {
namespace {

struct Stat {
  char state = '?';
  int threads = 0;
  std::uint64_t start_time = 0;
};

std::optional<Stat> ReadStat(pid_t pid) {
  const auto text = ReadFile(fmt::format("/proc/{}/stat", pid));
  if (!text.ok()) return std::nullopt;
  const std::size_t name_end = text->rfind(')');  // the name may hold anything
  if (name_end == std::string::npos) return std::nullopt;
  std::istringstream fields(text->substr(name_end + 1));
  Stat stat;
  std::string skipped;
  fields >> stat.state;  // field 3
  for (int i = 4; i < 20; ++i) fields >> skipped;
  if (!(fields >> stat.threads >> skipped >> stat.start_time)) return std::nullopt;  // 20 to 22
  return stat;
}

// The strings in /proc/<pid>/cmdline or environ.
std::vector<std::string> ReadStrings(pid_t pid, std::string_view file) {
  std::ifstream in(fmt::format("/proc/{}/{}", pid, file), std::ios::binary);
  std::vector<std::string> strings;
  for (std::string one; std::getline(in, one, '\0');) strings.push_back(one);
  return strings;
}

std::optional<std::string> ValueOfFlag(const std::vector<std::string>& argv,
                                       const std::string& flag) {
  const auto found = std::find(argv.begin(), argv.end(), flag);
  if (found == argv.end() || found + 1 == argv.end()) return std::nullopt;
  return *(found + 1);
}

// For execve. The pointers refer to `overrides` and to the environment of this process.
std::vector<char*> EnvironmentWith(const std::vector<std::string>& overrides) {
  std::vector<char*> envp;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view inherited = *entry;
    const bool overridden = std::any_of(overrides.begin(), overrides.end(), [&](const auto& own) {
      return inherited.starts_with(own.substr(0, own.find('=') + 1));
    });
    if (!overridden) envp.push_back(*entry);
  }
  for (const std::string& own : overrides) envp.push_back(const_cast<char*>(own.c_str()));
  envp.push_back(nullptr);
  return envp;
}

}  // namespace

Result<ProcessId> Spawn(const SpawnOptions& options) {
  std::vector<char*> argv;
  for (const std::string& argument : options.command)
    argv.push_back(const_cast<char*>(argument.c_str()));
  argv.push_back(nullptr);
  const std::vector<char*> envp = EnvironmentWith(options.environment);
  if (::access(argv[0], X_OK) != 0) {
    return FailedPrecondition(
        Reason::kInvalidCfg,
        fmt::format("{} cannot be run: {}; see --bin-dir", argv[0], std::strerror(errno)));
  }
  const Fd log(::open(options.log_path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644));
  if (!log)
    return Internal(fmt::format("{} cannot be opened: {}", options.log_path, std::strerror(errno)));
  const pid_t parent = ::getpid();
  const pid_t pid = ::fork();
  if (pid < 0) return Internal(fmt::format("cannot create a process: {}", std::strerror(errno)));
  if (pid == 0) {  // only calls that are safe between fork and exec
    sigset_t none;
    ::sigemptyset(&none);
    ::sigprocmask(SIG_SETMASK, &none, nullptr);
    ::setsid();
    if (options.die_with_parent) {
      ::prctl(PR_SET_PDEATHSIG, SIGTERM);
      if (::getppid() != parent) ::_exit(127);  // it died before
    }
    const int null = ::open("/dev/null", O_RDONLY);
    ::dup2(null, 0);
    ::dup2(log.get(), 1);
    ::dup2(log.get(), 2);
    ::execve(argv[0], argv.data(), envp.data());
    ::_exit(127);
  }
  const auto stat = ReadStat(pid);  // there until it is reaped
  return ProcessId{pid, stat ? stat->start_time : 0};
}

bool IsAlive(const ProcessId& process) {
  if (!process) return false;
  const auto stat = ReadStat(process.pid);
  if (!stat || stat->start_time != process.start_time || stat->state == 'X') return false;
  // Its first thread may end before the others do. Until then nobody is told how it ended.
  return stat->state != 'Z' || stat->threads > 1;
}

bool IsRunningChild(const ProcessId& process) {
  siginfo_t info = {};
  return ::waitid(P_PID, static_cast<id_t>(process.pid), &info, WEXITED | WNOHANG | WNOWAIT) == 0 &&
         info.si_pid == 0;
}

void SendSignal(const ProcessId& process, int signal) {
  if (IsAlive(process)) ::kill(process.pid, signal);
}

std::optional<Exit> Reap(const ProcessId& process) {
  if (!process) return std::nullopt;
  int status = 0;
  if (::waitpid(process.pid, &status, WNOHANG) != process.pid) return std::nullopt;
  if (WIFSIGNALED(status)) return Exit{-1, fmt::format("killed by signal {}", WTERMSIG(status))};
  return Exit{WEXITSTATUS(status), fmt::format("exit code {}", WEXITSTATUS(status))};
}

ProcessId FindProcess(const std::vector<std::string>& flags_and_values) {
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/proc", error)) {
    const std::string name = entry.path().filename().string();
    if (name.find_first_not_of("0123456789") != std::string::npos) continue;
    const auto pid = static_cast<pid_t>(std::stol(name));
    const std::vector<std::string> argv = ReadStrings(pid, "cmdline");
    bool all = !argv.empty();
    for (std::size_t i = 0; all && i + 1 < flags_and_values.size(); i += 2)
      all = ValueOfFlag(argv, flags_and_values[i]) == flags_and_values[i + 1];
    if (!all) continue;
    if (const auto stat = ReadStat(pid)) return {pid, stat->start_time};
  }
  return {};
}

std::optional<std::string> FlagOf(const ProcessId& process, const std::string& flag) {
  return ValueOfFlag(ReadStrings(process.pid, "cmdline"), flag);
}

std::optional<std::string> VariableOf(const ProcessId& process, const std::string& name) {
  for (const std::string& entry : ReadStrings(process.pid, "environ")) {
    if (entry.starts_with(name + "=")) return entry.substr(name.size() + 1);
  }
  return std::nullopt;
}

std::string LastLine(const std::string& path, std::size_t limit) {
  std::ifstream in(path, std::ios::binary | std::ios::ate);
  if (!in) return "";
  const std::streamoff size = in.tellg();
  in.seekg(std::max<std::streamoff>(0, size - 4096));
  std::string line;
  std::string last;
  while (std::getline(in, line)) {
    if (!line.empty()) last = line;
  }
  return last.substr(0, limit);
}

}  // namespace etalon::controller
