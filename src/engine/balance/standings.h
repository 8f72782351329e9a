// The etalons and disbalances that the rebalancer reports. They follow from the owned buckets and
// the specified weights, whatever can be moved at the moment.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "common/ids.h"
#include "engine/balance/byte_steps.h"
#include "engine/bucket/state_machine.h"
#include "etalon/v1/admin.pb.h"
#include "etalon/v1/peer.pb.h"

namespace etalon::balance {

// What is reported about a shard. The plan may differ, because it treats the shards of a split as
// locked and buckets in flight as arrived.
struct Standing {
  double etalon = 0;
  double disbalance = 0;  // A ratio.
  bool operator==(const Standing&) const = default;
};

class Standings {
 public:
  // A view of what the rebalancer knows about a shard. It is valid for one call.
  struct Shard {
    ShardUid uid;
    std::string_view name;
    std::uint32_t specified_weight = 0;
    bool locked = false;  // By the settings.
    bool joining = false;
    bool splitting = false;
    bool silent = false;
    const v1::BalanceReport* report = nullptr;  // Null until the first one in this term.
  };

  // `state` must outlive the instance.
  explicit Standings(const bucket::StateMachine& state) : state_(state) {}

  // The rebalancer has stopped.
  void Clear();
  // The settings or the topology have changed. Update must follow.
  void OnReconfigured(bool settings_match_topology);
  // Takes the standings by bytes from a plan that was made at `level`.
  void OnBytePlan(std::span<const Shard> shards, std::uint8_t level,
                  const ByteSteps::Decision& decision);
  // Returns the shards whose standing has changed. `level` is the highest one of any shard.
  std::vector<ShardUid> Update(std::span<const Shard> shards, std::uint8_t level, bool by_bytes);

  // As of the last Update, at the shard's level. Absent if unknown.
  std::optional<Standing> Of(ShardUid uid) const;
  void Describe(const Shard& shard, v1::ShardBalance* balance) const;

 private:
  bool KnowsAllShares(std::span<const Shard> shards) const;
  // At level 0.
  std::map<ShardUid, Standing> StandingsByCount(std::span<const Shard> shards,
                                                std::uint8_t level) const;

  const bucket::StateMachine& state_;
  bool settings_match_topology_ = false;   // Both name the same shards, apart from removed ones.
  std::map<ShardUid, Standing> by_bytes_;  // At level 0. Empty until these settings have a plan.
  std::map<ShardUid, Standing> told_;
};

}  // namespace etalon::balance
