#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>

#include "common/deployment.h"
#include "common/ids.h"
#include "common/time.h"
#include "engine/consensus/replica.h"
#include "engine/transfer/source.h"
#include "etalon/v1/topology.pb.h"
#include "proto/format.h"

namespace etalon::storage {

inline constexpr Duration kMinElectionTimeout = std::chrono::milliseconds(500);

struct NodeOptions {
  CollectionId collection;
  DeploymentId deployment;
  ShardUid shard;
  std::string replica;  // own node name

  // Where peers are, unless a newer topology is applied or sent by the operator. Optional.
  v1::Topology seed_topology;

  // A follower starts an election after once to twice this time without a leader. At least 500 ms.
  // Replicas may differ in it.
  Duration election_timeout = kMinElectionTimeout;
  // A leader steps down when its log makes no progress for this long.
  Duration sync_timeout = std::chrono::seconds(1);
  consensus::Replica::Options raft;   // See RaftOptionsOf.
  transfer::SourceOptions transfers;  // those that leave
  std::uint64_t log_segment_bytes = 16u << 20;
  std::uint64_t log_cache_bytes = 8u << 20;  // as much as may be under way to a follower
  // A checkpoint is taken after so many bytes of applied log, or after so long if anything was
  // applied.
  std::uint64_t checkpoint_bytes = 32u << 20;
  Duration checkpoint_every = std::chrono::seconds(60);
  // With less than this free on its disk it leads no writes, until there is twice as much;
  // transfers are refused below that, too.
  std::uint64_t reserve_bytes = 64u << 20;
  // The reserve is at least this share of the volume, up to 4 GiB, so that a compaction has space.
  unsigned reserve_percent = 5;
  std::uint64_t max_queued_bytes = 64u << 20;  // Of calls that are admitted and not answered.
  // A leader that holds this many request IDs rejects writes with a new one. Each takes about 80
  // bytes, and the default allows 133,000 writes a second with the default TTL.
  std::uint64_t max_request_ids = 8'000'000;
  // Verifies the checksums of a file that came with a snapshot, given its path on the disk. It runs
  // in the read pool. Null if opening the store verifies everything.
  std::function<Status(const std::string& path)> check_store_file;
  // The scrub reads all tables and the log once in this time. Zero turns it off.
  Duration scrub_interval = std::chrono::hours(7 * 24);
  // The highest data format that this node reports. The simulator lowers it to run older members.
  std::uint32_t max_format = kMaxFormat;
  Duration tick = std::chrono::milliseconds(50);
};

// The free space that a replica needs to copy `bytes` of a snapshot of `total_bytes`. After the
// copy, the log needs a new segment and the store a checkpoint.
inline std::uint64_t SpaceForSnapshot(const NodeOptions& options, std::uint64_t bytes,
                                      std::uint64_t total_bytes) {
  return bytes + 2 * options.log_segment_bytes + std::min(options.reserve_bytes, total_bytes);
}

// `options.raft` with the member and the timeouts filled in.
inline consensus::Replica::Options RaftOptionsOf(const NodeOptions& options, MemberId self) {
  consensus::Replica::Options raft = options.raft;
  raft.self = self;
  raft.election_ticks = static_cast<std::uint64_t>(
      options.election_timeout * consensus::Replica::kMinElectionTicks / kMinElectionTimeout);
  raft.disk_stall = options.sync_timeout;
  raft.apply_stall = std::max(raft.apply_stall, options.sync_timeout);
  return raft;
}

}  // namespace etalon::storage
