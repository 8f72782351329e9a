// The bucket feeds of all shards: one Feed each, driven here. Events for a shard that the topology
// does not list are ignored.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "env/env.h"
#include "router/feed/feed.h"
#include "router/node/alarms.h"
#include "router/node/health.h"
#include "router/node/sender.h"
#include "router/table/directory.h"

namespace etalon::router {

class Feeds {
 public:
  Feeds(Env& env, FeedOptions options, Sender& sender)
      : env_(env), options_(options), sender_(sender) {}

  // Subscribes to new shards and unsubscribes from removed ones.
  void UpdateFeeds(const Directory& directory);
  void Stop();

  // Returns the parts of the list or delta that the message completes, if any. The caller applies
  // them and then calls OnApplied or OnUnusable.
  std::vector<v1::FeedMessage> OnMessage(const NodeName& from, v1::FeedMessage message);
  void OnApplied(ShardUid shard) { invalid_feeds_.erase(shard); }
  void OnUnusable(ShardUid shard, std::string why);
  void OnLeader(ShardUid shard, const Leader& leader);
  void OnDisconnect(ShardUid shard, const NodeName& peer);
  void OnWake(SteadyTime time);
  SteadyTime wake() const { return feed_alarms_.next(); }

  // Requests the shard's full list again.
  void Refresh(ShardUid shard);
  // Refreshes `contradicted` and, at a limited rate, every feed that is not live.
  void AskOwners(ShardUid contradicted);
  // Refreshes all feeds periodically while they are live and yet buckets have no known owner.
  void LookForLost(std::uint64_t unknown_buckets);

  // Whether every shard has delivered its list at least once.
  bool AllListed() const;
  // Requires a shard of the topology.
  const Feed& Of(ShardUid shard) const { return feeds_.at(shard); }
  std::optional<SteadyTime> lost_since() const { return lost_since_; }
  const std::map<ShardUid, std::string>& invalid_feeds() const { return invalid_feeds_; }

 private:
  SteadyTime now() const { return env_.clock.Now(); }
  Feed* Find(ShardUid shard);
  void TakeFeed(ShardUid shard, Feed& feed, Feed::Output output);

  Env& env_;
  const FeedOptions options_;
  Sender& sender_;
  std::map<ShardUid, Feed> feeds_;
  Alarms<ShardUid> feed_alarms_;
  std::map<ShardUid, std::string> invalid_feeds_;
  SteadyTime next_ask_owners_ = SteadyTime::min();
  std::optional<SteadyTime> lost_since_;  // every shard is heard, and some bucket is nowhere
  SteadyTime next_ask_lost_ = SteadyTime::min();
};

}  // namespace etalon::router
