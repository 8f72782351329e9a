// How a storage divides its memory, cores and file descriptors (docs/operate/sizing.md).
#pragma once

#include <cstdint>
#include <optional>

#include "common/status.h"

namespace etalon::storage {

inline constexpr std::uint64_t kMinMemoryBytes = std::uint64_t{256} << 20;
inline constexpr std::uint64_t kMinDescriptors = 512;

struct Resources {
  std::uint64_t memory_bytes = 0;
  int cores = 1;
  std::uint64_t descriptors = 0;
  // If set, it replaces the share of the request IDs, and the cache makes up the difference.
  std::optional<std::uint64_t> max_request_ids = std::nullopt;
};

struct Budget {
  std::uint64_t block_cache_bytes = 0;
  std::uint64_t write_buffer_bytes = 0;
  std::uint64_t checkpoint_bytes = 0;  // Of applied log.
  std::uint64_t queue_bytes = 0;       // The limit of each queue.
  std::uint64_t note_bytes = 0;        // For the keys that transfers have yet to forward.
  std::uint64_t max_request_ids = 0;
  int compaction_threads = 0;
  std::int64_t max_open_tables = 0;

  // The heap of the process when all parts are at their limits.
  std::uint64_t PeakBytes() const;
};

// The limit of the control group. Without one the host is shared, so the default is a quarter of
// its memory, but no less than 2 GiB if it has that much.
std::uint64_t DefaultMemoryBytes(std::optional<std::uint64_t> cgroup_limit,
                                 std::uint64_t physical_bytes);

// INVALID_ARGUMENT, with advice, if a resource is below its minimum.
Result<Budget> DivideResources(const Resources& resources);

}  // namespace etalon::storage
