// Which base buckets (buckets of level 0) of a shard may hold keyless records, and which may hold
// records with a sharding key. A call skips the kind that its bucket cannot hold, so new data pays
// nothing for the records of format 1.
//
// The flags are replicated state from format 2 on. They are only ever set: a flag without such a
// record costs time, never correctness.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "common/status.h"
#include "engine/store/batch.h"
#include "engine/store/store.h"

namespace etalon::bucket {

enum class RecordKind : std::uint8_t { kKeyless = 1, kKeyed = 2 };

class RecordKinds {
 public:
  // DATA_LOSS if a stored page is damaged or names a bucket from `bucket_count` on.
  Status Load(const store::Snapshot& snapshot, std::uint32_t bucket_count);

  bool MayHold(std::uint32_t base_bucket, RecordKind kind) const {
    return base_bucket < flags_.size() &&
           (static_cast<std::uint8_t>(flags_[base_bucket]) & static_cast<std::uint8_t>(kind)) != 0;
  }
  void Add(std::uint32_t base_bucket, RecordKind kind);
  // Puts the pages that changed since the last call.
  void PutChanged(store::Batch* batch);

 private:
  std::string flags_;  // One byte for each base bucket, in whole pages.
  std::set<std::uint32_t> changed_pages_;
};

}  // namespace etalon::bucket
