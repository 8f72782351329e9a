#pragma once

#include <chrono>
#include <cstdint>

namespace etalon::ctl {

// Shows progress on standard error, if that is a terminal.
class ProgressBar {
 public:
  ProgressBar();
  ProgressBar(const ProgressBar&) = delete;
  ProgressBar& operator=(const ProgressBar&) = delete;
  // Erases the bar.
  ~ProgressBar();

  // `fraction` is from 0 to 1. Redraws every 500 records and every 200 ms.
  void Update(double fraction, std::uint64_t records);

 private:
  const bool terminal_;
  std::uint64_t drawn_records_ = 0;
  std::chrono::steady_clock::time_point drawn_at_;
};

}  // namespace etalon::ctl
