#include "ctl/live_output.h"

#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>

#include "env/posix/errno_status.h"

namespace etalon::ctl {
namespace {

std::atomic<bool> writing_frame = false;
std::atomic<bool> interrupted = false;

// Exiting here does not wait for requests in flight. Child processes end with this one.
void OnInterrupt(int) {
  const bool again = interrupted.exchange(true);
  if (again || !writing_frame) ::_exit(0);
}

}  // namespace

LiveOutput::LiveOutput(bool redraw) : redraw_(redraw && ::isatty(STDOUT_FILENO) != 0) {
  std::signal(SIGINT, OnInterrupt);
  std::signal(SIGTERM, OnInterrupt);
}

Status LiveOutput::Show(const std::string& frame) const {
  const std::string text = (redraw_ ? "\033[H\033[J" : "") + frame;
  writing_frame = true;
  if (interrupted) ::_exit(0);
  const bool written =
      std::fwrite(text.data(), 1, text.size(), stdout) == text.size() && std::fflush(stdout) == 0;
  const int error = errno;
  writing_frame = false;
  if (interrupted) ::_exit(0);
  return written ? OkStatus() : ErrnoStatus(error, "cannot write to standard output");
}

}  // namespace etalon::ctl
