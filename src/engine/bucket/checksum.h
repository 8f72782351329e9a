// One number over all that the replicas of a shard have in common at one applied index. It reads
// everything, so it is reckoned in parts: whoever asks goes on with other work between them.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "common/ids.h"
#include "common/status.h"
#include "engine/store/keys.h"
#include "engine/store/store.h"
#include "etalon/v1/admin.pb.h"

namespace etalon::bucket {

class ChecksumRun {
 public:
  // `snapshot` is of the state that `applied` was the last entry of. It leaves out the records in
  // `skipped`, whose ranges do not overlap.
  ChecksumRun(std::unique_ptr<store::Snapshot> snapshot, LogIndex applied,
              std::vector<store::KeyRange> skipped);

  // Reads about so many bytes more. True when that was all of it: response() is complete.
  // It waits for the disk, and may run in the read pool.
  Result<bool> Read(std::uint64_t bytes);
  const v1::ChecksumResponse& response() const { return response_; }

 private:
  bool Skips(std::string_view key);  // Keys must ascend.

  std::unique_ptr<store::Snapshot> snapshot_;
  store::KeyRange left_;
  std::vector<store::KeyRange> skipped_;  // The lowest one is last.
  bool in_records_ = false;               // the state comes first
  std::uint64_t hash_ = 0;
  v1::ChecksumResponse response_;
};

}  // namespace etalon::bucket
