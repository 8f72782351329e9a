// A cluster of transfer/testing whose shards have a balance::Driver each.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/balance/driver.h"
#include "engine/transfer/testing/cluster.h"

namespace etalon::balance::testing {

using transfer::testing::Cluster;
using transfer::testing::ClusterOptions;

class BalancedShard final : public transfer::testing::Shard, private balance::Driver::Host {
 public:
  BalancedShard(Cluster& cluster, ShardUid uid, const v1::FormRequest& form);

  void Hear(const v1::BalanceMessage& message) { balance_.OnMessage(message); }
  const OrderTaker& taker() const { return balance_.order_taker(); }
  const Rebalancer& rebalancer() const { return balance_.rebalancer(); }
  BucketMeter& meter() { return balance_.meter(); }

  std::set<std::pair<std::string, std::string>> balance_alerts;  // standing
  std::vector<StartTransfer> begun;                              // by orders
  std::map<std::string, int> said;                               // messages to others, by kind
  std::map<std::uint64_t, Status> results;                       // told last, by order

 protected:
  void AfterApply() override;
  void OnRole(const RoleChanged& role) override;
  void OnOrderOpened(const OrderOpened& order) override;
  void OnOrderFinished(const OrderFinished& order) override;

 private:
  // ---- balance::Driver::Host ----
  void OnBalanceSend(const balance::Send& send) override;
  void OnBalanceOrder(transfer::Event order) override;
  void OnBalanceAlert(const Alert& alert) override;

  balance::Driver balance_;
};

class Balanced {
 public:
  // With `begin` the rebalancer runs on shard 0 from the start.
  explicit Balanced(ClusterOptions options, bool begin = true);
  void Begin();

  Cluster& cluster() { return cluster_; }
  BalancedShard& shard(int i) { return static_cast<BalancedShard&>(cluster_.shard(i)); }
  v1::RebalancerStateResponse State(int at = 0) { return shard(at).rebalancer().State(); }
  // Buckets of a shard, at its level.
  std::uint64_t Count(int i);
  // Whether every shard holds exactly its etalon and the rebalancer at `at` says so.
  bool AtEtalon(int at = 0);
  std::string Counts();
  // Copies that were begun and thrown away, over all shards.
  int WastedCopies();

 private:
  Cluster cluster_;
};

}  // namespace etalon::balance::testing
