#include "engine/balance/standings.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <string>
#include <utility>

#include "placement/etalon.h"
#include "placement/modulus.h"

namespace etalon::balance {

void Standings::Clear() {
  by_bytes_.clear();
  told_.clear();
}

void Standings::OnReconfigured(bool settings_match_topology) {
  settings_match_topology_ = settings_match_topology;
  by_bytes_.clear();
}

void Standings::OnBytePlan(std::span<const Shard> shards, std::uint8_t level,
                           const ByteSteps::Decision& decision) {
  for (const auto& [uid, etalon] : decision.etalons) {
    by_bytes_[uid] = Standing{.etalon = std::ldexp(static_cast<double>(etalon), -level)};
  }
  for (const auto& [uid, percent] : decision.disbalance_percents) {
    if (const auto it = by_bytes_.find(uid); it != by_bytes_.end()) {
      it->second.disbalance = percent / 100;
    }
  }
  // A plan that leaves out new or splitting shards says nothing about the specified shares.
  const auto is_left_out = [](const Shard& shard) { return shard.joining || shard.splitting; };
  if (std::ranges::any_of(shards, is_left_out)) by_bytes_.clear();
}

// The pins of any shard can change every etalon. A shard that is being added has none yet.
bool Standings::KnowsAllShares(std::span<const Shard> shards) const {
  const auto is_known = [](const Shard& shard) {
    return shard.joining || (shard.report && !shard.silent);
  };
  const auto takes_buckets = [](const Shard& shard) {
    return !shard.locked && shard.specified_weight > 0;
  };
  return settings_match_topology_ && std::ranges::all_of(shards, is_known) &&
         std::ranges::any_of(shards, takes_buckets);
}

std::map<ShardUid, Standing> Standings::StandingsByCount(std::span<const Shard> shards,
                                                         std::uint8_t level) const {
  std::vector<placement::ShardLoad> loads;
  for (const Shard& shard : shards) {
    placement::ShardLoad& load = loads.emplace_back();
    load.name = shard.name;
    load.uid = shard.uid;
    load.weight = shard.specified_weight;
    load.locked = shard.locked;
    if (!shard.report) continue;
    load.pinned = shard.report->pinned() << (level - shard.report->level());
    load.buckets = shard.report->buckets() << (level - shard.report->level());
  }
  const placement::EtalonResult result =
      placement::ComputeEtalon(std::move(loads), placement::Modulus(state_.bucket_count(), level));
  std::map<ShardUid, Standing> standings;
  for (const placement::ShardEtalon& shard : result.shards) {
    standings[shard.uid] = {.etalon = std::ldexp(static_cast<double>(shard.etalon), -level),
                            .disbalance = shard.disbalance_percent / 100};
  }
  return standings;
}

std::vector<ShardUid> Standings::Update(std::span<const Shard> shards, std::uint8_t level,
                                        bool by_bytes) {
  std::map<ShardUid, Standing> standings;
  if (KnowsAllShares(shards)) standings = by_bytes ? by_bytes_ : StandingsByCount(shards, level);
  std::map<ShardUid, Standing> told;
  std::vector<ShardUid> changed;
  for (const Shard& shard : shards) {
    std::optional<Standing> standing;
    if (const auto it = standings.find(shard.uid); it != standings.end() && shard.report) {
      standing = it->second;
      standing->etalon = std::ldexp(standing->etalon, static_cast<int>(shard.report->level()));
      told[shard.uid] = *standing;
    }
    if (Of(shard.uid) != standing) changed.push_back(shard.uid);
  }
  told_ = std::move(told);
  return changed;
}

std::optional<Standing> Standings::Of(ShardUid uid) const {
  const auto it = told_.find(uid);
  return it != told_.end() ? std::optional(it->second) : std::nullopt;
}

void Standings::Describe(const Shard& shard, v1::ShardBalance* balance) const {
  constexpr double kUnknown = std::numeric_limits<double>::quiet_NaN();
  balance->set_uid(shard.uid.value());
  balance->set_name(std::string(shard.name));
  balance->set_known(shard.report != nullptr);
  balance->set_weight(shard.specified_weight);
  balance->set_locked(shard.locked || shard.splitting);
  if (shard.report) {
    balance->set_buckets(shard.report->buckets());
    balance->set_pinned(shard.report->pinned());
  }
  const std::optional<Standing> told = Of(shard.uid);
  const bool known = told && !shard.silent;
  balance->set_etalon(known ? told->etalon : kUnknown);
  balance->set_disbalance(known ? told->disbalance : kUnknown);
  // The count may be newer than the last round.
  if (known && !state_.settings().balance_by_bytes()) {
    balance->set_disbalance(placement::DisbalanceRatio(balance->buckets(), told->etalon));
  }
}

}  // namespace etalon::balance
