#include "ctl/backup/archiver_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>

namespace etalon::ctl {
namespace {

using ::testing::HasSubstr;
using ::testing::Optional;

v1::ArchiveReport ReportWith(const std::string& problem) {
  v1::ArchiveReport report;
  report.set_window(7);
  report.set_problem(problem);
  return report;
}

TEST(ArchiverLog, LogsOnlyChanges) {
  ArchiverLog log;
  const SteadyTime now;
  v1::ArchiveReport report = ReportWith("");
  report.set_needs_base(true);
  EXPECT_THAT(log.OnReport(report, now), Optional(HasSubstr("needs a backup")));
  report.set_archived_millis(1);
  EXPECT_EQ(log.OnReport(report, now), std::nullopt);
  EXPECT_EQ(log.OnReport(ReportWith("no store"), now), "problem: no store");
  EXPECT_EQ(log.OnReport(ReportWith("no store"), now + std::chrono::hours(24)), std::nullopt);
  EXPECT_THAT(log.OnReport(ReportWith(""), now), Optional(HasSubstr("archiving")));
}

TEST(ArchiverLog, LimitsAProblemThatKeepsChangingButReportsItsEnd) {
  ArchiverLog log;
  SteadyTime now;
  int lines = 0;
  for (int second = 0; second < 599; ++second, now += std::chrono::seconds(1)) {
    if (log.OnReport(ReportWith(std::to_string(second)), now)) ++lines;
    if (log.OnWarning("again", now)) ++lines;
  }
  EXPECT_EQ(lines, 20);
  EXPECT_THAT(log.OnReport(ReportWith(""), now), Optional(HasSubstr("archiving")));
  EXPECT_EQ(log.OnReport(ReportWith("new"), now), std::nullopt);
  EXPECT_EQ(log.OnReport(ReportWith("new"), now + std::chrono::seconds(1)), "problem: new");
}

}  // namespace
}  // namespace etalon::ctl
