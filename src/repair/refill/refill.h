// `etalonctl refill` (docs/internals/transfer.md#refill).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "backup/format/gaps.h"
#include "backup/format/replay_plan.h"
#include "backup/object_store.h"
#include "backup/repository/catalog.h"
#include "backup/runtime.h"
#include "repair/cluster.h"

namespace etalon::repair {

struct RefillOptions {
  backup::Selector selector = {};  // A backup of another collection must be named by its ID.
  bool allow_partial = false;      // The buckets that a partial backup lacks stay ownerless.
  // Serves buckets without the records of damaged files, and the incomplete buckets of a salvage.
  bool skip_damaged = false;
  bool lose_data = false;  // Without it, the refill fails and says what it would do.
  // The refill fails if the collection accepts nothing for this long.
  Duration patience = std::chrono::minutes(2);
  std::size_t step_bytes = 512U << 10U;
};

// What one call has done.
struct Refilled {
  std::string backup;         // Empty if no bucket was ownerless.
  std::uint64_t buckets = 0;  // At the level of their shard.
  std::uint64_t records = 0;
  backup::Gaps gaps;  // The missing buckets are still ownerless.
  // With a target in the selector: the changes that were applied to `backup`.
  std::shared_ptr<const backup::ReplayPlan> replay;
};

// Loads the buckets that no shard has, onto the shards on which a repair would create them. Each is
// served once it is complete. It can be repeated after any failure, and then loads the rest.
//   FAILED_PRECONDITION  it is not confirmed, a shard is below data format 6, the backup does not
//                        suit the collection or is partial, or a later refill or creation has taken
//                        over. DISK_FULL: the records cannot fit on a shard's leader
//   DATA_LOSS            a file is damaged. All needed files are read once before any is loaded
//   NOT_FOUND, INVALID_ARGUMENT  as FindState, which has more errors for a target
//   UNAVAILABLE          a shard or the object store does not respond, or a shard is lost
Result<Refilled> Refill(Cluster& cluster, backup::ObjectStore& store, backup::Runtime& runtime,
                        const RefillOptions& options);

}  // namespace etalon::repair
