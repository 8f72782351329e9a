#include "backup/read_ahead.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "backup/testing/fake_runtime.h"

namespace etalon::backup {
namespace {

// Returns the calls in their order. The read of 1 fails, and so does the consumer at `last`.
std::string TraceReadAhead(std::uint64_t count, std::uint64_t last) {
  FakeRuntime runtime;
  std::string calls;
  const Status status = ReadAhead(
      runtime, count,
      [&calls](std::uint64_t i) -> Result<std::uint64_t> {
        calls += "r" + std::to_string(i) + " ";
        if (i == 1) return DataLoss("damaged");
        return i;
      },
      [&](std::uint64_t i, const Result<std::uint64_t>& item) {
        calls += "c" + (item.ok() ? std::to_string(*item) : item.status().message()) + " ";
        return i == last ? Internal("stop") : OkStatus();
      });
  return calls + status.message();
}

TEST(ReadAhead, ReadsEachItemOnceAndPassesFailuresToTheConsumer) {
  EXPECT_EQ(TraceReadAhead(0, 9), "");
  EXPECT_EQ(TraceReadAhead(4, 9), "r0 c0 r1 cdamaged r2 c2 r3 c3 ");
}

// A store that does not respond would otherwise delay the error by another timeout.
TEST(ReadAhead, DoesNotReadBeyondAFailureThatEndsTheWork) {
  EXPECT_EQ(TraceReadAhead(4, 1), "r0 c0 r1 cdamaged stop");
  EXPECT_EQ(TraceReadAhead(9, 2), "r0 c0 r1 cdamaged r2 c2 r3 stop");
}

}  // namespace
}  // namespace etalon::backup
