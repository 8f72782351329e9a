#include "operator/plan/leader_balance.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "operator/plan/leaders.h"

namespace etalon::controller {
namespace {

// Each transfer delays the writes of its shard for a moment.
constexpr std::size_t kTransfersPerRound = 16;
// A transfer is planned again in each round while it is under way.
constexpr Duration kTransferTime = std::chrono::seconds(5);
constexpr Duration kRestAfterAsking = std::chrono::minutes(10);

std::string LifeOf(const std::string& replica, const Process& process) {
  return replica + "/" + process.instance;
}

bool HasDeclined(const Observed& seen, const ReplicaView& replica, SteadyTime now) {
  const auto asked = seen.last.asked_to_lead.find(LifeOf(replica.name, replica.seen->process));
  return asked != seen.last.asked_to_lead.end() && now - asked->second >= kTransferTime;
}

struct Leadership {
  ShardUid shard;
  std::map<std::string, std::string> successors;  // The replicas that could take over, by node.
};

using LeadersByNode = std::map<std::string, std::vector<Leadership>>;

struct LeaderMove {
  std::string from;
  std::size_t position = 0;  // Among the leaders of `from`.
  std::string to;
};

bool MayTakeOver(const CollectionSpec& spec, const View& view, const ShardView& shard,
                 const ReplicaView& replica) {
  const std::string& leader = shard.leader->replica();
  if (!replica.formed() || !replica.seen->process.host.usable) return false;
  const bool leaves_zone = !spec.leader_zone.empty() &&
                           shard.Find(leader)->seen->process.zone == spec.leader_zone &&
                           replica.seen->process.zone != spec.leader_zone;
  const auto is_it = [&](const v1::MemberInfo& member) { return member.name() == replica.name; };
  return !leaves_zone && Successor(view, *shard.leader, is_it) != nullptr &&
         view.RouterWithOnly(leader, replica.name).empty();
}

// Empty while any shard is not at rest. A transfer of leadership would interrupt its moves.
LeadersByNode FindLeaders(const CollectionSpec& spec, const Observed& seen, const View& view,
                          SteadyTime now) {
  LeadersByNode nodes;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr) continue;
    const ReplicaView* leader =
        shard.leader == nullptr ? nullptr : shard.Find(shard.leader->replica());
    if (leader == nullptr || !shard.leader->transfers().empty()) return {};
    Leadership leadership{shard.uid, {}};
    for (const ReplicaView& replica : shard.replicas) {
      if (!MayTakeOver(spec, view, shard, replica) || HasDeclined(seen, replica, now)) continue;
      leadership.successors.emplace(replica.seen->process.host.name, replica.name);
      nodes.try_emplace(replica.seen->process.host.name);
    }
    nodes[leader->seen->process.host.name].push_back(std::move(leadership));
  }
  return nodes;
}

// Returns the last transfer of a shortest chain from a node with `load` leaders to one with at
// least two fewer. That makes the chain shorter, so repeating it comes to an end.
std::optional<LeaderMove> FindMove(const LeadersByNode& nodes, std::size_t load) {
  std::deque<std::string> queue;
  for (const auto& [node, leaders] : nodes) {
    if (leaders.size() == load) queue.push_back(node);
  }
  std::set<std::string> visited(queue.begin(), queue.end());
  for (; !queue.empty(); queue.pop_front()) {
    const std::vector<Leadership>& leaders = nodes.at(queue.front());
    for (std::size_t i = 0; i < leaders.size(); ++i) {
      for (const auto& [node, replica] : leaders[i].successors) {
        if (nodes.at(node).size() + 2 <= load) return LeaderMove{queue.front(), i, node};
        if (visited.insert(node).second) queue.push_back(node);
      }
    }
  }
  return std::nullopt;
}

std::optional<LeaderMove> FindMove(const LeadersByNode& nodes) {
  std::set<std::size_t, std::greater<>> loads;
  for (const auto& [node, leaders] : nodes) loads.insert(leaders.size());
  for (const std::size_t load : loads) {
    if (load < *loads.rbegin() + 2) break;
    if (auto move = FindMove(nodes, load)) return move;
  }
  return std::nullopt;
}

}  // namespace

Steps BalanceLeaders(const CollectionSpec& spec, const Observed& seen, const View& view,
                     SteadyTime now) {
  Steps steps;
  const v1::RebalancerStateResponse* rebalancer = seen.rebalancer.get();
  if (!seen.usable_nodes || (rebalancer != nullptr && rebalancer->remaining() > 0)) return steps;
  LeadersByNode nodes = FindLeaders(spec, seen, view, now);
  std::set<ShardUid> moved;
  while (moved.size() < kTransfersPerRound) {
    const std::optional<LeaderMove> move = FindMove(nodes);
    if (!move) break;
    std::vector<Leadership>& from = nodes.at(move->from);
    const auto leadership = from.begin() + static_cast<std::ptrdiff_t>(move->position);
    if (!moved.insert(leadership->shard).second) break;
    steps.Do(TransferLeader{leadership->shard, leadership->successors.at(move->to)});
    nodes.at(move->to).push_back(std::move(*leadership));
    from.erase(leadership);
  }
  return steps;
}

std::map<std::string, SteadyTime> AskedToLead(const Observed& seen,
                                              const std::vector<Action>& actions, SteadyTime now) {
  std::map<std::string, SteadyTime> asked = seen.last.asked_to_lead;
  std::erase_if(asked, [now](const auto& one) { return now - one.second >= kRestAfterAsking; });
  for (const Action& action : actions) {
    const auto* transfer = std::get_if<TransferLeader>(&action);
    if (transfer == nullptr || !seen.storages.value().contains(transfer->to)) continue;
    asked.emplace(LifeOf(transfer->to, seen.storages.value().at(transfer->to).process), now);
  }
  return asked;
}

}  // namespace etalon::controller
