#include "router/node/topology_fetcher.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace etalon::router {

namespace {

constexpr Duration kFetchGap = std::chrono::milliseconds(200);

}  // namespace

void TopologyFetcher::NoteTopologyVersion(const NodeName& from, std::uint64_t version) {
  if (version <= topology_.version().value()) return;
  if (newer_topology_ <= topology_.version().value()) newer_since_ = now();
  newer_topology_ = std::max(newer_topology_, version);
  if (now() >= next_fetch_) FetchFrom(from);
}

void TopologyFetcher::AskTopology(const Health& health) {
  if (now() < next_fetch_) return;
  std::vector<NodeName> answering;
  for (const auto& [uid, shard] : topology_.directory()->shards()) {
    for (const Candidate& c : health.Candidates(uid)) {
      if (c.fitness != Fitness::kDown) answering.push_back(c.name);
    }
  }
  if (!answering.empty()) FetchFrom(answering[fetch_turn_++ % answering.size()]);
}

void TopologyFetcher::FetchFrom(const NodeName& replica) {
  next_fetch_ = now() + env_.random.Between(kFetchGap / 2, kFetchGap);
  v1::NodeMessage message;
  message.mutable_fetch_topology()->set_have(topology_.version().value());
  (void)sender_.Send(replica, std::move(message));
}

}  // namespace etalon::router
