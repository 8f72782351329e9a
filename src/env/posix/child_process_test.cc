#include "env/posix/child_process.h"

#include <gtest/gtest.h>

#include <chrono>
#include <csignal>
#include <fstream>
#include <memory>
#include <string>
#include <thread>

#include "env/posix/testing/becomes_true.h"
#include "env/posix/testing/temp_dir.h"

namespace etalon {
namespace {

constexpr std::chrono::minutes kChildPatience{1};

ChildProcess::Options ShellScript(const std::string& script) { return {{"sh", "-c", script}}; }

// An orphan stays a zombie if the init process does not reap it.
bool HasEnded(const std::string& pid) {
  std::ifstream in("/proc/" + pid + "/stat");
  std::string id, name, state;
  return !(in >> id >> name >> state) || state == "Z";
}

std::string FirstLineOf(ChildProcess& child) {
  const std::string out = child.Wait(kChildPatience, "\n").out;
  return out.substr(0, out.find('\n'));
}

TEST(ChildProcess, CapturesBothStreamsAndTheExitCode) {
  const auto output = ChildProcess(ShellScript("echo a; echo b >&2; exit 3")).Wait(kChildPatience);
  EXPECT_EQ(output.out, "a\n");
  EXPECT_EQ(output.err, "b\n");
  EXPECT_EQ(output.exit_code, 3);
}

TEST(ChildProcess, PassesArgumentsUnchanged) {
  ChildProcess child(ChildProcess::Options{{"printf", "%s|", "a b", "$HOME;*"}});
  EXPECT_EQ(child.Wait(kChildPatience).out, "a b|$HOME;*|");
}

TEST(ChildProcess, AGivenEnvironmentReplacesTheInheritedOne) {
  ChildProcess child({.command = {"env"}, .environment = {{"A=b c", "D="}}});
  EXPECT_EQ(child.Wait(kChildPatience).out, "A=b c\nD=\n");
}

TEST(ChildProcess, ReportsAMissingProgram) {
  ChildProcess child(ChildProcess::Options{{"/nonexistent/program"}});
  EXPECT_EQ(child.Wait(kChildPatience).exit_code, ChildProcess::kNotStarted);
}

TEST(ChildProcess, DiscardsOutputBeyondTheLimit) {
  ChildProcess child(ChildProcess::Options{{"head", "-c", "1000000", "/dev/zero"}, false, 300'000});
  const auto output = child.Wait(kChildPatience);
  EXPECT_EQ(output.exit_code, 0);
  EXPECT_EQ(output.out.size(), 300'000U);
}

TEST(ChildProcess, EndsAlthoughAGrandchildHoldsThePipesAndKillsThat) {
  auto child = std::make_unique<ChildProcess>(ShellScript("sleep 600 & echo $!"));
  EXPECT_EQ(child->Wait(kChildPatience).exit_code, 0);
  const std::string grandchild = FirstLineOf(*child);
  EXPECT_FALSE(HasEnded(grandchild));
  child.reset();
  EXPECT_TRUE(BecomesTrue([&] { return HasEnded(grandchild); }));
}

TEST(ChildProcess, OutlivesTheThreadThatCreatedItButNotTheObject) {
  std::unique_ptr<ChildProcess> child;
  std::string pid;
  std::thread([&] {
    child = std::make_unique<ChildProcess>(
        ShellScript("trap 'echo alive' USR1; echo $$; while :; do sleep 0.02; done"));
    pid = FirstLineOf(*child);
  }).join();
  ::kill(std::stoi(pid), SIGUSR1);
  EXPECT_EQ(child->Wait(kChildPatience, "alive\n").out, pid + "\nalive\n");
  EXPECT_TRUE(child->running());
  child.reset();
  EXPECT_TRUE(HasEnded(pid));
}

TEST(ChildProcessDeathTest, EndsWhenItsParentIsKilled) {
  const TempDir dir;
  const auto start_and_die = [&] {
    ChildProcess child(ShellScript("echo $$; exec sleep 600"));
    std::ofstream(dir.path() + "/pid") << FirstLineOf(child);
    std::raise(SIGKILL);
  };
  EXPECT_EXIT(start_and_die(), testing::KilledBySignal(SIGKILL), "");
  std::string pid;
  std::ifstream(dir.path() + "/pid") >> pid;
  ASSERT_FALSE(pid.empty());
  EXPECT_TRUE(BecomesTrue([&] { return HasEnded(pid); }));
}

}  // namespace
}  // namespace etalon
