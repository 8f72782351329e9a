// One router, without gRPC: the composition of table, feeds, calls and health on one serial
// executor.
//
// Speaks etalon.v1.NodeMessage with everybody: clients (client_request -> client_reply,
// client_calls -> client_replies, to the address that it came from), storages (call_frame,
// subscribe, ping, map_run, fetch_topology and their answers) and the operator
// (client_request.apply_topology).
//
// Owns no durable state: a crash loses calls under way, whose clients see their streams end.
// Threads: everything runs on env.core; nothing blocks. The node may be destroyed at any time; what
// it posted then does nothing.
#pragma once

#include <optional>
#include <string_view>

#include "common/recent_texts.h"
#include "common/unique_function.h"
#include "env/env.h"
#include "etalon/v1/peer.pb.h"
#include "etalon/v1/router.pb.h"
#include "router/node/call_host.h"
#include "router/node/calls.h"
#include "router/node/counters.h"
#include "router/node/discovery.h"
#include "router/node/maps.h"
#include "router/node/news.h"
#include "router/node/options.h"
#include "router/node/reporter.h"
#include "router/node/requests.h"
#include "router/node/responder.h"
#include "router/node/scheduler.h"
#include "router/node/sender.h"
#include "router/node/slow_call_log.h"
#include "router/node/topology.h"
#include "router/node/watch_steps.h"

namespace etalon::router {

class Node final {
 public:
  // A topology in the options that cannot be used leaves the node without one, with an alert.
  Node(Env env, Options options);
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  void OnMessage(const NodeName& from, Lane lane, std::string_view bytes);
  // The connection over which this node speaks to `peer` has ended, and everything that came over
  // it was given to OnMessage: what it has not answered it will not.
  void OnDisconnect(const NodeName& peer);
  // The process stood still, so the clients may have retried their writes elsewhere long ago. Ends
  // all writes with OUTCOME_UNKNOWN.
  void OnStall();
  // Raises WRITES_REJECTED for a limit. It may be called while the node sends a message.
  void NoteRejection(std::string_view limit);

  // Refuses new calls with ROUTER_IS_DISABLED; `done` runs once those under way have finished, at
  // the latest after `grace`. Once only.
  void Stop(Duration grace, UniqueFunction<void()> done);

  // Some storage has responded, every replica was dialled (it answered or was found to be down),
  // and every shard's list of buckets has come. It waits for the last two at most ready_bound
  // after the first response. Stays true.
  bool ready() const { return discovery_.ready(); }
  TopologyVersion topology_version() const;
  v1::RouterInfoResponse Info() const;
  // What the table holds; null before the first topology.
  const BucketTable* table() const {
    return topology_.directory() ? &discovery_.buckets().table() : nullptr;
  }

 private:
  SteadyTime now() const { return env_.clock.Now(); }
  void Dispatch(const NodeName& from, v1::NodeMessage message);
  void Flush();
  void Settle();
  void Arm();
  void LosePeer(const NodeName& peer, Loss why);
  void OnTimer();
  void CheckStopped();

  // Each part uses only those above it.
  Env env_;
  const Options options_;
  Scheduler scheduler_;
  PendingNews news_;
  Counters counters_;
  RecentTexts rejections_;  // by the name of the limit
  LoadedTopology topology_;
  Sender sender_;
  Discovery discovery_;
  Responder responder_;
  CallHost host_;
  SlowCallLog slow_calls_;
  Calls calls_;
  Maps maps_;
  WatchSteps watch_steps_{options_.deployment, discovery_, sender_, responder_, env_.random};
  Reporter reporter_;
  Requests requests_;

  std::optional<SteadyTime> stop_by_;
  UniqueFunction<void()> stopped_;
};

}  // namespace etalon::router
