// Serves the salvage requests of a running replica, from Admin and from the other members. Core
// executor only.
#pragma once

#include <algorithm>

#include "etalon/v1/peer.pb.h"
#include "storage/node/base/node_resources.h"
#include "storage/node/membership/raft_gate.h"
#include "storage/node/membership/replica_state.h"
#include "storage/node/salvage/salvage_source.h"

namespace etalon::storage {

class ShardSalvage {
 public:
  // The references must outlive the instance.
  ShardSalvage(const NodeResources& node, ReplicaState& replica, const RaftGate& gate);

  ReplicaState& replica() { return replica_; }
  SalvageSource& source() { return source_; }
  // Lowers the index up to which the log may be trimmed, if a read needs those entries.
  LogIndex LimitTrim(LogIndex up_to) const {
    return std::min(up_to, source_.NeedsLogAfter().value_or(up_to));
  }
  // Whether the message is for this shard, and its sender is not a known impostor.
  bool Admit(const NodeName& from, const v1::SalvageMessage& message) const;
  // The message is admitted and has a request.
  void OnRequest(const NodeName& from, const v1::SalvageMessage& message);

 private:
  const NodeResources node_;
  ReplicaState& replica_;
  const RaftGate& gate_;
  SalvageSource source_;
};

}  // namespace etalon::storage
