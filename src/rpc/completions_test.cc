#include "rpc/completions.h"

#include <grpcpp/alarm.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "env/posix/clock.h"
#include "env/posix/loop_executor.h"

namespace etalon::rpc {
namespace {

// Like a call: each end of an operation makes it begin the next one, until it is over.
class Steps {
 public:
  Steps(ServerQueue& queue, int count) : queue_(queue), left_(count) {
    ++queue_.users;
    Next();
  }
  int left() const { return left_; }

 private:
  void Next() {
    alarm_.Set(queue_.queue.get(), std::chrono::system_clock::now() + std::chrono::milliseconds(5),
               next_.tag());
  }
  void Done(bool) {
    if (--left_ > 0) {
      Next();
    } else {
      --queue_.users;
    }
  }

  ServerQueue& queue_;
  int left_;
  grpc::Alarm alarm_;
  Tag<Steps, &Steps::Done> next_{this};
};

TEST(Completions, EndWhenNobodyWillBeginAnythingMore) {
  auto completions = std::make_unique<Completions>();
  Steps calls(completions->main(), 3);
  Steps probes(completions->probes(), 3);
  completions.reset();
  EXPECT_EQ(calls.left(), 0);
  EXPECT_EQ(probes.left(), 0);
}

TEST(Completions, WhatIsToBeginLastWaitsForTheTasksThatFollow) {
  const PosixClock clock;
  Completions completions;
  LoopExecutor loop(clock, &completions);
  std::vector<std::string> order;
  loop.Post([&] {
    completions.main().last.push_back([&] { order.push_back("last"); });
    loop.Post([&] {
      order.push_back("follows");
      loop.Post([&] { order.push_back("follows from that"); });
    });
  });
  loop.PostAt(clock.Now() + std::chrono::milliseconds(20), [&] { loop.Stop(); });
  loop.Run();
  EXPECT_EQ(order, (std::vector<std::string>{"follows", "follows from that", "last"}));
}

}  // namespace
}  // namespace etalon::rpc
