// How far checkpoints and compactions have fallen behind the writes, as Store::Pressure reports it.
#pragma once

#include <algorithm>
#include <cstdint>

namespace etalon::store {

// Limits of the changes in memory, in write buffers.
inline constexpr std::uint64_t kWriteBuffers = 4;       // Write fails.
inline constexpr std::uint64_t kOverloadedBuffers = 3;  // Health fails.

// A checkpoint waits while level 0 has this many files, because each slows every read.
inline constexpr int kMaxLevel0Files = 64;

struct WriteBacklog {
  std::uint64_t write_buffer_bytes = 0;
  std::uint64_t change_bytes = 0;
  std::uint64_t level0_files = 0;
  std::uint64_t debt_bytes = 0;
  std::uint64_t table_bytes = 0;
};

// From 0 to 1, and linear in each backlog. Only the changes in memory reach 1.
inline double WritePressure(const WriteBacklog& backlog) {
  constexpr double kFirstLevel0Files = 20;
  constexpr double kMostByCompactions = 0.9;
  const auto ramp = [](std::uint64_t value, double from, double to) {
    return std::clamp((static_cast<double>(value) - from) / (to - from), 0.0, 1.0);
  };
  const auto buffer = static_cast<double>(backlog.write_buffer_bytes);
  // RocksDB counts a byte once for each level that it must pass, times the levels' size ratio, so
  // a store that keeps up has a debt of many write buffers.
  const double normal_debt = std::max(128 * buffer, static_cast<double>(backlog.table_bytes) / 2);
  const double compactions =
      std::max(ramp(backlog.level0_files, kFirstLevel0Files, kMaxLevel0Files),
               ramp(backlog.debt_bytes, normal_debt, 4 * normal_debt));
  return std::max(
      kMostByCompactions * compactions,
      ramp(backlog.change_bytes, (kOverloadedBuffers - 1) * buffer, kOverloadedBuffers * buffer));
}

}  // namespace etalon::store
