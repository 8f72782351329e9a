#include "engine/transfer/window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>

#include "engine/transfer/chunks.h"

namespace etalon::transfer {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A shard far away that takes so many bytes a second, one chunk after the other.
struct Line {
  Duration way;
  double rate;
  SteadyTime free;
  SteadyTime now;
  std::uint64_t arrived = 0;
  struct Chunk {
    SteadyTime sent;
    SteadyTime back;
    std::uint64_t bytes;
  };
  std::deque<Chunk> chunks{};

  // Sends whatever there is room for, for so long; the longest delay of a chunk.
  Duration Run(Window& window, Duration time) {
    Duration longest{};
    for (const SteadyTime end = now + time; now < end;) {
      while (window.HasRoom()) {
        const std::uint64_t bytes = window.chunk();
        window.Add(bytes);
        free = std::max(free, now + way / 2) +
               Duration(static_cast<Duration::rep>(1e9 * static_cast<double>(bytes) / rate));
        chunks.push_back({now, free + way / 2, bytes});
      }
      now = chunks.front().back;
      const Duration took = now - chunks.front().sent;
      longest = std::max(longest, took);
      const std::uint64_t bytes = chunks.front().bytes;
      chunks.pop_front();
      window.Acknowledge(bytes, now);
      window.OnDelay(bytes, took, now);
      arrived += bytes;
    }
    return longest;
  }
};

TEST(Window, FillsALongLine) {
  Window window(kChunkBytes, 64 << 20, kMoveQueueing);
  Line line{milliseconds(40), 100e6, {}, {}};
  line.Run(window, seconds(5));
  line.arrived = 0;
  EXPECT_LT(line.Run(window, seconds(1)), milliseconds(40 + 25 + 5));
  EXPECT_GT(static_cast<double>(line.arrived), 0.9 * line.rate);
}

TEST(Window, LeavesNoQueueAtASlowShard) {
  Window window(kChunkBytes, 64 << 20, kMoveQueueing);
  Line line{milliseconds(1), 20e6, {}, {}};  // 6.6 ms for the smallest chunk
  EXPECT_LT(line.Run(window, seconds(5)), milliseconds(1 + 7 + 25));
  EXPECT_GT(static_cast<double>(line.arrived), 0.9 * 5 * line.rate);
}

TEST(Window, LeavesAShorterQueueForASplit) {
  Window window(kChunkBytes / 2, 64 << 20, kSplitQueueing);
  Line line{milliseconds(1), 20e6, {}, {}};
  EXPECT_LT(line.Run(window, seconds(5)), milliseconds(15));
  EXPECT_GT(static_cast<double>(line.arrived), 0.9 * 5 * line.rate);
}

// The log of a busy target is always syncing, so a chunk waits for the rest of that sync first.
TEST(Window, GrowsThoughASlowDiskMakesTheDelayVary) {
  Window window(kChunkBytes, 2 << 20, kMoveQueueing);
  SteadyTime now;
  for (int i = 0; i < 2000; ++i) {
    now += milliseconds(10);
    window.OnDelay(window.chunk(), milliseconds(25 + i % 40), now);
  }
  EXPECT_GT(window.size(), 1u << 20);
}

TEST(Window, GoesDownWhenOthersNeedTheShard) {
  Window window(kChunkBytes, 64 << 20, kMoveQueueing);
  Line line{milliseconds(1), 500e6, {}, {}};
  line.Run(window, seconds(2));
  const std::uint64_t before = window.size();
  line.rate = 10e6;
  line.Run(window, seconds(5));
  EXPECT_LT(window.size(), before / 4);
  EXPECT_GE(window.size(), kChunkBytes / 2);
}

TEST(Window, ChunksAreLargeOnlyWhereTheWayIsQuick) {
  Window window(kChunkBytes, 64 << 20, kMoveQueueing);
  Line line{milliseconds(1), 500e6, {}, {}};
  line.Run(window, seconds(2));
  EXPECT_EQ(window.chunk(), kChunkBytes);
  line.rate = 1e6;
  line.Run(window, seconds(30));
  EXPECT_EQ(window.chunk(), kChunkBytes / 4);
}

TEST(Window, LearnsThatTheWayBecameLonger) {
  Window window(kChunkBytes, 64 << 20, kMoveQueueing);
  Line line{milliseconds(1), 100e6, {}, {}};
  line.Run(window, seconds(5));
  line.way = milliseconds(40);
  line.Run(window, std::chrono::minutes(3));
  line.arrived = 0;
  line.Run(window, seconds(1));
  EXPECT_GT(static_cast<double>(line.arrived), 0.9 * line.rate);
}

TEST(Window, GoesDownWhenNothingIsHeard) {
  Window window(kChunkBytes, 64 << 20, kMoveQueueing);
  Line line{milliseconds(1), 500e6, {}, {}};
  line.Run(window, seconds(2));
  const std::uint64_t before = window.size();
  window.OnSilence();
  EXPECT_EQ(window.size(), before / 2);
  for (int i = 0; i < 100; ++i) window.OnSilence();
  EXPECT_EQ(window.size(), kChunkBytes / 2);
}

TEST(Window, AChunkOfAnySizePasses) {
  Window window(kChunkBytes, kChunkBytes, kMoveQueueing);
  EXPECT_TRUE(window.HasRoom());
  window.Add(100 * kChunkBytes);
  EXPECT_FALSE(window.HasRoom());
  window.Drop(100 * kChunkBytes);
  EXPECT_TRUE(window.HasRoom());
}

}  // namespace
}  // namespace etalon::transfer
