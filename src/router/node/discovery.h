// Keeps a router's knowledge of its collection current, by passing topologies, pongs and feeds to
// the parts that they concern. It knows nothing of clients or calls: its result is PendingNews.
#pragma once

#include <algorithm>
#include <string>

#include "env/env.h"
#include "router/node/bucket_tracker.h"
#include "router/node/feeds.h"
#include "router/node/news.h"
#include "router/node/options.h"
#include "router/node/prober.h"
#include "router/node/sender.h"
#include "router/node/topology.h"
#include "router/node/topology_fetcher.h"

namespace etalon::router {

class Discovery {
 public:
  Discovery(Env& env, const Options& options, LoadedTopology& topology, Sender& sender,
            PendingNews& news);

  // A conflict with the loaded topology also raises an alert.
  Status ApplyTopology(const v1::Topology& topology);
  void PlaceIn(const std::string& zone);

  // Messages from storages require a loaded topology.
  void OnTopology(const v1::Topology& topology);
  void OnPong(const NodeName& from, const v1::Pong& pong);
  // News of buckets is recorded only if it is `wanted`.
  void OnFeed(const NodeName& from, v1::FeedMessage message, bool wanted);

  void OnWake(SteadyTime time);
  // Does the periodic checks if they are due.
  void Housekeep(SteadyTime time);
  void CheckReady();
  // When one of the three methods above has work to do.
  SteadyTime wake() const {
    return std::min(
        {feeds_.wake(), health().wake(), housekeeping_, ready_ ? SteadyTime::max() : ready_by_});
  }

  bool ready() const { return ready_; }
  const LoadedTopology& topology() const { return topology_; }
  const Health& health() const { return prober_.health(); }
  const BucketTracker& buckets() const { return buckets_; }
  const Feeds& feeds() const { return feeds_; }
  const TopologyFetcher& fetcher() const { return fetcher_; }
  Prober& prober() { return prober_; }
  BucketTracker& buckets() { return buckets_; }
  Feeds& feeds() { return feeds_; }
  TopologyFetcher& fetcher() { return fetcher_; }

 private:
  SteadyTime now() const { return env_.clock.Now(); }
  void TellDoubled();
  bool ReachesAnyStorage() const;

  Env& env_;
  const Duration ready_bound_;
  LoadedTopology& topology_;
  Sender& sender_;
  PendingNews& news_;
  Prober prober_;
  BucketTracker buckets_;
  Feeds feeds_;
  TopologyFetcher fetcher_;
  SteadyTime housekeeping_;
  SteadyTime ready_by_ = SteadyTime::max();
  bool ready_ = false;
};

}  // namespace etalon::router
