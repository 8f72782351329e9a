#include "operator/platform/local/ctl_runner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <chrono>
#include <string>
#include <thread>

#include "env/posix/testing/temp_dir.h"
#include "operator/platform/local/files.h"

namespace etalon::controller {
namespace {

class CtlRunnerTest : public ::testing::Test {
 protected:
  void UseScript(const std::string& script) {
    ASSERT_TRUE(ReplaceFile(program_, "#!/bin/sh\n" + script + "\n").ok());
    ASSERT_EQ(::chmod(program_.c_str(), 0755), 0);
  }
  CtlRun AwaitEnd() {
    for (int i = 0; i < 6000 && runner_.Observe().state == CtlRun::kRunning; ++i) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return runner_.Observe();
  }

  TempDir dir_;
  const std::string program_ = dir_.path() + "/etalonctl";
  const std::string log_ = dir_.path() + "/log";
  CtlRunner runner_{{program_, "/data", "/m/orders.yaml", "/secrets", log_}};
  StartRestore start_{{BackupLocation{.url = "s3://b/$(p)", .credentials_secret = "keys"}}, "d", 0};
};

TEST_F(CtlRunnerTest, RunsEachAttemptOnceAndReportsItsOwnError) {
  EXPECT_FALSE(runner_.Start(start_).ok()) << "the program is missing";
  UseScript(R"(echo "$4 $7"; echo '{"error": "denied"}' >"${5#*=}"; exit 1)");
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(runner_.Start(start_).ok());
    EXPECT_EQ(AwaitEnd().message, "denied");
  }
  EXPECT_EQ(*ReadFile(log_), "--s3-credentials=/secrets/keys s3://b/$(p)\n");

  UseScript("kill -9 $$");
  start_.attempt = 1;
  ASSERT_TRUE(runner_.Start(start_).ok());
  EXPECT_THAT(AwaitEnd().message, ::testing::HasSubstr("killed by signal 9"));
  EXPECT_EQ(runner_.Observe().exit_code, -1);
}

TEST_F(CtlRunnerTest, TakesTheEncryptionKeyFromTheDirectoryOfItsSecret) {
  UseScript(R"(echo "$4")");
  start_.restore.location =
      BackupLocation{.url = "d", .encryption_secret = "vault", .encryption_entry = "backups"};
  ASSERT_TRUE(runner_.Start(start_).ok());
  EXPECT_EQ(AwaitEnd().exit_code, 0);
  EXPECT_EQ(*ReadFile(log_), "--encryption-key=/secrets/vault/backups\n");
}

TEST_F(CtlRunnerTest, StopsARunInProgress) {
  UseScript("exec sleep 600");
  ASSERT_TRUE(runner_.Start(start_).ok());
  EXPECT_EQ(runner_.Observe().state, CtlRun::kRunning);
  runner_.Stop();
  EXPECT_EQ(runner_.Observe().state, CtlRun::kNone);
}

TEST_F(CtlRunnerTest, ResolvesDirectoriesAgainstTheManifest) {
  UseScript(R"(echo "$@" | sed 's/--result-file=[^ ]* //')");
  const BackupSpec backup{.location = {.url = "b"}, .continuous = ContinuousSpec{2, 9}};
  start_.restore = {
      .location = backup.location, .point = "p", .work_location = BackupLocation{.url = "w"}};
  ASSERT_TRUE(runner_.Start(start_).ok());
  AwaitEnd();
  ASSERT_TRUE(runner_.Start(StartArchiver{backup, "a"}).ok());
  AwaitEnd();
  ASSERT_TRUE(runner_.Start(StartBase{backup, "b"}).ok());
  AwaitEnd();
  EXPECT_EQ(*ReadFile(log_),
            "--data /data restore --point=p --work-location=/m/w -- /m/b\n"
            "--data /data backup archive --interval=2 -- /m/b\n"
            "--data /data backup create --deadline=21600 --max-bytes-per-second=104857600 "
            "--label=schedule --require-base --keep-changes-seconds=9 -- /m/b\n");
}

}  // namespace
}  // namespace etalon::controller
