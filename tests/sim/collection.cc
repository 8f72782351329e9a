#include "sim/collection.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/check.h"
#include "proto/wire.h"

namespace etalon::sim {

namespace {

constexpr Duration kAskAgain = std::chrono::seconds(2);
constexpr Duration kNextRouter = std::chrono::milliseconds(30);

}  // namespace

storage::NodeOptions SmallStorage() {
  storage::NodeOptions options;
  options.log_segment_bytes = 64u << 10;
  options.reserve_bytes = 1u << 20;
  options.raft.keep_log_for = std::chrono::seconds(5);  // So that scenarios reach snapshots.
  return options;
}

std::vector<NodeName> Collection::storages() const {
  std::vector<NodeName> out;
  for (int shard : shards()) {
    const auto& names = StoragesOf(shard);
    out.insert(out.end(), names.begin(), names.end());
  }
  return out;
}

int Collection::ShardOf(const NodeName& storage) const {
  for (int shard : shards()) {
    const auto& names = StoragesOf(shard);
    if (std::find(names.begin(), names.end(), storage) != names.end()) return shard;
  }
  return -1;
}

storage::Node* Collection::storage(const NodeName& name) const {
  for (int shard : shards()) {
    const auto& names = StoragesOf(shard);
    for (std::size_t i = 0; i < names.size(); ++i) {
      if (names[i] == name) return NodesOf(shard)[i];
    }
  }
  return nullptr;
}

std::optional<std::size_t> Collection::LeadingReplica(int shard) const {
  const auto& nodes = NodesOf(shard);
  std::optional<std::size_t> best;
  Term term;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const storage::Node* node = nodes[i];
    if (node == nullptr || node->shard() == nullptr || !node->shard()->is_leader()) continue;
    const Term t = node->shard()->replica().status().term;
    if (!best || t > term) best = i, term = t;
  }
  return best;
}

std::optional<NodeName> Collection::LeaderOf(int shard) const {
  const auto leader = LeadingReplica(shard);
  return leader ? std::optional(StoragesOf(shard)[*leader]) : std::nullopt;
}

const bucket::StateMachine* Collection::LeaderState(int shard) const {
  const auto leader = LeadingReplica(shard);
  return leader ? &NodesOf(shard)[*leader]->shard()->state() : nullptr;
}

NodeName Collection::AnyRouter() {
  const auto& all = routers();
  return all.empty() ? NodeName() : all[world().random().Below(all.size())];
}

std::optional<v1::ClientResponse> Collection::AskRouter(const NodeName& router,
                                                        v1::ClientRequest request, Duration limit) {
  auto answer = std::make_shared<std::optional<v1::ClientResponse>>();
  const SteadyTime end = world().now() + limit;
  while (!*answer && world().now() < end) {
    Client(router, request, [answer](const v1::ClientResponse& a) {
      if (a.status().reason() != v1::REASON_OUTCOME_UNKNOWN) *answer = a;  // its stream broke
    });
    world().RunUntil([&] { return answer->has_value(); }, kAskAgain);
  }
  return *answer;
}

void Collection::Call(v1::ClientRequest request, ClientDone done) {
  ETALON_CHECK(request.call().timeout_millis() > 0, "a call without a deadline");
  const SteadyTime end = world().now() + std::chrono::milliseconds(request.call().timeout_millis());
  Try(request, end, done);
}

void Collection::Try(const v1::ClientRequest& request, SteadyTime end, const ClientDone& done) {
  const auto settle = [this, request, end, done](const v1::ClientResponse& answer) {
    // What a router says of the call is the answer; what is said in place of one is not.
    if (answer.status().code() == 0 || world().now() + kNextRouter >= end) return done(answer);
    world().After(kNextRouter, [this, request, end, done] { Try(request, end, done); });
  };
  const NodeName router = AnyRouter();
  if (router.empty()) {
    v1::ClientResponse nobody;
    *nobody.mutable_status() =
        ToProto(Unavailable(Reason::kOutcomeUnknown, "there is no router to ask"));
    return settle(nobody);
  }
  v1::ClientRequest now = request;
  now.mutable_call()->set_timeout_millis(static_cast<std::uint32_t>(
      std::chrono::ceil<std::chrono::milliseconds>(end - world().now()).count()));
  Client(router, std::move(now), settle);
}

}  // namespace etalon::sim
