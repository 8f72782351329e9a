#include "engine/balance/byte_steps.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "placement/etalon.h"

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

bool TakesPart(const ShardFacts& shard) {
  return !shard.locked && !(shard.report && shard.report->locked());
}

std::uint64_t BucketsAtLevel(const v1::BalanceReport& report, std::uint8_t level) {
  return report.buckets() << (level - report.level());
}

// What the orders of a step rely on. They are canceled if it changes.
std::string StepPremises(const ByteSteps::Round& round) {
  std::string text = std::to_string(round.settings.version());
  for (const ShardFacts& shard : round.shards) {
    if (!TakesPart(shard) || !shard.responsive) continue;
    // A new leader would execute its order from the start.
    text += ' ' + shard.name + ' ' + std::to_string(shard.term.value());
  }
  return text;
}

std::map<ShardUid, v1::BalanceOrder> StepOrders(std::span<const ShardFacts> shards,
                                                const BytePlan& plan) {
  std::map<ShardUid, v1::BalanceOrder> orders;
  std::set<std::size_t> targets;
  std::map<std::pair<std::size_t, std::size_t>, v1::BalanceRoute*> routes;
  for (const BytePlan::Move& move : plan.moves) {
    // `keep` cannot bound a shard that also receives buckets, so such a move waits for a later
    // step.
    if (targets.contains(move.source) || orders.contains(shards[move.target].uid)) continue;
    targets.insert(move.target);
    const ShardFacts& source = shards[move.source];
    v1::BalanceOrder& order = orders[source.uid];
    if (order.routes().empty()) {
      // The sizes are known only at the source's own level.
      order.set_level(source.report->level());
      order.set_keep(source.report->buckets());
      for (const std::uint32_t bucket : plan.shards[move.source].large) order.add_large(bucket);
    }
    v1::BalanceRoute*& route = routes[{move.source, move.target}];
    if (route == nullptr) route = order.add_routes();
    route->set_target(shards[move.target].uid.value());
    route->set_count(route->count() + move.count);
    if (move.large) route->add_named(*move.large);
    order.set_keep(order.keep() - move.count);
  }
  return orders;
}

}  // namespace

double ByteThreshold(const v1::Settings& settings) {
  if (!settings.balance_by_bytes()) return 0;
  return std::max(kMinByteThreshold, settings.disbalance_threshold_percent() / 100);
}

bool BalancesByBytes(const v1::Settings& settings, std::span<const ShardFacts> shards) {
  // A leader of version 0.2.0 stores the setting but measures nothing.
  return settings.balance_by_bytes() &&
         std::none_of(shards.begin(), shards.end(), [&](const ShardFacts& shard) {
           return shard.report && shard.report->settings_version() == settings.version() &&
                  !shard.report->has_measured();
         });
}

bool ShareWatcher::Changed(const v1::Settings& settings) {
  if (version_ == settings.version()) return false;
  std::string shares = std::to_string(ByteThreshold(settings));
  if (settings.mode() == v1::REBALANCER_DISABLED) shares += " disabled";
  for (const v1::ShardSettings& shard : settings.shards()) {
    if (shard.locked() || shard.weight() == 0) continue;
    shares += ' ' + std::to_string(shard.uid()) + ' ' + std::to_string(shard.weight());
  }
  const bool changed = version_ && shares != shares_;
  version_ = settings.version();
  shares_ = std::move(shares);
  return changed;
}

void ByteSteps::OnReconfigured() {
  owes_verdict_ = true;
  steps_ = 0;
}

void ByteSteps::OnReport(const v1::BalanceReport& report) {
  // Nothing is persisted, so transfers are the only sign that the previous leader had not finished.
  if (judged_.empty() && report.unsettled() && !report.locked()) skips_wait_ = true;
}

ByteSteps::Decision ByteSteps::Decide(const Round& round) {
  bool executing = false;
  const ShardFacts* unmeasured = nullptr;
  for (const ShardFacts& shard : round.shards) {
    if (!TakesPart(shard)) continue;
    executing = executing || (shard.has_order && shard.responsive);
    if (!unmeasured && !(shard.responsive && shard.report->measured())) unmeasured = &shard;
  }
  Decision decision = executing    ? FollowStep(round)
                      : unmeasured ? AwaitSizes(round, *unmeasured)
                                   : PlanStep(round);
  const std::string previous = std::exchange(premises_, StepPremises(round));
  decision.cancels_orders = previous != premises_;
  return decision;
}

ByteSteps::Decision ByteSteps::FollowStep(const Round& round) const {
  Decision decision;
  decision.state = "MOVING";
  for (const ShardFacts& shard : round.shards) {
    if (!shard.responsive) decision.explanation = shard.name + " is unresponsive";
    const auto judged = judged_.find(shard.uid);
    if (!shard.report || judged == judged_.end() || judged->second.planned_bytes == 0) continue;
    const auto buckets = static_cast<double>(BucketsAtLevel(*shard.report, round.level));
    decision.disbalance_percents[shard.uid] =
        ByteDisbalancePercent(static_cast<double>(shard.report->store_bytes()) + padding_ * buckets,
                              judged->second.planned_bytes);
  }
  return decision;
}

ByteSteps::Decision ByteSteps::AwaitSizes(const Round& round, const ShardFacts& shard) const {
  Decision decision;
  // An election in another shard or a manual move does not revoke the last verdict.
  decision.is_verdict = !round.moving && !owes_verdict_;
  if (decision.is_verdict) return decision;
  decision.state = round.moving && shard.responsive ? "MOVING" : "WAITING";
  decision.explanation = shard.name + (!shard.responsive           ? " is unresponsive"
                                       : shard.report->unsettled() ? " is finishing its transfers"
                                                                   : " is measuring its buckets");
  if (shard.responsive) decision.retry_at = round.now + kAwaitSizes;
  return decision;
}

ByteSteps::Decision ByteSteps::PlanStep(const Round& round) {
  std::vector<SizedShard> sized;
  sized.reserve(round.shards.size());
  for (const ShardFacts& shard : round.shards) {
    sized.push_back({shard.weight, TakesPart(shard) ? shard.report : nullptr});
  }
  const BytePlan plan = PlanBytes(sized, round.level);
  const bool moves = Judge(round, plan);
  Decision decision;
  bool uneven = false;
  bool lock_will_end = false;
  for (std::size_t i = 0; i < round.shards.size(); ++i) {
    const ShardFacts& shard = round.shards[i];
    const BytePlan::Shard& planned = plan.shards[i];
    if (!shard.report) continue;
    decision.etalons[shard.uid] =
        moves && TakesPart(shard) ? planned.buckets : BucketsAtLevel(*shard.report, round.level);
    decision.disbalance_percents[shard.uid] =
        ByteDisbalancePercent(planned.bytes_now, planned.bytes);
    uneven = uneven || judged_.at(shard.uid).uneven_since;
    lock_will_end = lock_will_end || (!shard.locked && shard.report->locked());
  }
  if (moves) {
    ++steps_;
    for (auto& [uid, judged] : judged_) judged.uneven_since.reset();
    decision.state = "MOVING";
    decision.orders = StepOrders(round.shards, plan);
    return decision;
  }
  // Another step may follow even if every shard holds its etalon, so only BALANCED is a verdict.
  decision.is_verdict = true;
  decision.state = "BALANCED";
  decision.explanation =
      uneven ? "the disbalance of bytes exceeds the threshold; buckets move if it lasts"
             : "the disbalance of bytes is within the threshold";
  owes_verdict_ = owes_verdict_ && !round.conclusive;
  // A shard that is being split, or has older settings, has yet to get its new share.
  skips_wait_ = skips_wait_ && lock_will_end;
  steps_ = 0;
  return decision;
}

bool ByteSteps::Judge(const Round& round, const BytePlan& plan) {
  padding_ = plan.padding;
  std::map<ShardUid, Judged> previous = std::exchange(judged_, {});
  bool due = false;
  for (std::size_t i = 0; i < round.shards.size(); ++i) {
    const ShardFacts& shard = round.shards[i];
    const BytePlan::Shard& planned = plan.shards[i];
    const double disbalance = ByteDisbalancePercent(planned.bytes_now, planned.bytes) / 100;
    std::optional<SteadyTime> since;
    if (disbalance > ByteThreshold(round.settings)) {
      since = previous[shard.uid].uneven_since.value_or(round.now);
    }
    judged_[shard.uid] = {planned.bytes, since};
    const bool drains = shard.weight == 0 && planned.bytes < planned.bytes_now;
    // No swing of the sizes explains a shard without buckets.
    const bool starts =
        since && (skips_wait_ || planned.bytes_now == 0 || round.now - *since >= patience_);
    const bool continues = disbalance > kByteGoal && steps_ < kMaxByteSteps;
    due = due || drains || (round.moving ? continues : starts);
  }
  return due;
}

}  // namespace etalon::balance
