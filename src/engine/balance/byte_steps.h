// Balancing by bytes proceeds in steps: measure, plan, and execute the orders to their end. Sizes
// are unreliable while buckets move, so no plan is made during a step. The next one corrects its
// errors.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/time.h"
#include "engine/balance/byte_plan.h"
#include "engine/balance/shard_facts.h"
#include "etalon/v1/topology.pb.h"

namespace etalon::balance {

// The disbalance, as a ratio, above which balancing by bytes starts. 0 if it is turned off.
double ByteThreshold(const v1::Settings& settings);

// Whether the settings ask for it and no leader is too old for it.
bool BalancesByBytes(const v1::Settings& settings, std::span<const ShardFacts> shards);

// Recognizes the settings that ask for another distribution of the bytes.
class ShareWatcher {
 public:
  // Compares with the previous call. The first one returns false.
  bool Changed(const v1::Settings& settings);

 private:
  std::optional<std::uint64_t> version_;
  std::string shares_;
};

// Decides when a step is due, and what its orders are.
class ByteSteps {
 public:
  struct Round {
    SteadyTime now;
    const v1::Settings& settings;
    std::span<const ShardFacts> shards;
    std::uint8_t level = 0;   // The highest of any shard.
    bool moving = false;      // Buckets have been ordered to move since the last BALANCED.
    bool conclusive = false;  // The reports suffice for a verdict on these settings.
  };
  struct Decision {
    std::string_view state;  // Empty if the previous one still holds.
    std::string explanation;
    bool is_verdict = false;  // No further step is known to follow.
    bool cancels_orders = false;
    std::optional<SteadyTime> retry_at;
    std::map<ShardUid, std::uint64_t> etalons;  // At the round's level.
    std::map<ShardUid, double> disbalance_percents;
    std::map<ShardUid, v1::BalanceOrder> orders;  // They lack their numbers and settings version.
  };

  // A disbalance must last for `patience` to start moves.
  explicit ByteSteps(Duration patience) : patience_(patience) {}

  // The settings or the topology have changed, so the last verdict no longer holds.
  void OnReconfigured();
  // The next disbalance was asked for, so its moves start without the wait.
  void OnSharesChanged() { skips_wait_ = true; }
  void OnReport(const v1::BalanceReport& report);

  Decision Decide(const Round& round);

 private:
  struct Judged {
    double planned_bytes = 0;
    std::optional<SteadyTime> uneven_since;
  };

  Decision FollowStep(const Round& round) const;
  Decision AwaitSizes(const Round& round, const ShardFacts& shard) const;
  Decision PlanStep(const Round& round);
  // Records the plan's disbalances, and returns whether they call for its moves now.
  bool Judge(const Round& round, const BytePlan& plan);

  Duration patience_;
  bool owes_verdict_ = true;
  bool skips_wait_ = false;
  int steps_ = 0;  // Since the last verdict or change of the configuration.
  std::string premises_;
  std::map<ShardUid, Judged> judged_;  // Empty until the first plan.
  double padding_ = 0;                 // See BytePlan.
};

}  // namespace etalon::balance
