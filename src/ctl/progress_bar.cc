#include "ctl/progress_bar.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

namespace etalon::ctl {

ProgressBar::ProgressBar() : terminal_(isatty(STDERR_FILENO) != 0) {}

ProgressBar::~ProgressBar() {
  if (terminal_) std::fprintf(stderr, "\r%60s\r", "");
}

void ProgressBar::Update(double fraction, std::uint64_t records) {
  constexpr int kWidth = 40;
  constexpr std::uint64_t kStep = 500;
  constexpr std::chrono::milliseconds kInterval{200};
  if (!terminal_) return;
  const auto now = std::chrono::steady_clock::now();
  if (records / kStep == drawn_records_ / kStep && now - drawn_at_ < kInterval) return;
  drawn_records_ = records;
  drawn_at_ = now;
  const int full = static_cast<int>(std::min(1.0, fraction) * kWidth);
  std::fputs(fmt::format("\r[{:#<{}}{:.<{}}] {}", "", full, "", kWidth - full, records).c_str(),
             stderr);
}

}  // namespace etalon::ctl
