#include "env/posix/read_pool.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <latch>
#include <memory>
#include <thread>

#include "env/posix/clock.h"
#include "env/posix/loop_executor.h"

namespace etalon {
namespace {

class ReadPoolTest : public ::testing::Test {
 protected:
  // Returns a callback that stops the loop once `count` copies of it have run.
  auto StopAfter(std::size_t count) {
    left_ = count;
    return [this] {
      if (--left_ == 0) loop_.Stop();
    };
  }

  PosixClock clock_;
  LoopExecutor loop_{clock_};
  ThreadReadPool pool_{loop_};
  std::size_t left_ = 0;
};

// Each job waits for all others, so the test ends only if they overlap.
TEST_F(ReadPoolTest, AllThreadsReadAtOnce) {
  std::latch all_started(ThreadReadPool::kThreads);
  const auto done = StopAfter(ThreadReadPool::kThreads);
  for (std::size_t i = 0; i < ThreadReadPool::kThreads; ++i) {
    pool_.Run(
        ReadPriority::kForeground, [&] { all_started.arrive_and_wait(); }, done);
  }
  loop_.Run();
  EXPECT_EQ(left_, 0);
}

TEST_F(ReadPoolTest, BlockedBulkReadsLeaveThreadsForCalls) {
  constexpr std::size_t kBulk = 2 * ThreadReadPool::kThreads;
  std::latch call_ran(1);
  std::atomic<std::size_t> started = 0;
  std::size_t started_before_call = 0;
  const auto done = StopAfter(kBulk + 1);
  const auto bulk = [&] {
    ++started;
    call_ran.wait();
  };
  const auto call = [&] {
    started_before_call = started;
    call_ran.count_down();
  };
  for (std::size_t i = 0; i < kBulk; ++i) pool_.Run(ReadPriority::kBackground, bulk, done);
  pool_.Run(ReadPriority::kForeground, call, done);
  loop_.Run();
  EXPECT_LE(started_before_call, ThreadReadPool::kBackgroundThreads);
  EXPECT_EQ(started, kBulk);
}

TEST_F(ReadPoolTest, OnlyLowJobsRunAtALowerCpuPriority) {
  const auto niceness_of = [this](ReadPriority priority) {
    int niceness = 0;
    pool_.Run(
        priority, [&] { niceness = ::getpriority(PRIO_PROCESS, 0); }, StopAfter(1));
    loop_.Run();
    return niceness;
  };
  const int normal = ::getpriority(PRIO_PROCESS, 0);
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(niceness_of(ReadPriority::kLow), std::min(normal + 10, 19));
    EXPECT_EQ(niceness_of(ReadPriority::kBackground), normal);
    EXPECT_EQ(niceness_of(ReadPriority::kForeground), normal);
  }
  EXPECT_EQ(::getpriority(PRIO_PROCESS, 0), normal);
}

TEST_F(ReadPoolTest, AJobRunsElsewhereAndIsDestroyedOnTheCore) {
  std::thread::id ran;
  std::thread::id destroyed;
  std::shared_ptr<void> owned(nullptr, [&](void*) { destroyed = std::this_thread::get_id(); });
  pool_.Run(
      ReadPriority::kForeground,
      [&ran, owned = std::move(owned)] { ran = std::this_thread::get_id(); }, StopAfter(1));
  loop_.Run();
  EXPECT_NE(ran, std::this_thread::get_id());
  EXPECT_EQ(destroyed, std::this_thread::get_id());
}

}  // namespace
}  // namespace etalon
