#include "tests/powercut/process.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>

#include "common/check.h"

namespace etalon::powercut {

Process::~Process() {
  if (!runs()) return;
  controller::SendSignal(child_, SIGKILL);
  Reap();
}

void Process::Start(std::uint64_t cut_at, bool disk_lies) {
  int ends[2];
  ETALON_CHECK(::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0, "no socket");
  // The replica inherits its end. The test has one thread, so no other child can inherit it too.
  ETALON_CHECK(::fcntl(ends[1], F_SETFD, 0) == 0, "the socket cannot be inherited");
  const auto started = controller::Spawn(
      {.command = {ETALON_POWERCUT_REPLICA, name_, disk_.root(), std::to_string(ends[1])},
       .log_path = disk_.root() + ".log",
       .die_with_parent = true,
       .environment = {"LD_PRELOAD=" ETALON_POWERCUT_PRELOAD, kRootVariable + ('=' + disk_.root()),
                       kCutVariable + ('=' + std::to_string(cut_at)),
                       kLieVariable + std::string(disk_lies ? "=1" : "=0")}});
  ::close(ends[1]);
  ETALON_CHECK(started.ok(), "the replica's program cannot be started");
  child_ = *started;
  socket_ = ends[0];
}

void Process::Reap() {
  // A cut is a SIGKILL. Any other signal is a crash, which must fail the test.
  siginfo_t end = {};
  ::waitid(P_PID, static_cast<id_t>(child_.pid), &end, WEXITED | WNOWAIT);
  was_killed_ = end.si_code == CLD_KILLED && end.si_status == SIGKILL;
  exit_reason_ =
      (end.si_code == CLD_EXITED ? "exit code " : "signal ") + std::to_string(end.si_status);
  (void)controller::Reap(child_);
  ::close(socket_);
  socket_ = -1;
  child_ = {};
}

void Process::Send(const Message& message) {
  const std::string text = message.Encode();
  if (runs()) (void)::send(socket_, text.data(), text.size(), MSG_NOSIGNAL);
}

std::optional<Message> Process::Receive() {
  if (!runs()) return std::nullopt;
  static std::string buffer(kMaxMessage, '\0');
  while (true) {
    const ssize_t n = ::recv(socket_, buffer.data(), buffer.size(), MSG_DONTWAIT);
    if (n > 0) return Message::Decode(std::string_view(buffer).substr(0, n));
    if (n < 0 && errno == EAGAIN) return std::nullopt;
    if (n == 0) break;  // until then there may be messages, whatever failed
  }
  Reap();
  return std::nullopt;
}

std::string Process::Log() const {
  std::ifstream in(disk_.root() + ".log");
  std::string text;
  for (std::string line; std::getline(in, line);) {
    text.insert(0, line + '\n');
    text.resize(std::min<std::size_t>(text.size(), 2000));
  }
  return text;
}

}  // namespace etalon::powercut
