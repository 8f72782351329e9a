#include "operator/plan/balance.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "operator/plan/facts.h"
#include "operator/plan/move_speed.h"
#include "placement/etalon.h"
#include "placement/split.h"

namespace etalon::controller {
namespace {

// Whether the shard has, or is to have, a share of the buckets.
bool HasShare(const ShardView& shard) {
  return shard.role == Role::kNew || shard.role == Role::kKeep || shard.role == Role::kVictim;
}

// The rebalancer applies the same rules: see engine/balance/standings.cc.
std::map<ShardUid, ShardStanding> RateBuckets(const CollectionSpec& spec, const View& view) {
  if (!complete(view)) return {};
  std::vector<placement::ShardLoad> loads;
  for (const ShardView& shard : view.shards()) {
    if (!HasShare(shard)) continue;
    placement::ShardLoad& load = loads.emplace_back();
    load.name = shard.name;
    load.uid = shard.uid;
    load.weight = SpecifiedWeight(spec, shard);
    load.locked = IsLocked(spec, shard);
    if (shard.leader != nullptr) {
      load.buckets = view.AtHighestLevel(*shard.leader, OwnedBy(*shard.leader));
      load.pinned = view.AtHighestLevel(*shard.leader, shard.leader->buckets().pinned());
    } else if (shard.role != Role::kNew && !IsJoining(spec, view, shard)) {
      return {};  // Its pins could change every etalon.
    }
  }
  const placement::EtalonResult result = placement::ComputeEtalon(
      std::move(loads), std::uint64_t{view.topology()->bucket_count()} << view.level());
  if (result.state != placement::EtalonState::kOk) return {};
  std::map<ShardUid, ShardStanding> standings;
  for (const placement::ShardEtalon& shard : result.shards) {
    standings[shard.uid] = {static_cast<double>(shard.etalon), shard.disbalance_percent};
  }
  return standings;
}

std::map<ShardUid, ShardStanding> RateBytes(const CollectionSpec& spec, const View& view) {
  std::map<ShardUid, ShardStanding> standings;
  for (const ShardView& shard : view.shards()) {
    if (!HasShare(shard)) continue;
    const v1::InfoResponse* leader = shard.leader;
    if (leader == nullptr || IsJoining(spec, view, shard)) return {};
    if (!leader->has_etalon() || leader->settings_version() != view.settings_version()) continue;
    const auto parts = static_cast<double>(view.AtHighestLevel(*leader, 1));
    standings[shard.uid] = {leader->etalon() * parts, leader->disbalance() * 100};
  }
  return standings;
}

// Adds the open splits to `moves`, and returns their targets.
std::set<ShardUid> CountSplits(const View& view, MovesReport* moves) {
  std::set<ShardUid> targets;
  for (const ShardView& shard : view.shards()) {
    if (shard.declared == nullptr || shard.leader == nullptr) continue;
    const v1::InfoResponse& source = *shard.leader;
    for (const v1::SplitTask& task : source.splits()) {
      if (!IsOpen(task)) continue;
      targets.emplace(task.target());
      if (task.state() != v1::SPLIT_COMMITTED) {
        moves->remaining += view.AtHighestLevel(
            source, placement::SplitSize(OwnedBy(source), source.buckets().pinned()));
        for (const v1::TransferInfo& transfer : source.transfers()) {
          if (transfer.outgoing() && transfer.peer() == task.target())
            moves->bytes += transfer.bytes();
        }
      } else if (const ShardView* target = view.Find(ShardUid(task.target()));
                 target != nullptr && target->leader != nullptr && target->creating()) {
        moves->moved += view.AtHighestLevel(*target->leader, OwnedBy(*target->leader));
        moves->bytes += target->leader->store_bytes();
      }
    }
  }
  return targets;
}

}  // namespace

std::uint32_t SpecifiedWeight(const CollectionSpec& spec, const ShardView& shard) {
  if (shard.role != Role::kKeep && shard.role != Role::kNew) return 0;
  const ShardOverride wish = spec.Override(shard.name);
  return wish.policy == ShardPolicy::kDraining ? 0 : wish.weight;
}

bool IsLocked(const CollectionSpec& spec, const ShardView& shard) {
  const bool stays = shard.role == Role::kKeep || shard.role == Role::kNew;
  return HasDivergedReplica(shard) ||
         (stays && spec.Override(shard.name).policy == ShardPolicy::kLocked);
}

bool IsJoining(const CollectionSpec& spec, const View& view, const ShardView& shard) {
  const bool is_new = shard.role == Role::kNew || (shard.role == Role::kKeep && shard.creating());
  return is_new && complete(view) && shard.weight() == 0 && MayTakeBuckets(spec, shard);
}

Standings RateShards(const CollectionSpec& spec, const View& view) {
  Standings standings;
  standings.shards = spec.rebalancing.balance_by == BalanceBy::kBytes ? RateBytes(spec, view)
                                                                      : RateBuckets(spec, view);
  // A shard without a leader may have received its half of a split.
  std::erase_if(standings.shards, [&](const auto& entry) {
    const ShardView& shard = *view.Find(entry.first);
    return shard.leader == nullptr && shard.has_history;
  });
  if (standings.shards.empty() ||
      std::ssize(standings.shards) < std::ranges::count_if(view.shards(), HasShare)) {
    return standings;
  }
  double& largest = standings.largest_percent.emplace(0);
  for (const auto& [uid, shard] : standings.shards) {
    largest = std::max(largest, shard.disbalance_percent);
  }
  return standings;
}

std::optional<MovesReport> CountMoves(const CollectionSpec& spec, const Observed& seen,
                                      const View& view) {
  MovesReport moves;
  const std::set<ShardUid> targets = CountSplits(view, &moves);
  std::vector<ShardUid> waiting;
  for (const ShardView& shard : view.shards()) {
    if (IsJoining(spec, view, shard) && !targets.contains(shard.uid)) waiting.push_back(shard.uid);
  }
  if (!waiting.empty()) {
    const std::map<ShardUid, ShardStanding> shares = RateBuckets(spec, view);
    if (shares.empty()) return std::nullopt;
    for (const ShardUid uid : waiting) {
      // If there are too few buckets, a split divides one.
      moves.remaining += static_cast<std::uint64_t>(std::max(1.0, shares.at(uid).etalon));
    }
  }
  const bool adds_shards = !targets.empty() || !waiting.empty();
  const v1::RebalancerStateResponse* state = seen.rebalancer.get();
  const bool responds = state != nullptr && state->runs_here();
  if (!responds && !adds_shards) return std::nullopt;
  // An idle rebalancer still has the totals of the previous resharding.
  if (responds && (!adds_shards || state->remaining() > 0)) {
    moves.moved += state->moved();
    moves.remaining += state->remaining();
    moves.bytes += state->bytes();
    for (const auto& [reason, count] : state->failed()) moves.failed += count;
  }
  moves.planned = moves.moved + moves.remaining;
  std::vector<const v1::InfoResponse*> leaders;
  for (const ShardView& shard : view.shards()) {
    if (shard.leader != nullptr) leaders.push_back(shard.leader);
  }
  if (moves.remaining > 0) {
    moves.speed =
        MeasureMoves(leaders, responds ? *state : v1::RebalancerStateResponse::default_instance());
  }
  return moves;
}

}  // namespace etalon::controller
