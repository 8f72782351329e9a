// Balancing by bytes proceeds in steps: measure, plan, and execute the orders to their end. Sizes
// are unreliable while buckets move, so no plan is made during a step. The next one corrects its
// errors.
#include <set>
#include <utility>

#include "engine/balance/byte_plan.h"
#include "engine/balance/rebalancer.h"

namespace etalon::balance {
namespace {

constexpr double kMinByteThreshold = 0.1;
// Moves that have started continue to this disbalance, so that they end well within the threshold.
constexpr double kByteGoal = 0.04;
// Estimates that never settle must not keep buckets moving.
constexpr int kMaxByteSteps = 8;
constexpr Duration kAwaitSizes = std::chrono::seconds(1);

double ByteDisbalancePercent(double bytes, double planned) {
  return placement::DisbalancePercent(static_cast<std::uint64_t>(bytes),
                                      static_cast<std::uint64_t>(planned));
}

}  // namespace

double ByteThreshold(const v1::Settings& settings) {
  if (!settings.balance_by_bytes()) return 0;
  return std::max(kMinByteThreshold, settings.disbalance_threshold_percent() / 100);
}

bool Rebalancer::BalancesByBytes() const {
  // A leader of version 0.2.0 stores the setting but measures nothing.
  return state_.settings().balance_by_bytes() &&
         std::none_of(shards_.begin(), shards_.end(), [this](const auto& entry) {
           const auto& report = entry.second.report;
           return report && report->settings_version() == state_.settings().version() &&
                  !report->has_measured();
         });
}

void Rebalancer::PlanByBytes(std::uint8_t level) {
  // Another step may follow even if every shard holds its etalon, so only BALANCED is a verdict.
  const std::uint64_t judged = judged_settings_;
  if (moving_ || reconfigured_) judged_settings_ = 0;
  if (std::string premises = StepPremises(); premises != step_premises_) {
    step_premises_ = std::move(premises);
    GiveOrders(level, {}, {});
  }
  if (OrdersOut()) return FollowStep(level);
  if (!HasSizes()) return;

  std::vector<SizedShard> sized;
  sized.reserve(shards_.size());
  for (const auto& [uid, shard] : shards_) {
    sized.push_back(
        {shard.weight, shard.locked || shard.report->locked() ? nullptr : &*shard.report});
  }
  const BytePlan plan = PlanBytes(sized, level);
  const bool moves = JudgeBytes(plan);
  bool uneven = false;
  std::size_t i = 0;
  for (auto& [uid, shard] : shards_) {
    if (moves && sized[i].report != nullptr) {
      shard.plan.etalon = plan.shards[i].buckets;
    } else if (shard.report) {
      shard.plan.etalon = shard.report->buckets() << (level - shard.report->level());
    }
    uneven = uneven || shard.uneven_since;
    ++i;
  }
  TellEtalons(level);
  if (moves) return BeginStep(plan);
  Show("BALANCED", uneven
                       ? "the disbalance of bytes exceeds the threshold; buckets move if it lasts"
                       : "the disbalance of bytes is within the threshold");
  judged_settings_ = judged;
  reconfigured_ = reconfigured_ && judged == 0;
  moving_ = false;
  steps_ = 0;
}

std::string Rebalancer::StepPremises() const {
  std::string text = std::to_string(state_.settings().version());
  for (const auto& [uid, shard] : shards_) {
    if (shard.locked || !shard.report || shard.report->locked() || Silent(shard)) continue;
    // A new leader would execute its order from the start.
    text += ' ' + shard.name + ' ' + std::to_string(peers_.Highest(uid).value());
  }
  return text;
}

void Rebalancer::FollowStep(std::uint8_t level) {
  std::string waits_for;
  for (auto& [uid, shard] : shards_) {
    if (Silent(shard)) waits_for = shard.name + " is unresponsive";
    if (!shard.report || shard.planned_bytes == 0) continue;
    const auto buckets = shard.report->buckets() << (level - shard.report->level());
    shard.plan.disbalance_percent = ByteDisbalancePercent(
        static_cast<double>(shard.report->store_bytes()) + padding_ * static_cast<double>(buckets),
        shard.planned_bytes);
  }
  TellEtalons(level);
  Show("MOVING", waits_for);
}

bool Rebalancer::HasSizes() {
  for (const auto& [uid, shard] : shards_) {
    if (shard.locked || (shard.report && shard.report->locked())) continue;
    const bool silent = !shard.report || Silent(shard);
    if (!silent && shard.report->measured()) continue;
    // An election or a manual move does not revoke the last verdict.
    if (!moving_ && !reconfigured_) return false;
    Show(moving_ && !silent ? "MOVING" : "WAITING",
         shard.name + (silent                      ? " is unresponsive"
                       : shard.report->unsettled() ? " is finishing its transfers"
                                                   : " is measuring its buckets"));
    if (!silent) PlanBy(now_ + kAwaitSizes);
    return false;
  }
  return true;
}

bool Rebalancer::JudgeBytes(const BytePlan& plan) {
  const double threshold = ByteThreshold(state_.settings());
  padding_ = plan.padding;
  bool due = false;
  auto planned = plan.shards.begin();
  for (auto& [uid, shard] : shards_) {
    shard.planned_bytes = planned->bytes;
    shard.plan.disbalance_percent = ByteDisbalancePercent(planned->bytes_now, planned->bytes);
    const double disbalance = shard.plan.disbalance_percent / 100;
    if (disbalance <= threshold) {
      shard.uneven_since.reset();
    } else if (!shard.uneven_since) {
      shard.uneven_since = now_;
    }
    const bool drains = shard.weight == 0 && planned->bytes < planned->bytes_now;
    const bool starts = shard.uneven_since &&
                        (reconfigured_ || now_ - *shard.uneven_since >= options_.byte_patience);
    due = due || drains || (moving_ ? disbalance > kByteGoal && steps_ < kMaxByteSteps : starts);
    ++planned;
  }
  return due;
}

void Rebalancer::BeginStep(const BytePlan& plan) {
  if (!moving_) BeginCampaign();
  ++steps_;
  judged_settings_ = 0;
  std::vector<Shards::value_type*> entries;
  entries.reserve(shards_.size());
  for (auto& entry : shards_) {
    entry.second.uneven_since.reset();
    entries.push_back(&entry);
  }
  std::set<std::size_t> sources;
  std::set<std::size_t> targets;
  std::map<std::pair<std::size_t, std::size_t>, v1::BalanceRoute*> routes;
  for (const BytePlan::Move& move : plan.moves) {
    // `keep` cannot bound a shard that also receives buckets, so such a move waits for a later
    // step.
    if (targets.contains(move.source) || sources.contains(move.target)) continue;
    targets.insert(move.target);
    Shard& source = entries[move.source]->second;
    if (sources.insert(move.source).second) {
      // The sizes are known only at the source's own level.
      NewOrder(source, source.report->level());
      source.order.set_keep(source.report->buckets());
      for (const std::uint32_t bucket : plan.shards[move.source].large) {
        source.order.add_large(bucket);
      }
    }
    v1::BalanceRoute*& route = routes[{move.source, move.target}];
    if (route == nullptr) route = source.order.add_routes();
    route->set_target(entries[move.target]->first.value());
    route->set_count(route->count() + move.count);
    if (move.large) route->add_named(*move.large);
    source.order.set_keep(source.order.keep() - move.count);
  }
  Show("MOVING", "");
}

}  // namespace etalon::balance
