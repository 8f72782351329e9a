#pragma once

#include <cstdint>
#include <string>

#include "common/deployment.h"
#include "common/ids.h"
#include "common/time.h"
#include "engine/consensus/replica.h"
#include "engine/transfer/source.h"
#include "etalon/v1/topology.pb.h"
#include "proto/format.h"

namespace etalon::storage {

struct NodeOptions {
  CollectionId collection;
  DeploymentId deployment;
  ShardUid shard;
  std::string replica;  // own node name

  // Where peers are, unless a newer topology is applied or sent by the operator. Optional.
  v1::Topology seed_topology;

  consensus::Replica::Options raft;   // `self` is filled in from the disk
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
  // A leader that holds this many request IDs rejects writes with a new one. Each takes about 80
  // bytes, and the default allows 133,000 writes a second with the default TTL.
  std::uint64_t max_request_ids = 8'000'000;
  // The highest data format that this node reports. The simulator lowers it to run older members.
  std::uint32_t max_format = kMaxFormat;
  Duration tick = std::chrono::milliseconds(50);
};

}  // namespace etalon::storage
