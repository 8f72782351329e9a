#include "rpc/channel.h"

#include <absl/synchronization/mutex.h>
#include <gtest/gtest.h>

#include <cerrno>
#include <cstdlib>
#include <thread>
#include <vector>

namespace etalon::rpc {
namespace {

// In a process of its own, for which these are the first locks that several threads wait for.
TEST(Channel, NoLockMakesAConnectionSeemToFail) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(
      {
        const auto channel = MakeChannel("127.0.0.1:1");
        absl::Mutex mutex;
        std::vector<std::thread> threads(4);
        for (std::thread& thread : threads) {
          thread = std::thread([&mutex] {
            for (int i = 0; i < 10'000; ++i) {
              errno = EINPROGRESS;  // as connect() leaves it
              const absl::MutexLock lock(&mutex);
              if (errno != EINPROGRESS && errno != EWOULDBLOCK) std::_Exit(errno);
              std::this_thread::yield();
            }
          });
        }
        for (std::thread& thread : threads) thread.join();
        std::_Exit(0);
      },
      ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace etalon::rpc
