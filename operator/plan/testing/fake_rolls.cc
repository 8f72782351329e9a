// What a platform with templates does by itself (routers), and restarts of single storages.
#include <algorithm>

#include "operator/plan/testing/fake_cluster.h"

namespace etalon::controller::testing {
namespace {

constexpr Duration kRestart = std::chrono::milliseconds(500);

}  // namespace

void FakeCluster::Outdate() {
  for (const auto& [name, storage] : storages_) outdated_.insert(name);
}

Status FakeCluster::Do(const SetRouters& a) {
  fleet_ = RouterFleet{a.replicas, a.version};
  return OkStatus();
}

Status FakeCluster::Do(const Declare& a) {
  undeclared.erase(a.object);
  return OkStatus();
}

Status FakeCluster::Do(const RestartStorage& a) {
  const auto it = storages_.find(a.name);
  if (it == storages_.end()) return OkStatus();
  const Shard& shard = shards_[it->second.uid];
  for (const auto& [name, other] : storages_) {
    Check(name == a.name || other.answers_at <= now_ || !outdated_.contains(a.name),
          a.name + " was restarted while " + name + " was away");
  }
  Check(shard.leader != a.name || shard.members.size() == 1,
        a.name + " was restarted while it led");
  outdated_.erase(a.name);
  restarts.push_back(a.name);
  it->second.up = true;
  it->second.max_format = max_format;
  it->second.answers_at = now_ + kRestart;
  return OkStatus();
}

std::set<std::uint32_t> FakeCluster::Formats() const {
  std::set<std::uint32_t> formats;
  for (const auto& [uid, shard] : shards_) {
    if (shard.owned > 0) formats.insert(shard.format);
  }
  return formats;
}

Status FakeCluster::Do(const RecordFormat& a) {
  for (const auto& [name, storage] : storages_)
    Check(storage.max_format >= a.format, "a format was recorded that " + name + " lacks");
  for (const auto& [name, router] : routers_)
    Check(router.max_format >= a.format, "a format was recorded that " + name + " lacks");
  recorded_format_ = std::max(recorded_format_, a.format);
  return OkStatus();
}

Status FakeCluster::Do(const RaiseFormat& a) {
  ETALON_ASSIGN_OR_RETURN(Shard * shard, Led(a.shard));
  Check(recorded_format_ >= a.format, "a shard was raised to a format that is not recorded");
  shard->format = std::max(shard->format, a.format);
  return OkStatus();
}

// One more than asked for while they are rolled over; an old one goes when all are ready.
void FakeCluster::RollFleet() {
  if (!fleet_ || fleet_->version == 0) return;
  std::size_t fresh = 0;
  std::string old;
  bool ready = true;
  for (const auto& [name, router] : routers_) {
    const bool current = router.version >= fleet_->version;
    fresh += current;
    if (!current) old = name;
    ready = ready && Ready(router);
  }
  if (fresh < fleet_->replicas && routers_.size() <= fleet_->replicas) {
    routers_["orders-router-" + std::to_string(random_.Below(1u << 30))] = {
        true, fleet_->version, now_ + kRestart, now_ + kRestart, max_format};
  } else if (routers_.size() > fleet_->replicas && ready) {
    routers_.erase(old.empty() ? routers_.begin()->first : old);
  }
}

}  // namespace etalon::controller::testing
