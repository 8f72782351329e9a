#include "ctl/backup/archiver_log.h"

#include <utility>

#include "common/ids.h"

namespace etalon::ctl {

std::optional<std::string> ArchiverLog::OnReport(const v1::ArchiveReport& report, SteadyTime now) {
  std::string line = "archiving in the window " + ToHex(report.window());
  if (report.needs_base()) line += ", which needs a backup before anything can be restored";
  if (!report.problem().empty()) line = "problem: " + report.problem();
  LogThrottle& throttle = report.problem().empty() ? windows_ : problems_;
  // A change that is held back differs from the last line at the next report too, so none is lost.
  if (line == logged_report_ || !throttle.Allow(now)) return std::nullopt;
  logged_report_ = std::move(line);
  return logged_report_;
}

std::optional<std::string> ArchiverLog::OnWarning(const std::string& warning, SteadyTime now) {
  if (!warnings_.Allow(now)) return std::nullopt;
  return "warning: " + warning;
}

}  // namespace etalon::ctl
