#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "common/log_throttle.h"
#include "common/time.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::ctl {

// Decides what the archiver logs. It is silent while nothing changes, and logs at most ten lines of
// each kind in ten minutes. Threads: one at a time.
class ArchiverLog {
 public:
  // These return the line to log, if any.
  std::optional<std::string> OnReport(const v1::ArchiveReport& report, SteadyTime now);
  std::optional<std::string> OnWarning(const std::string& warning, SteadyTime now);

 private:
  static constexpr std::chrono::minutes kThrottleWindow{10};

  // An error can differ in every report, which must not hide the end of the problem.
  LogThrottle problems_{kThrottleWindow};
  LogThrottle windows_{kThrottleWindow};
  LogThrottle warnings_{kThrottleWindow};
  std::string logged_report_;
};

}  // namespace etalon::ctl
