#include "storage/budget.h"

#include <algorithm>
#include <string>

namespace etalon::storage {
namespace {

constexpr std::uint64_t kMiB = 1U << 20;
// Threads, connections, the log's cache and the buffers of compactions.
constexpr std::uint64_t kFixedBytes = 32 * kMiB;
// The store rejects writes at three buffers and takes at most four. The rest is for changes that
// open scans hold and the tables that a leader sends, or for the old store while a snapshot
// arrives.
constexpr std::uint64_t kChangeBuffers = 6;
// Waiting calls, log entries that are not yet durable, and entries that are not yet committed.
constexpr std::uint64_t kQueues = 3;
// One set of keys grows while the previous one is forwarded.
constexpr std::uint64_t kNoteSets = 2;
constexpr std::uint64_t kRequestIdBytes = 80;

}  // namespace

std::uint64_t Budget::PeakBytes() const {
  return kFixedBytes + block_cache_bytes + kChangeBuffers * write_buffer_bytes +
         kQueues * queue_bytes + kNoteSets * note_bytes + kRequestIdBytes * max_request_ids;
}

std::uint64_t DefaultMemoryBytes(std::optional<std::uint64_t> cgroup_limit,
                                 std::uint64_t physical_bytes) {
  return std::min(physical_bytes, cgroup_limit.value_or(std::max(physical_bytes / 4, 2048 * kMiB)));
}

Result<Budget> DivideResources(const Resources& resources) {
  const std::uint64_t memory = resources.memory_bytes;
  if (memory < kMinMemoryBytes) {
    return InvalidArgument("a storage needs at least " + std::to_string(kMinMemoryBytes / kMiB) +
                           " MiB of memory, but its budget is " + std::to_string(memory / kMiB) +
                           " MiB. Raise the container's memory limit or --memory-bytes");
  }
  if (resources.descriptors < kMinDescriptors) {
    return InvalidArgument("a storage needs at least " + std::to_string(kMinDescriptors) +
                           " file descriptors, but the hard limit is " +
                           std::to_string(resources.descriptors) + ". Raise it with ulimit -Hn");
  }
  Budget budget;
  // Larger buffers would lengthen restarts, and larger queues only add latency.
  budget.write_buffer_bytes = std::min(memory / 32, 64 * kMiB);
  budget.queue_bytes = std::min(memory / 32, 64 * kMiB);
  budget.note_bytes = budget.queue_bytes / kNoteSets;
  // Small records take up to twice as much in the heap as in the log.
  budget.checkpoint_bytes = budget.write_buffer_bytes / 2;
  budget.max_request_ids = resources.max_request_ids.value_or(
      std::min<std::uint64_t>(memory / 10 * 3 / kRequestIdBytes, 32'000'000));
  // The remaining 12 % are for the program's code, fragmentation and the page cache.
  const std::uint64_t heap = memory / 100 * 88;
  const std::uint64_t others =
      budget.max_request_ids < heap / kRequestIdBytes ? budget.PeakBytes() : heap;
  budget.block_cache_bytes = std::clamp(heap - std::min(heap, others), memory / 16, memory / 2);
  // One core belongs to the event loop. With two threads, a long compaction does not block level 0.
  // Each compaction has buffers for its inputs and its output.
  const auto by_memory = static_cast<int>(std::min<std::uint64_t>(memory / (256 * kMiB), 8));
  budget.compaction_threads = std::max(2, std::min(resources.cores - 1, by_memory));
  // The other half is for connections and the log.
  budget.max_open_tables = static_cast<std::int64_t>(resources.descriptors / 2);
  return budget;
}

}  // namespace etalon::storage
