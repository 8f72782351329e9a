// What a node provides to the parts of its shard.
#pragma once

#include <cstdint>
#include <string>

#include "engine/log/log.h"
#include "engine/store/store_set.h"
#include "env/env.h"
#include "etalon/v1/peer.pb.h"
#include "storage/node/base/background_budget.h"
#include "storage/node/base/identity.h"
#include "storage/node/base/options.h"
#include "storage/node/base/stats.h"

namespace etalon::storage {

// What the node does for its shard.
class ShardHost {
 public:
  virtual ~ShardHost() = default;
  virtual void Send(const NodeName& to, Lane lane, v1::NodeMessage message) = 0;
  // Queues an answer to a call; answers of one turn to one peer leave in one frame.
  virtual void SendReply(const NodeName& to, std::string reply) = 0;  // a serialized CallReply
  virtual bool MayReply(const NodeName& to) const = 0;                // as in CallHost
  // This replica cannot go on: the process must end.
  virtual void Fatal(const Status& status) = 0;
  // As in bucket::Observer.
  virtual void OnChecksumMarker(std::uint64_t /*id*/) {}
};

// Everything must outlive the objects that are given a copy.
struct NodeResources {
  Env& env;
  const NodeOptions& options;
  const Identity& identity;
  store::StoreSet& stores;
  log::SegmentedLog& log;
  Stats& stats;
  BackgroundBudget& budget;
  ShardHost& host;

  SteadyTime Now() const { return env.clock.Now(); }
};

}  // namespace etalon::storage
