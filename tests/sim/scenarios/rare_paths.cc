#include "sim/scenarios/rare_paths.h"

#include "engine/store/memory/memory_table_format.h"

namespace etalon::sim {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct Point {
  const char* kind;
  void (*force)(storage::NodeOptions& options);
};

constexpr Point kPoints[] = {
    // A restart replays little, and what it finds in the store is new.
    {"fast checkpoints",
     [](storage::NodeOptions& options) {
       options.checkpoint_bytes = 16u << 10;
       options.checkpoint_every = seconds(2);
     }},
    // A follower that was away for a moment needs a snapshot.
    {"short log",
     [](storage::NodeOptions& options) {
       options.checkpoint_bytes = 16u << 10;
       options.checkpoint_every = seconds(1);
       options.log_segment_bytes = 4u << 10;
       options.raft.log_bytes = 4u << 10;
     }},
    {"a log segment for nearly every record",
     [](storage::NodeOptions& options) { options.log_segment_bytes = 4u << 10; }},
    {"log read from the disk", [](storage::NodeOptions& options) { options.log_cache_bytes = 1; }},
    {"an entry a message",
     [](storage::NodeOptions& options) {
       options.raft.message_bytes = 1;
       options.raft.inflight_messages = 4;
     }},
    {"an entry an apply", [](storage::NodeOptions& options) { options.raft.apply_bytes = 1; }},
    {"little may be uncommitted",
     [](storage::NodeOptions& options) {
       options.raft.message_bytes = 1u << 10;
       options.raft.uncommitted_bytes = 8u << 10;
     }},
    {"few reads may wait", [](storage::NodeOptions& options) { options.raft.waiting_reads = 2; }},
    {"a record a chunk",
     [](storage::NodeOptions& options) { options.transfers.stream.chunk_bytes = 1; }},
    {"small pieces of snapshots",
     [](storage::NodeOptions& options) { options.raft.snapshot.chunk_bytes = 1u << 10; }},
    {"early timeouts",
     [](storage::NodeOptions& options) {
       options.transfers.reserve_timeout = milliseconds(300);
       options.transfers.progress_timeout = seconds(1);
       options.transfers.freeze_timeout = milliseconds(400);
       options.transfers.hold_after_sent = milliseconds(20);
       options.transfers.stream.resend_after = milliseconds(10);
       options.raft.snapshot.pull_every = milliseconds(30);
       options.raft.snapshot.give_up = milliseconds(500);
     }},
    {"tiny tables", UseTinyTables},
};

}  // namespace

void UseTinyTables(storage::NodeOptions& options) {
  options.transfers.tables = {.format = store::NewMemoryTableFormat(),
                              .min_bytes = 100,
                              .max_bytes = 16U << 10U,
                              .part_bytes = 700};
}

void TakeRarePaths(SimWorld& world, storage::NodeOptions* options) {
  Random random = world.ActRandom();
  for (const Point& point : kPoints) {
    if (random.Chance(1, 4) && world.Act(point.kind)) point.force(*options);
  }
}

}  // namespace etalon::sim
