#include "operator/platform/local/program_probe.h"

#include <gtest/gtest.h>

#include "env/posix/testing/temp_dir.h"
#include "operator/platform/local/files.h"

namespace etalon::controller {
namespace {

class ProgramProbeTest : public ::testing::Test {
 protected:
  void Install(const std::string& script) {
    ASSERT_TRUE(ReplaceFile(program_, "#!/bin/sh\n" + script + "\n").ok());
    std::filesystem::permissions(program_, std::filesystem::perms::owner_all);
  }

  TempDir dir_;
  const std::string program_ = dir_.path() + "/program";
  const SteadyTime now_ = SteadyTime(std::chrono::hours(1));
  ProgramProbe probe_{program_, dir_.path() + "/out", std::chrono::minutes(1)};
};

TEST_F(ProgramProbeTest, FollowsTheFileAndRunsItOnce) {
  EXPECT_EQ(probe_.Version(now_), "");
  Install("echo 'Run with --help for more information.' >&2; exit 2");
  EXPECT_EQ(probe_.Version(now_), "0.1.0");
  Install("echo >> \"$0.runs\"; echo etalon-storage 0.2.1");
  EXPECT_EQ(probe_.Version(now_), "0.2.1");
  EXPECT_EQ(probe_.Version(now_ + std::chrono::hours(1)), "0.2.1");
  EXPECT_EQ(ReadFile(program_ + ".runs").value(), "\n");
}

TEST_F(ProgramProbeTest, AFailureIsUnknownAndRetriedLater) {
  Install("[ -e \"$0.ran\" ] && exec echo 0.2.0; : > \"$0.ran\"; echo 0.3.0 is broken; exit 2");
  EXPECT_EQ(probe_.Version(now_), "");
  EXPECT_EQ(probe_.Version(now_), "");
  EXPECT_EQ(probe_.Version(now_ + std::chrono::hours(1)), "0.2.0");
}

TEST_F(ProgramProbeTest, AProgramThatHangsIsUnknown) {
  Install("exec sleep 600");
  ProgramProbe impatient(program_, dir_.path() + "/out", std::chrono::milliseconds(50));
  EXPECT_EQ(impatient.Version(now_), "");
}

}  // namespace
}  // namespace etalon::controller
