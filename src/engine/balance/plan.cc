// The rebalancer's plan: from reports to etalons to orders.
#include <set>
#include <utility>

#include "engine/balance/rebalancer.h"
#include "placement/modulus.h"
#include "placement/moves.h"
#include "proto/wire.h"

namespace etalon::balance {
namespace {

// Where each transfer is counted once everything that runs has ended. A transfer that both sides
// report counts once; one past its commit point that the target does not report any more is in the
// target's own count already; one that the target alone reports is still in the source's if not all
// of it has arrived: it has just begun, or was given up.
struct Flows {
  std::map<ShardUid, std::uint64_t> leaving;   // still in the source's count
  std::map<ShardUid, std::uint64_t> arriving;  // not in the target's count yet
};

std::uint64_t Surplus(const placement::ShardLoad& load, std::uint64_t etalon) {
  return load.locked ? 0 : load.buckets - std::min(load.buckets, etalon);
}

bool IsDraining(const placement::ShardLoad& load) { return load.weight == 0 && load.buckets > 0; }

}  // namespace

std::vector<placement::ShardLoad> Rebalancer::Loads(std::uint8_t level,
                                                    std::uint64_t* unheard) const {
  Flows flows;
  std::set<TransferId> before_sent;  // counted by what their source reports
  std::set<TransferId> sent;
  for (const auto& [uid, shard] : shards_) {
    if (!shard.report) continue;
    const unsigned up = level - shard.report->level();
    for (const v1::BalanceFlow& flow : shard.report->outgoing()) {
      const TransferId id = FromProto(flow.id());
      (flow.sent() ? sent : before_sent).insert(id);
      if (flow.sent()) continue;
      flows.leaving[uid] += flow.buckets() << up;
      flows.arriving[ShardUid(flow.target())] += flow.buckets() << up;
    }
  }
  for (const auto& [uid, shard] : shards_) {
    if (!shard.report) continue;
    for (const v1::BalanceFlow& flow : shard.report->incoming()) {
      const TransferId id = FromProto(flow.id());
      if (before_sent.count(id) != 0 || (!flow.sent() && sent.count(id) == 0)) continue;
      flows.arriving[uid] += flow.buckets() << (level - shard.report->level());
    }
  }
  std::uint64_t heard = 0;
  std::vector<placement::ShardLoad> loads;
  for (const auto& [uid, shard] : shards_) {
    placement::ShardLoad load;
    load.name = shard.name;
    load.uid = uid;
    load.weight = shard.weight;
    load.locked = shard.locked || shard.splitting() || shard.joining();
    load.buckets = flows.arriving.count(uid) != 0 ? flows.arriving.at(uid) : 0;
    if (shard.report) {
      const unsigned up = level - shard.report->level();
      load.pinned = shard.report->pinned() << up;
      load.buckets += shard.report->buckets() << up;
      const auto leaving = flows.leaving.find(uid);
      if (leaving != flows.leaving.end()) {
        load.buckets -= std::min(load.buckets, leaving->second);
      }
    }
    heard += load.buckets;
    loads.push_back(std::move(load));
  }
  const std::uint64_t all = placement::Modulus(state_.bucket_count(), level);
  *unheard = all - std::min(all, heard);
  return loads;
}

void Rebalancer::Plan() {
  blocked_moves_ = 0;
  // A lock that the settings do not have comes from older ones or from a split, and will end.
  const bool conclusive = std::all_of(shards_.begin(), shards_.end(), [](const auto& entry) {
    const Shard& shard = entry.second;
    return shard.report && !shard.splitting();
  });
  judged_settings_ = conclusive ? state_.settings().version() : 0;
  const std::uint8_t level = HighestLevel();
  std::uint64_t unheard = 0;
  const std::vector<placement::ShardLoad> loads = Loads(level, &unheard);

  // What nobody has reported is with the shards that did not answer: as free buckets of one, as
  // pinned ones of each, or behind a lock. The etalon of everybody else lies between what these
  // extremes give.
  std::vector<std::vector<placement::ShardLoad>> guesses;
  for (std::size_t i = 0; i < loads.size(); ++i) {
    if (shards_.at(loads[i].uid).report) continue;
    if (guesses.empty() && !loads[i].locked) {
      guesses.push_back(loads);
      guesses.back()[i].buckets += unheard;
    }
    guesses.push_back(loads);
    guesses.back()[i].buckets += unheard;
    if (!loads[i].locked) guesses.back()[i].pinned = guesses.back()[i].buckets;
  }
  const bool everybody_known = guesses.empty();
  if (everybody_known) guesses.push_back(loads);

  const placement::EtalonResult first = placement::ComputeEtalon(guesses.front());
  if (CannotPlan(first.state)) {
    moving_ = false;
    return GiveOrders(level, {}, {});
  }
  // An abandoned shard's buckets will fill its replacement, so moving others there would be wasted.
  if (everybody_known && unheard > 0 && !moving_ && !state_.topology().removed_shards().empty() &&
      std::none_of(loads.begin(), loads.end(), IsDraining)) {
    judged_settings_ = 0;
    Show("WAITING", std::to_string(unheard) + " buckets have no owner");
    return GiveOrders(level, {}, {});
  }
  if (const std::vector<ShardFacts> facts = Facts(); BalancesByBytes(state_.settings(), facts)) {
    Execute(level,
            byte_steps_.Decide({now_, state_.settings(), facts, level, moving_, conclusive}));
    if (!moving_ || shown_state_ != "WAITING") return;
    for (const placement::ShardLoad& load : loads) {
      const Shard& shard = shards_.at(load.uid);
      if (shard.planned) blocked_moves_ += Surplus(load, *shard.planned);
    }
    return;
  }
  std::map<ShardUid, Bounds> bounds;
  double worst = 0;
  for (const placement::ShardEtalon& e : first.shards) {
    bounds[e.uid] = {e.etalon, e.etalon};
    Shard& shard = shards_.at(e.uid);
    if (!shard.report) continue;
    shard.planned = e.etalon;
    worst = std::max(worst, e.disbalance_percent);
  }
  for (std::size_t g = 1; g < guesses.size(); ++g) {
    for (const placement::ShardEtalon& e : placement::ComputeEtalon(guesses[g]).shards) {
      bounds[e.uid].keep = std::max(bounds[e.uid].keep, e.etalon);
      bounds[e.uid].limit = std::min(bounds[e.uid].limit, e.etalon);
    }
  }

  std::vector<placement::MoveShard> movers;
  std::map<std::string, ShardUid> by_name;
  std::string waits_for;
  bool at_etalon = everybody_known;
  std::uint64_t unrouted = 0;
  for (const placement::ShardLoad& load : guesses.front()) {
    const Shard& shard = shards_.at(load.uid);
    const Bounds& b = bounds[load.uid];
    const bool silent = Silent(shard);
    placement::MoveShard mover;
    mover.name = load.name;
    mover.buckets = load.buckets;
    mover.etalon = load.buckets > b.keep ? b.keep : std::max(load.buckets, b.limit);
    mover.pinned = load.pinned;
    mover.locked = load.locked || silent || !shard.report;
    by_name[load.name] = load.uid;
    if (silent) {
      waits_for += (waits_for.empty() ? "" : ", ") + load.name + " is unresponsive";
    }
    if (!load.locked && mover.buckets != b.keep) at_etalon = false;
    if (shard.report) {
      unrouted += Surplus(load, b.keep);
      mover.sending = shard.report->sending();
      mover.receiving = shard.report->receiving();
    }
    movers.push_back(std::move(mover));
  }

  const double threshold = state_.settings().disbalance_threshold_percent();
  std::map<ShardUid, std::map<ShardUid, std::uint64_t>> routes;
  if (moving_ || worst > threshold) {
    placement::MoveLimits limits;
    const v1::Settings& settings = state_.settings();
    if (settings.max_sending() != 0) limits.max_sending = settings.max_sending();
    if (settings.max_receiving() != 0) limits.max_receiving = settings.max_receiving();
    limits.disbalance_threshold_percent = 0;
    for (const placement::Route& route : placement::PlanRoutes(movers, limits)) {
      routes[by_name.at(route.source)][by_name.at(route.target)] = route.count;
      unrouted -= std::min<std::uint64_t>(unrouted, route.count);
    }
  }
  if (!routes.empty() && !moving_) BeginCampaign();
  if (unrouted > 0 && !waits_for.empty() && (moving_ || worst > threshold)) {
    if (!moving_) campaign_.Clear();
    blocked_moves_ = unrouted;
  }
  GiveOrders(level, bounds, routes);

  bool unsettled = false;
  for (const auto& [uid, shard] : shards_) unsettled |= shard.report && shard.report->unsettled();
  if (!routes.empty() || OrdersOut()) {
    Show("MOVING",
         waits_for.empty() ? "" : "moving buckets between responsive shards only; " + waits_for);
  } else if (!waits_for.empty() && !at_etalon && (moving_ || worst > threshold)) {
    Show("WAITING", waits_for);
  } else if (unsettled && moving_) {
    Show("MOVING", "waiting for the last transfers to finish");
  } else {
    Show("BALANCED", at_etalon ? "" : "the disbalance is within the threshold");
    moving_ = false;
  }
}

void Rebalancer::Execute(std::uint8_t level, const ByteSteps::Decision& decision) {
  if (decision.cancels_orders) GiveOrders(level, {}, {});
  if (!decision.orders.empty() && !moving_) BeginCampaign();
  for (const auto& [uid, order] : decision.orders) {
    NewOrder(shards_.at(uid), order.level());
    shards_.at(uid).order.MergeFrom(order);
  }
  for (const auto& [uid, etalon] : decision.etalons) shards_.at(uid).planned = etalon;
  standings_.OnBytePlan(ShardViews(), level, decision);
  if (!decision.state.empty()) Show(decision.state, decision.explanation);
  if (decision.retry_at) PlanBy(*decision.retry_at);
  if (decision.is_verdict) {
    moving_ = false;
  } else {
    judged_settings_ = 0;
  }
}

bool Rebalancer::CannotPlan(placement::EtalonState state) {
  transfer::Output told;
  std::string why;
  // A shard reports itself as locked while it takes part in a split, which ends by itself.
  const auto splitting = std::find_if(shards_.begin(), shards_.end(),
                                      [](const auto& entry) { return entry.second.splitting(); });
  const bool waits = state != placement::EtalonState::kOk && splitting != shards_.end();
  if (waits) Show("WAITING", splitting->second.name + " is part of a split");
  switch (waits ? placement::EtalonState::kOk : state) {
    case placement::EtalonState::kOk:
      alerts_.ClearAll("weights", &told);
      break;
    case placement::EtalonState::kAllWeightsZero:
      why = "every unlocked shard has weight 0, so no buckets can move. Give one a positive weight";
      Show("ALL_WEIGHTS_ZERO", why);
      alerts_.Raise(AlertCode::kAllWeightsZero, "weights", why, &told);
      alerts_.Clear(AlertCode::kAllShardsLocked, "weights", &told);
      break;
    case placement::EtalonState::kAllLocked:
      why =
          "every shard is locked, so no buckets can move. Unlock the shards that may receive "
          "buckets";
      Show("ALL_LOCKED", why);
      alerts_.Raise(AlertCode::kAllShardsLocked, "weights", why, &told);
      alerts_.Clear(AlertCode::kAllWeightsZero, "weights", &told);
      break;
  }
  for (const auto& [uid, shard] : shards_) {
    const bool away = shard.silent_since != SteadyTime::max() &&
                      now_ - shard.silent_since >= options_.unreachable_after;
    if (away) {
      alerts_.Raise(
          AlertCode::kRebalancerShardUnreachable, shard.name,
          shard.name + " is not responding to the rebalancer; its buckets will not be moved",
          &told);
    } else {
      alerts_.Clear(AlertCode::kRebalancerShardUnreachable, shard.name, &told);
    }
  }
  Tell(std::move(told));
  return state != placement::EtalonState::kOk;
}

void Rebalancer::BeginCampaign() {
  moving_ = true;
  campaign_began_ = now_;
  campaign_.Clear();
}

void Rebalancer::NewOrder(Shard& shard, std::uint32_t level) {
  shard.order.Clear();
  shard.order.set_number(next_number_++);
  shard.order.set_first(first_number_);
  shard.order.set_settings_version(state_.settings().version());
  shard.order.set_level(level);
  shard.taken = false;
  shard.finished = false;
  shard.resend.Reset();
  shard.order_at = now_;
}

void Rebalancer::GiveOrders(std::uint8_t level, const std::map<ShardUid, Bounds>& bounds,
                            const std::map<ShardUid, std::map<ShardUid, std::uint64_t>>& routes) {
  for (auto& [uid, shard] : shards_) {
    const auto mine = routes.find(uid);
    if (mine == routes.end() && shard.finished) continue;  // nothing to do, nothing to cancel
    NewOrder(shard, level);
    if (mine != routes.end()) {
      shard.order.set_keep(bounds.at(uid).keep);
      for (const auto& [target, count] : mine->second) {
        v1::BalanceRoute& route = *shard.order.add_routes();
        route.set_target(target.value());
        route.set_count(count);
        route.set_limit(bounds.at(target).limit);
      }
    }
  }
}

}  // namespace etalon::balance
