// Which shard has, or has had, each bucket.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "proto/alerts.h"
#include "repair/cluster.h"

namespace etalon::repair {

// A bucket's state and ownership history on one shard.
struct Copy {
  ShardUid shard = {};
  BucketId bucket = {};                       // At the shard's level.
  v1::BucketStatus status = v1::BUCKET_NONE;  // BUCKET_NONE if only the history remains.
  std::uint64_t epoch = 0;
  std::uint64_t own_seen = 0;
  std::uint64_t own = 0;
  std::uint64_t left_epoch = 0;
  ShardUid left_to = {};
  TransferId transfer = {};
  ShardUid peer = {};
  bool prepared = false;

  bool served() const {
    return status == v1::BUCKET_ACTIVE || status == v1::BUCKET_PINNED ||
           status == v1::BUCKET_SENDING;
  }
  bool quarantined() const { return status == v1::BUCKET_QUARANTINED; }
  bool in_transit() const { return status == v1::BUCKET_SENT || status == v1::BUCKET_RECEIVING; }
  // Whether it has all records of its epoch.
  bool complete() const {
    return served() || quarantined() || status == v1::BUCKET_SENT || prepared;
  }
  bool operator==(const Copy&) const = default;
};

// A bucket at the highest level of any shard.
struct Part {
  std::vector<Copy> copies;  // At most one for each shard.
  // Two successive surveys agree, so these copies existed at one instant between them. A bucket
  // cannot pass through a shard unnoticed, because that raises the shard's `own`.
  bool stable = false;
};

struct Survey {
  v1::Topology topology;                         // The newest of any shard.
  std::map<ShardUid, v1::InfoResponse> leaders;  // Of the shards that responded.
  Status missing;                                // Why a shard did not, preferably a lost one.
  bool same_shards = false;  // Both surveys covered the same shards. Otherwise no part is stable.
  std::uint64_t highest_epoch = 0;
  std::uint8_t level = 0;
  std::vector<Part> parts;  // By bucket number at `level`.

  // Requires a bucket of at most `level`.
  std::vector<std::uint32_t> PartsOf(BucketId bucket) const;
  // Every copy with a state, once. The pointers refer to `parts`.
  std::vector<const Copy*> Copies() const;
  // The first epoch of a generation above all known epochs.
  std::uint64_t NextGeneration() const;
  bool IsRemoved(ShardUid shard) const;
  std::string NameOf(ShardUid shard) const;
};

// Bucket numbers at level 0. Absent means all.
using Scope = std::optional<std::set<std::uint32_t>>;

// Queries the leader of every shard twice. Fails only if none responds. The parts outside `scope`
// are empty and not stable. A storage older than 0.3.0 takes one request per bucket in the scope.
Result<Survey> TakeSurvey(Cluster& cluster, const Scope& scope = std::nullopt);

// `detail` must include the marks. The result is not `prepared`, which `detail` does not tell.
Copy CopyOf(ShardUid shard, std::uint32_t level, const v1::BucketDetail& detail);

}  // namespace etalon::repair
