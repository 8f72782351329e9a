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
// How far a split slows its copy when even the smallest window delays others too much.
inline constexpr double kSplitLeastShare = 0.25;

class Window {
 public:
  // In bytes. Never less than two chunks: one is written while the next one comes. `queueing` is
  // the delay that it allows on a fast path. `least_share` is above 0 and at most 1: see
  // CopyInterval.
  Window(std::uint64_t largest_chunk, std::uint64_t most, Duration queueing,
         double least_share = 1);

  // Bytes of the next chunk, from a quarter of the largest to all of it. Large ones cost less for
  // each byte; small ones hold others up for less where the way is slow.
  std::uint64_t chunk() const;

  // The time to leave between the start of a read that copies `bytes` and that of the next. It is
  // zero unless delays stay too long at the smallest window. The copy then slows down to
  // `least_share` of that window's rate, but waits at most 100 ms. A smaller window would hold up
  // forwarded writes too.
  Duration CopyInterval(std::uint64_t bytes) const;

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
  const double least_share_;
  double size_;
  double share_ = 1;       // Below 1 only while the window is at its smallest.
  Duration target_rtt_{};  // The base delay plus the queueing target.
  std::uint64_t under_way_ = 0;
  SteadyTime acknowledged_at_ = SteadyTime::min();
  // The shortest delay of this period and of the one before it: the way may have become longer.
  Duration shortest_ = Duration::max();
  Duration shortest_before_ = Duration::max();
  SteadyTime period_end_;
};

}  // namespace etalon::transfer
