#include "router/node/alerts.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

namespace etalon::router {

namespace {

RouterAlert AlertOf(AlertCode code, std::string text) {
  return {std::string(AlertName(code)), std::move(text), AlertKindOf(code).at_router};
}

bool Answers(const Candidate& r) { return r.fitness != Fitness::kDown; }

// The replica that reads by zone use is not the one that they would use if all were well.
bool Suboptimal(const ShardFacts& shard) {
  std::vector<Candidate> ideal = shard.replicas;
  for (Candidate& c : ideal) c.fitness = Fitness::kHealthy;
  return ChooseReplica(shard.replicas, v1::MODE_RO, 0, {}) !=
         ChooseReplica(ideal, v1::MODE_RO, 0, {});
}

void AddShard(const ShardFacts& shard, const AlertBounds& bounds, std::vector<RouterAlert>* out) {
  const auto leader = std::find_if(shard.replicas.begin(), shard.replicas.end(),
                                   [](const Candidate& r) { return r.leader; });
  if (leader == shard.replicas.end()) {
    out->push_back(
        AlertOf(AlertCode::kMissingMaster, "no leader of shard " + shard.name + " is known"));
  } else if (!Answers(*leader)) {
    out->push_back(AlertOf(AlertCode::kUnreachableMaster, "leader " + leader->name + " of shard " +
                                                              shard.name + " is not responding"));
  }
  for (const Candidate& r : shard.replicas) {
    if (!Answers(r)) {
      out->push_back(
          AlertOf(AlertCode::kUnreachableReplica,
                  "replica " + r.name + " of shard " + shard.name + " is not responding"));
    }
    if (r.fitness == Fitness::kLagging) {
      out->push_back(AlertOf(AlertCode::kHighReplicationLag,
                             "replica " + r.name + " of shard " + shard.name +
                                 " is lagging and serves reads only if no other replica responds"));
    }
  }
  if (std::none_of(shard.replicas.begin(), shard.replicas.end(), Answers)) {
    out->push_back(AlertOf(AlertCode::kUnreachableReplicaset,
                           "no replica of shard " + shard.name + " is responding"));
  } else if (Suboptimal(shard)) {
    out->push_back(AlertOf(AlertCode::kSuboptimalReplica,
                           "reads of shard " + shard.name + " do not go to the nearest replica"));
  }
  if (shard.feed_down && *shard.feed_down >= bounds.feed) {
    out->push_back(
        AlertOf(AlertCode::kFeedInterrupted,
                "the bucket feed of shard " + shard.name +
                    " is down: moved buckets are discovered only through rejected calls"));
  }
}

}  // namespace

std::vector<RouterAlert> RouterAlerts(const RouterFacts& facts, const AlertBounds& bounds) {
  std::vector<RouterAlert> out;
  if (!facts.loaded) {
    out.push_back(
        AlertOf(AlertCode::kNoTopology, "no topology is loaded: the router cannot serve requests"));
  }
  for (const ShardFacts& shard : facts.shards) AddShard(shard, bounds, &out);
  if (facts.unknown_buckets != 0 && facts.lost && *facts.lost >= bounds.lost) {
    out.push_back(AlertOf(AlertCode::kLostBuckets,
                          fmt::format("{} buckets have no owner although every shard has reported",
                                      facts.unknown_buckets)));
  } else if (facts.unknown_buckets != 0) {
    out.push_back(
        AlertOf(AlertCode::kUnknownBuckets,
                fmt::format("the owners of {} buckets are not known", facts.unknown_buckets)));
  }
  for (const std::string& text : facts.doubled) {
    out.push_back(AlertOf(AlertCode::kDoubledBuckets, "two shards claim bucket " + text));
  }
  for (const std::string& text : facts.quarantined) {
    out.push_back(AlertOf(AlertCode::kQuarantinedBuckets, "bucket " + text + " is quarantined"));
  }
  for (const std::string& text : facts.stuck) {
    out.push_back(AlertOf(AlertCode::kStuckTransfer,
                          "bucket " + text + " is not accepting writes: its transfer is stuck"));
  }
  for (const std::string& limit : facts.rejecting) {
    out.push_back(AlertOf(AlertCode::kWritesRejected,
                          "the router is rejecting calls at its limit on " + limit));
  }
  if (!facts.invalid_config.empty()) {
    out.push_back(AlertOf(AlertCode::kInvalidCfg, facts.invalid_config));
  }
  if (facts.newer_topology > facts.topology_version) {
    out.push_back(AlertOf(AlertCode::kStaleTopology,
                          fmt::format("topology {} is loaded, storages have {}",
                                      facts.topology_version, facts.newer_topology)));
  }
  std::sort(out.begin(), out.end(), [](const RouterAlert& a, const RouterAlert& b) {
    return std::tie(a.code, a.text) < std::tie(b.code, b.text);
  });
  return out;
}

Severity StatusOf(const std::vector<RouterAlert>& alerts) {
  Severity worst = Severity::kGreen;
  for (const RouterAlert& alert : alerts) worst = std::max(worst, alert.severity);
  return worst;
}

std::vector<std::string> RouterAlertCodes() {
  std::vector<std::string> codes;
  for (const AlertKind& kind : kAlertKinds) {
    if (kind.at_router != kNotRaised) codes.emplace_back(kind.name);
  }
  return codes;
}

}  // namespace etalon::router
