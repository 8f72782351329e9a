#include "env/posix/child_process.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <system_error>
#include <utility>

#include "env/posix/fd.h"

namespace etalon {
namespace {

struct OutputPipe {
  bool Open() {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) return false;
    read = Fd(ends[0]);
    write = Fd(ends[1]);
    return ::fcntl(read.get(), F_SETFL, O_NONBLOCK) == 0;
  }

  Fd read;
  Fd write;
};

std::vector<char*> NullTerminated(const std::vector<std::string>& words) {
  std::vector<char*> pointers;
  pointers.reserve(words.size() + 1);
  for (const std::string& word : words) pointers.push_back(const_cast<char*>(word.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

// Returns the process ID, or -1 with errno set.
pid_t ForkAndExec(const ChildProcess::Options& options, int out, int err) {
  const std::vector<char*> argv = NullTerminated(options.command);
  std::vector<char*> variables;
  if (options.environment) variables = NullTerminated(*options.environment);
  const bool keep_input = options.interactive && ::isatty(STDIN_FILENO) != 0;
  const pid_t parent = ::getpid();
  const pid_t pid = ::fork();
  if (pid != 0) return pid;
  // Only async-signal-safe calls may follow.
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent) ::_exit(ChildProcess::kNotStarted);
  ::dup2(out, STDOUT_FILENO);
  if (!keep_input) ::dup2(::open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
  if (!options.interactive) {
    ::dup2(err, STDERR_FILENO);
    // With its own process group, the children of a wrapper script can be killed too.
    ::setpgid(0, 0);
  }
  ::execvpe(argv[0], argv.data(), options.environment ? variables.data() : environ);
  ::_exit(ChildProcess::kNotStarted);
}

// Does not reap the child, so that its ID is not reused while it may still be signalled.
std::optional<int> PeekExitCode(pid_t pid, bool block) {
  siginfo_t info{};
  while (::waitid(P_PID, static_cast<id_t>(pid), &info,
                  WEXITED | WNOWAIT | (block ? 0 : WNOHANG)) != 0) {
    if (errno != EINTR) return ChildProcess::kNotStarted;
  }
  if (info.si_pid == 0) return std::nullopt;
  return info.si_code == CLD_EXITED ? info.si_status : 128 + info.si_status;
}

}  // namespace

ChildProcess::ChildProcess(Options options) : options_(std::move(options)) {
  // If the caller ignored SIGCHLD, the kernel would discard the exit code.
  std::signal(SIGCHLD, SIG_DFL);
  thread_ = std::thread([this] { Supervise(); });
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return pid_ != 0 || output_.exit_code; });
}

ChildProcess::~ChildProcess() {
  if (pid_ != 0) {
    ::kill(pid_, SIGKILL);
    if (!options_.interactive) ::kill(-pid_, SIGKILL);
  }
  thread_.join();
  if (pid_ != 0) ::waitpid(pid_, nullptr, 0);
}

ChildProcess::Output ChildProcess::Wait(Duration timeout, std::string_view text) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, timeout, [&] {
    return output_.exit_code || (!text.empty() && output_.out.find(text) != std::string::npos);
  });
  return output_;
}

bool ChildProcess::running() const {
  const std::lock_guard lock(mutex_);
  return !output_.exit_code;
}

void ChildProcess::Supervise() {
  OutputPipe out;
  OutputPipe err;
  const pid_t pid =
      out.Open() && err.Open() ? ForkAndExec(options_, out.write.get(), err.write.get()) : -1;
  const int error = errno;
  {
    const std::lock_guard lock(mutex_);
    if (pid < 0) output_ = {"", std::generic_category().message(error), kNotStarted};
    pid_ = std::max(pid, 0);
    changed_.notify_all();
  }
  if (pid < 0) return;
  out.write = Fd();
  err.write = Fd();
  Collect(pid, out.read.get(), err.read.get());
}

void ChildProcess::Collect(pid_t pid, int out, int err) {
  // A grandchild, such as the browser of a login, may keep the pipes open after the child's end.
  constexpr int kExitPollMillis = 200;
  std::array<pollfd, 2> pipes = {{{out, POLLIN, 0}, {err, POLLIN, 0}}};
  const std::array<std::string*, 2> texts = {&output_.out, &output_.err};
  std::optional<int> code;
  while (!code) {
    ::poll(pipes.data(), pipes.size(), kExitPollMillis);
    code = PeekExitCode(pid, /*block=*/false);
    for (std::size_t i = 0; i < pipes.size(); ++i) {
      if (pipes[i].fd >= 0 && Append(pipes[i].fd, texts[i]) == 0) pipes[i].fd = -1;
    }
    if (pipes[0].fd < 0 && pipes[1].fd < 0) code = PeekExitCode(pid, /*block=*/true);
  }
  const std::lock_guard lock(mutex_);
  output_.exit_code = code;
  changed_.notify_all();
}

ssize_t ChildProcess::Append(int fd, std::string* text) {
  // One read empties a pipe, which holds 16 pages.
  std::vector<char> buffer(16 * static_cast<std::size_t>(::getpagesize()));
  const ssize_t size = ::read(fd, buffer.data(), buffer.size());
  if (size <= 0) return size;
  if (text == &output_.out && options_.on_output) {
    options_.on_output({buffer.data(), static_cast<std::size_t>(size)});
    return size;
  }
  const std::lock_guard lock(mutex_);
  text->append(buffer.data(),
               std::min(static_cast<std::size_t>(size), options_.max_output - text->size()));
  changed_.notify_all();
  return size;
}

}  // namespace etalon
