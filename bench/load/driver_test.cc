#include "bench/load/driver.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <numeric>
#include <thread>
#include <utility>

namespace etalon::bench {
namespace {

// What a QueueChannel has seen.
struct CallCounts {
  std::size_t most_in_flight = 0;
  int from_replies = 0;
};

// Replies in order on its own thread, and only after `delay`. It refuses every `refuse_every`-th
// call, if that is not 0.
class QueueChannel final : public Channel {
 public:
  QueueChannel(CallCounts* counts, Duration delay, int refuse_every)
      : counts_(*counts), delay_(delay), refuse_every_(refuse_every) {}

  Status Call(v1::ClientCall /*call*/, Duration /*timeout*/, Done done) override {
    const std::lock_guard lock(mutex_);
    if (refuse_every_ != 0 && ++calls_ % refuse_every_ == 0) return Internal("refused");
    if (std::this_thread::get_id() == thread_.get_id()) ++counts_.from_replies;
    queue_.push_back(std::move(done));
    counts_.most_in_flight = std::max(counts_.most_in_flight, queue_.size());
    changed_.notify_all();
    return OkStatus();
  }

  bool Stop(Duration /*limit*/) override {
    {
      const std::lock_guard lock(mutex_);
      stopped_ = true;
      changed_.notify_all();
    }
    thread_.join();
    return true;
  }

 private:
  void Reply() {
    std::this_thread::sleep_for(delay_);
    std::unique_lock lock(mutex_);
    while (true) {
      changed_.wait(lock, [this] { return stopped_ || !queue_.empty(); });
      if (queue_.empty()) return;
      Done done = std::move(queue_.front());
      queue_.pop_front();
      lock.unlock();
      done(OkStatus(), "");
      lock.lock();
    }
  }

  CallCounts& counts_;
  const Duration delay_;
  const int refuse_every_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Done> queue_;
  int calls_ = 0;
  bool stopped_ = false;
  std::thread thread_{[this] { Reply(); }};
};

constexpr Duration kLength = std::chrono::milliseconds(50);
constexpr int kScheduledCalls = 1000;

Measured DriveOpenLoop(CallCounts* counts, Duration delay, int refuse_every) {
  DriverOptions options;
  options.connect = [=](int /*n*/) {
    return std::make_unique<QueueChannel>(counts, delay, refuse_every);
  };
  options.outstanding = 4;
  // Half a call less keeps rounding from deciding whether the last call is due.
  options.rate = (kScheduledCalls - 0.5) / std::chrono::duration<double>(kLength).count();
  options.warm_up = Duration::zero();
  options.duration = kLength;
  return Drive(Workload(WorkloadOptions()), options, [] {});
}

TEST(OpenLoop, SendsEachScheduledCallOnceAndNotEarly) {
  CallCounts counts;
  const Measured measured = DriveOpenLoop(&counts, Duration::zero(), 0);
  EXPECT_GE(measured.seconds, 0.99 * std::chrono::duration<double>(kLength).count());
  EXPECT_EQ(measured.calls(), kScheduledCalls);
  EXPECT_EQ(measured.failures(), 0);
  EXPECT_LE(counts.most_in_flight, 4);
}

// All calls are overdue by the first reply.
TEST(OpenLoop, RepliesSendOverdueCallsWithoutThePacer) {
  CallCounts counts;
  const Measured measured = DriveOpenLoop(&counts, kLength, 0);
  EXPECT_EQ(measured.calls(), kScheduledCalls);
  EXPECT_LE(counts.most_in_flight, 4);
  EXPECT_GE(counts.from_replies, kScheduledCalls - 4);
}

TEST(OpenLoop, ARefusedCallCountsAsFailedAndFreesItsCaller) {
  CallCounts counts;
  const Measured measured = DriveOpenLoop(&counts, kLength, 10);
  EXPECT_EQ(measured.failures(), kScheduledCalls / 10);
  EXPECT_EQ(measured.calls() + measured.failures(), kScheduledCalls);
}

// The first reply comes after the first slice.
TEST(OpenLoop, CountsEachSuccessfulCallInTheSliceInWhichItEnds) {
  CallCounts counts;
  const Measured measured = DriveOpenLoop(&counts, Measured::kSlice, 10);
  ASSERT_GE(measured.succeeded.size(), 2);
  EXPECT_EQ(measured.succeeded.size(), measured.longest.size());
  EXPECT_EQ(measured.succeeded.front(), 0);
  EXPECT_EQ(std::accumulate(measured.succeeded.begin(), measured.succeeded.end(), std::uint64_t{0}),
            measured.calls());
}

}  // namespace
}  // namespace etalon::bench
