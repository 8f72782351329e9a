#include "engine/balance/testing/balanced.h"

#include "common/check.h"
#include "placement/etalon.h"
#include "proto/wire.h"

namespace etalon::balance::testing {

BalancedShard::BalancedShard(Cluster& cluster, ShardUid uid, const v1::FormRequest& form)
    : Shard(cluster, uid, form), balance_(driver(), *this, cluster.random()) {}

void BalancedShard::OnBalanceSend(const balance::Send& send) {
  ++said[std::to_string(static_cast<int>(send.message.body_case()))];
  if (send.message.has_result())
    results[send.message.result().number()] = FromProto(send.message.result().status());
  if (silent) return;
  Random& random = cluster().random();
  const int copies = random.Chance(static_cast<std::uint64_t>(cluster().lost), 1000)      ? 0
                     : random.Chance(static_cast<std::uint64_t>(cluster().doubled), 1000) ? 2
                                                                                          : 1;
  for (int i = 0; i < copies; ++i) {
    cluster().After(random.Between(cluster().latency_min, cluster().latency_max), [this, send] {
      auto* shard = static_cast<BalancedShard*>(cluster().Find(send.to));
      if (shard != nullptr && !shard->silent) shard->Hear(send.message);
    });
  }
}

void BalancedShard::OnBalanceOrder(transfer::Event order) {
  if (const auto* start = std::get_if<StartTransfer>(&order)) begun.push_back(*start);
  FeedSource(std::move(order));
}

void BalancedShard::OnBalanceAlert(const Alert& alert) {
  const std::pair<std::string, std::string> key{AlertName(alert.code), alert.key};
  if (alert.raised) {
    balance_alerts.insert(key);
  } else {
    ETALON_CHECK(balance_alerts.erase(key) == 1, "cleared an alert that did not stand");
  }
}

void BalancedShard::AfterApply() {
  Shard::AfterApply();
  balance_.OnApplied();
}

void BalancedShard::OnRole(const RoleChanged& role) {
  Shard::OnRole(role);
  balance_.OnRole(role);
}

void BalancedShard::OnOrderOpened(const OrderOpened& order) {
  Shard::OnOrderOpened(order);
  if (IsOwnOrder(order.order)) balance_.OnOrderProgress(order);
}

void BalancedShard::OnOrderFinished(const OrderFinished& order) {
  Shard::OnOrderFinished(order);
  if (IsOwnOrder(order.order)) balance_.OnOrderProgress(order);
}

Balanced::Balanced(ClusterOptions options, bool begin)
    : cluster_(std::move(options), [](Cluster& cluster, ShardUid uid, const v1::FormRequest& form) {
        return std::make_unique<BalancedShard>(cluster, uid, form);
      }) {
  if (begin) Begin();
}

void Balanced::Begin() {
  cluster_.ChangeSettings([](v1::Settings& s) { s.set_rebalancer(Cluster::Uid(0).value()); });
}

std::uint64_t Balanced::Count(int i) {
  const v1::BucketCounts counts = cluster_.shard(i).state().counts();
  return counts.active() + counts.pinned() + counts.sending();
}

std::string Balanced::Counts() {
  std::string text;
  for (int i = 0; i < cluster_.size(); ++i) text += std::to_string(Count(i)) + ' ';
  return text + State().state() + ": " + State().explanation();
}

bool Balanced::AtEtalon(int at) {
  if (State(at).state() != "BALANCED") return false;
  std::uint8_t level = 0;
  for (int i = 0; i < cluster_.size(); ++i) {
    level = std::max(level, cluster_.shard(i).state().level());
  }
  std::vector<placement::ShardLoad> loads;
  for (int i = 0; i < cluster_.size(); ++i) {
    const bucket::StateMachine& state = cluster_.shard(i).state();
    if (!state.outgoing().empty() || !state.incoming().empty()) return false;
    const v1::ShardSettings& settings = cluster_.settings().shards(i);
    placement::ShardLoad load;
    load.name = cluster_.topology().shards(i).name();
    load.uid = Cluster::Uid(i);
    load.weight = settings.weight();
    load.locked = settings.locked() || state.busy_with_split();
    load.pinned = state.counts().pinned() << (level - state.level());
    load.buckets = Count(i) << (level - state.level());
    loads.push_back(load);
  }
  for (const placement::ShardEtalon& shard : placement::ComputeEtalon(loads).shards) {
    if (shard.buckets != shard.etalon) return false;
  }
  return true;
}

int Balanced::WastedCopies() {
  int wasted = 0;
  for (int i = 0; i < cluster_.size(); ++i) {
    auto& shard = cluster_.shard(i);
    wasted += shard.applied_controls["ABORT"] + shard.applied_controls["TARGET_GARBAGE"] +
              shard.refused_controls["RECEIVING"] + shard.refused_controls["OPEN"];
  }
  return wasted;
}

}  // namespace etalon::balance::testing
