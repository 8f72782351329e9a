// How much may be under way to one shard: LEDBAT (RFC 6817), a window that follows the delay.
//
// What waits at the target, above all in the queue of its log, holds up the writes to that shard,
// and the last steps of every move to it, during which nobody can write the buckets. So a copy
// takes what others leave: while a chunk takes not much longer than the quickest one did, more may
// be under way, and else less.
#pragma once

#include <chrono>
#include <cstdint>

#include "common/time.h"

namespace etalon::transfer {

// RFC 6817 allows 100 ms of queueing. Here it is part of the time for which a bucket cannot be
// written, of which the settings want 5 ms by default.
inline constexpr Duration kSplitQueueing = std::chrono::milliseconds(5);
// The larger chunks of a move wait longer for a busy core, which would keep the window minimal.
inline constexpr Duration kMoveQueueing = std::chrono::milliseconds(15);

class Window {
 public:
  // In bytes. Never less than two chunks: one is written while the next one comes. `queueing` is
  // the delay that it allows on a fast path.
  Window(std::uint64_t largest_chunk, std::uint64_t most, Duration queueing);

  // Bytes of the next chunk, from a quarter of the largest to all of it. Large ones cost less for
  // each byte; small ones hold others up for less where the way is slow.
  std::uint64_t chunk() const;

  // The last chunk may go beyond it, so that one of any size passes.
  bool HasRoom() const { return under_way_ < static_cast<std::uint64_t>(size_); }
  void Add(std::uint64_t bytes) { under_way_ += bytes; }
  void Drop(std::uint64_t bytes) { under_way_ -= bytes; }  // nobody waits for it any more
  void Acknowledge(std::uint64_t bytes, SteadyTime now);
  // So long after it was sent, for the first and only time, a chunk was acknowledged.
  void OnDelay(std::uint64_t bytes, Duration took, SteadyTime now);
  // What is under way was lost, or waits for long.
  void OnSilence();

  SteadyTime acknowledged_at() const { return acknowledged_at_; }  // the last that was

  std::uint64_t size() const { return static_cast<std::uint64_t>(size_); }

 private:
  const double largest_chunk_;
  const double least_;
  const double most_;
  const Duration queueing_;
  double size_;
  std::uint64_t under_way_ = 0;
  SteadyTime acknowledged_at_ = SteadyTime::min();
  // The shortest delay of this period and of the one before it: the way may have become longer.
  Duration shortest_ = Duration::max();
  Duration shortest_before_ = Duration::max();
  SteadyTime period_end_;
};

}  // namespace etalon::transfer
