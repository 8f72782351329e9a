// What the two ends of a file snapshot need from their replica (docs/internals/replication.md).
#pragma once

#include <string>
#include <string_view>

#include "engine/bucket/state_machine.h"
#include "engine/consensus/replica.h"
#include "engine/log/log.h"
#include "engine/store/store_set.h"
#include "env/env.h"
#include "etalon/v1/replication.pb.h"
#include "storage/node/base/node_resources.h"
#include "storage/node/base/options.h"
#include "storage/node/membership/raft_gate.h"
#include "storage/node/membership/replica_state.h"

namespace etalon::storage {

// The name of a file snapshot, and of the generation that it becomes, begins with this.
inline constexpr std::string_view kFileSnapshotPrefix = "g-files.";
// The number of chunks that a receiver may have requested and not received.
inline constexpr std::size_t kFileChunksInFlight = 16;
// The size of the largest chunk that a sender serves.
inline constexpr std::uint32_t kMaxFileChunkBytes = 1U << 20U;

// Everything must outlive the objects that are given a copy.
struct SnapshotContext {
  Env& env;
  const NodeOptions& options;
  store::StoreSet& stores;
  const log::SegmentedLog& log;
  ShardHost& host;
  ReplicaState& replica;
  RaftGate& gate;
  bucket::Observer& observer;  // Of the state machine that a snapshot brings.

  static std::string PayloadOf(const v1::FileSnapshotMessage& message) {
    std::string payload(1, consensus::Replica::kOwnerPayload);
    message.AppendToString(&payload);
    return payload;
  }
  // The message may be lost. Both ends repeat their requests.
  void Send(MemberId to, const std::string& name, v1::FileSnapshotMessage message) const {
    message.set_name(name);
    (void)gate.SendToMember(to, Lane::kControl, PayloadOf(message));
  }
  const consensus::SnapshotStreamOptions& stream() const { return options.raft.snapshot; }
  SteadyTime Now() const { return env.clock.Now(); }
};

}  // namespace etalon::storage
