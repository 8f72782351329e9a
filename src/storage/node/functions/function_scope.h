// What one run of a stored function may touch, as of the snapshot that it runs on.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/ids.h"
#include "common/time.h"
#include "engine/bucket/record_expiry.h"

namespace etalon::storage {

struct FunctionScope {
  BucketId bucket;       // Of a map call, possibly a part of the shard's bucket.
  bool keyless = false;  // Whether the bucket may hold keyless records.
  bool read_only = false;
  std::uint32_t format = 0;
  bucket::ExpiryFilter expiry = {};
  std::optional<UnixTime> now = {};  // Absent below format 6, and while the time is unknown.
  UnixTime ttl_base = {};            // The TTLs of its writes count from this time.
  UnixTime wall = {};                // Proposer::WallTime, if it may write records that expire.
};

// The limits that the interpreter cannot enforce.
struct FunctionTxnLimits {
  std::size_t write_bytes = 0;      // At most bucket::kMaxTxnBytes.
  std::size_t expired_records = 0;  // That scans may skip. Each KiB of value counts as one more.
  Deadline deadline;                // For skipping records.
};

}  // namespace etalon::storage
