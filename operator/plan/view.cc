#include "operator/plan/view.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "operator/plan/history.h"
#include "operator/plan/names.h"

namespace etalon::controller {

const ReplicaView* ShardView::Find(const std::string& replica) const {
  const auto it = std::find_if(replicas.begin(), replicas.end(),
                               [&](const ReplicaView& r) { return r.name == replica; });
  return it == replicas.end() ? nullptr : &*it;
}

bool ShardView::AllUnformed() const {
  return !replicas.empty() && std::all_of(replicas.begin(), replicas.end(),
                                          [](const ReplicaView& r) { return r.unformed(); });
}

std::uint64_t RowsOf(const v1::InfoResponse& info) {
  const v1::BucketCounts& c = info.buckets();
  return c.active() + c.pinned() + c.sending() + c.sent() + c.receiving() + c.garbage() +
         c.quarantined();
}

std::uint64_t OwnedBy(const v1::InfoResponse& info) {
  const v1::BucketCounts& c = info.buckets();
  return c.active() + c.pinned() + c.sending();
}

bool IsOpen(const v1::SplitTask& task) {
  return task.state() != v1::SPLIT_DONE && task.state() != v1::SPLIT_ABORTED;
}

View::View(const CollectionSpec& spec, const Observed& observed)
    : spec_(spec), observed_(observed) {
  if (const Topologies* all = observed.topologies.get(); all != nullptr && !all->empty())
    topology_ = &all->rbegin()->second;
  if (const SettingsByVersion* all = observed.settings.get(); all != nullptr && !all->empty()) {
    settings_ = &all->rbegin()->second;
  }
  FindTold();
  IndexShards();
  IndexRouters();
  highest_topology_ = topology_version();
  highest_settings_ = settings_version();

  std::set<ShardUid> known;
  std::uint32_t active = 0;
  if (topology_ != nullptr) {
    for (const v1::ShardInfo& shard : topology_->shards()) {
      AddShard(shard.name(), ShardUid(shard.uid()), Role::kKeep);
      known.insert(ShardUid(shard.uid()));
      if (shards_.back().role == Role::kKeep) ++active;
    }
  }
  if (adopted() != nullptr) {
    for (const v1::ShardInfo& shard : adopted()->shards()) {
      AddShard(shard.name(), ShardUid(shard.uid()), Role::kNew);
      known.insert(ShardUid(shard.uid()));
    }
  } else if (topology_ == nullptr || topology_->complete()) {
    // Shards that are to be made. A collection that is not complete is finished as it was begun.
    // A restore starts with at most one shard per bucket, and adds the others afterwards.
    const std::uint32_t wanted = topology_ == nullptr && spec.restore_from
                                     ? std::min(spec.shard_num, spec.bucket_count)
                                     : spec.shard_num;
    for (std::uint32_t number = 0; active < wanted; ++number) {
      const ShardUid uid = UidOf(observed.collection, number);
      const bool doomed = observed.doomed.get() != nullptr && observed.doomed.value().contains(uid);
      if (known.contains(uid) || IsRemoved(uid) || doomed) continue;
      AddShard(ShardName(number), uid, Role::kNew);
      known.insert(uid);
      ++active;
    }
  }
  if (topology_ == nullptr) AddProbedShards(&known);
  if (const auto* storages = observed.storages.get()) {
    for (const auto& [name, seen] : *storages) {
      if (known.contains(seen.uid)) continue;
      known.insert(seen.uid);
      const bool doomed =
          observed.doomed.get() != nullptr && observed.doomed.value().contains(seen.uid);
      AddShard(seen.shard, seen.uid, doomed || IsRemoved(seen.uid) ? Role::kRemoved : Role::kStray);
    }
  }
  if (const auto* routers = observed.routers.get()) {
    for (const auto& [name, router] : *routers) {
      if (router.info.known())
        highest_topology_ = std::max(highest_topology_, router.info.value().topology_version());
    }
  }
  for (const ShardView& shard : shards_) {
    if (shard.leader != nullptr) level_ = std::max(level_, shard.leader->level());
  }
}

void View::FindTold() {
  const auto consider = [&](const auto& holder) {
    if (!holder.has_topology() || CollectionId(holder.collection()) != observed_.collection) return;
    const std::uint64_t newest = told_ == nullptr ? topology_version() : told_->version();
    if (newest < holder.topology().version()) told_ = &holder.topology();
  };
  if (const auto* storages = observed_.storages.get()) {
    for (const auto& [name, storage] : *storages) {
      if (const v1::InfoResponse* info = storage.info.get()) consider(*info);
    }
  }
  // Before any storage has a topology, the form of its new shard may be the only copy of it.
  if (const Forms* forms = observed_.forms.get(); forms != nullptr && topology_ != nullptr) {
    for (const auto& [uid, form] : *forms) consider(form);
  }
}

void View::IndexShards() {
  with_history_ = ShardsWithHistory(observed_, topology_, settings_);
  if (topology_ != nullptr) {
    for (const v1::ShardInfo& shard : topology_->shards())
      sources_[ShardUid(shard.uid())].declared = &shard;
  }
  if (adopted() != nullptr) {
    for (const v1::ShardInfo& shard : adopted()->shards())
      sources_[ShardUid(shard.uid())].adopted = &shard;
  }
  if (settings_ != nullptr) {
    for (const v1::ShardSettings& shard : settings_->shards())
      sources_[ShardUid(shard.uid())].settings = &shard;
  }
  if (const auto* storages = observed_.storages.get()) {
    for (const auto& [name, seen] : *storages) sources_[seen.uid].storages.push_back(&name);
  }
  if (const v1::Topology* newest = topology_ != nullptr ? topology_ : told_) {
    for (const std::uint64_t uid : newest->removed_shards()) removed_.emplace(uid);
  }
}

void View::IndexRouters() {
  const auto* routers = observed_.routers.get();
  if (routers == nullptr) return;
  for (const auto& [name, router] : *routers) {
    if (!router.info.known()) continue;
    // A router that cannot become ready has no clients, so no new shard waits to be reached by it.
    if (observed_.fleet_blocked && !router.info.value().ready()) continue;
    ++responding_routers_;
    for (const v1::ShardRoute& shard : router.info.value().shards()) {
      for (const v1::ReplicaHealth& replica : shard.replicas()) {
        if (!replica.connected()) unreached_[replica.name()].emplace_back(name);
      }
    }
  }
}

// The first shards may have been removed long ago. They respond first, so that an ordinary adoption
// starts no shard that is known to be removed. A new collection cannot wait for them, because they
// get no volumes while those of an earlier collection exist.
void View::AddProbedShards(std::set<ShardUid>* known) {
  const bool responded =
      !ExpectsData(spec_, observed_) || adopted() != nullptr ||
      std::ranges::all_of(shards_, [](const ShardView& shard) {
        return shard.blank || std::ranges::all_of(shard.replicas, [](const ReplicaView& r) {
                 return r.unformed() || r.corrupt() || r.stateless();
               });
      });
  for (const std::uint32_t number : observed_.shards_with_volumes) {
    const ShardUid uid = UidOf(observed_.collection, number);
    const bool doomed = observed_.doomed.known() && observed_.doomed.value().contains(uid);
    if (doomed || IsRemoved(uid) || (!responded && sources_[uid].storages.empty())) continue;
    if (known->insert(uid).second) AddShard(ShardName(number), uid, Role::kStray, /*probed=*/true);
  }
}

void View::AddShard(const std::string& name, ShardUid uid, Role role, bool probed) {
  ShardView shard;
  shard.probed = probed;
  shard.name = name;
  shard.uid = uid;
  shard.role = role;
  FillShard(&shard);
  positions_.emplace(uid, shards_.size());
  shards_.push_back(std::move(shard));
}

void View::FillShard(ShardView* shard) {
  const Sources& sources = sources_[shard->uid];
  shard->declared = sources.declared;
  shard->adopted = sources.adopted;
  shard->settings = sources.settings;
  if (const Forms* forms = observed_.forms.get()) {
    if (const auto it = forms->find(shard->uid); it != forms->end()) shard->form = &it->second;
  }
  std::set<std::string> names;
  for (const v1::ShardInfo* info : {shard->declared, shard->adopted}) {
    if (info == nullptr) continue;
    for (const v1::ReplicaInfo& replica : info->replicas()) names.insert(replica.name());
  }
  if (shard->role == Role::kNew || shard->role == Role::kKeep || shard->probed) {
    for (std::uint32_t i = 0; i < spec_.replicas_per_shard; ++i)
      names.insert(ReplicaName(spec_.name, shard->name, i));
  }
  for (const std::string* name : sources.storages) names.insert(*name);
  const auto* storages = observed_.storages.get();
  for (const std::string& name : names) {
    ReplicaView replica;
    replica.name = name;
    if (storages != nullptr) {
      if (const auto it = storages->find(name); it != storages->end()) replica.seen = &it->second;
    }
    if (replica.seen != nullptr && replica.seen->process.disk_foreign) {
      foreign_.push_back(
          fmt::format("{} has a volume that belongs to another collection, shard or replica ({})",
                      name, replica.seen->process.last_words));
    }
    if (replica.seen != nullptr && replica.seen->info.known()) {
      const v1::InfoResponse& info = replica.seen->info.value();
      const bool identified = info.member() != 0;
      if (identified && (CollectionId(info.collection()) != observed_.collection ||
                         ShardUid(info.shard()) != shard->uid)) {
        foreign_.push_back(
            fmt::format("{} reports shard {} of collection {}, expected shard {} of collection {}",
                        name, ToHex(info.shard()), ToHex(info.collection()),
                        ToHex(shard->uid.value()), ToHex(observed_.collection.value())));
      } else if (identified) {
        replica.isolated = info.integrity().isolated();
        if (!replica.isolated) replica.info = &info;
        highest_topology_ = std::max(highest_topology_, info.topology_version());
        highest_settings_ = std::max(highest_settings_, info.settings_version());
        if (info.formed() && info.leader() && info.lease() &&
            (shard->leader == nullptr || shard->leader->term() < info.term())) {
          shard->leader = &info;
        }
        // Applied somewhere means committed, and nothing leads back from there.
        if (info.retired() && shard->role == Role::kKeep) shard->role = Role::kRetired;
      }
    }
    shard->replicas.push_back(std::move(replica));
  }
  // Otherwise it would count towards shardNum while it is down, and another shard would be drained.
  if (shard->leader == nullptr && shard->declared != nullptr &&
      shard->declared->state() == kShardRetired) {
    shard->role = Role::kRetired;
  }
  shard->has_history = (shard->adopted != nullptr && adopted()->complete()) ||
                       (shard->declared != nullptr && with_history_.contains(shard->uid));
  shard->formed = shard->form != nullptr || shard->has_history ||
                  std::any_of(shard->replicas.begin(), shard->replicas.end(),
                              [](const ReplicaView& r) { return r.formed() || r.stateless(); });
  std::size_t running = 0;
  std::size_t blanks = 0;
  std::size_t members = 0;
  for (const ReplicaView& replica : shard->replicas) {
    const bool declared =
        shard->declared == nullptr ||
        std::any_of(shard->declared->replicas().begin(), shard->declared->replicas().end(),
                    [&](const v1::ReplicaInfo& r) { return r.name() == replica.name; });
    if (!declared) continue;
    ++members;
    blanks += replica.unformed();
    running += replica.state() == ProcessState::kUp || replica.state() == ProcessState::kUnknown;
  }
  shard->blank = shard->form == nullptr && !shard->has_history && shard->leader == nullptr &&
                 blanks * 2 > members;
  shard->may_have_quorum = shard->leader != nullptr || (shard->formed && running * 2 > members);
}

const v1::Topology* View::TopologyAt(std::uint64_t version) const {
  const Topologies* all = observed_.topologies.get();
  if (all == nullptr) return nullptr;
  const auto it = all->find(version);
  return it == all->end() ? nullptr : &it->second;
}

bool View::Declares(std::uint64_t version, ShardUid shard) const {
  const auto [uids, is_new] = declared_.try_emplace(version);
  if (const v1::Topology* topology = is_new ? TopologyAt(version) : nullptr) {
    for (const v1::ShardInfo& info : topology->shards()) uids->second.emplace(info.uid());
  }
  return uids->second.contains(shard);
}

const ShardView* View::Find(ShardUid shard) const {
  const auto it = positions_.find(shard);
  return it == positions_.end() ? nullptr : &shards_[it->second];
}

std::string View::RouterWithout(const std::string& storage) const {
  const auto it = unreached_.find(storage);
  return it == unreached_.end() ? "" : std::string(it->second.front());
}

std::string View::RouterWithOnly(const std::string& storage, const std::string& other) const {
  const auto lack_other = unreached_.find(other);
  if (lack_other == unreached_.end()) return "";
  const auto lack_storage = unreached_.find(storage);
  for (const auto& router : lack_other->second) {
    if (lack_storage == unreached_.end() || std::ranges::count(lack_storage->second, router) == 0)
      return std::string(router);
  }
  return "";
}

bool View::NoRouterReaches(const std::string& storage) const {
  const auto it = unreached_.find(storage);
  return it != unreached_.end() && it->second.size() == responding_routers_;
}

bool View::RoutersKnow(std::uint64_t version, std::string* who) const {
  const auto* routers = observed_.routers.get();
  if (routers == nullptr) {
    *who = "the routers (listing them failed)";
    return false;
  }
  for (const auto& [name, router] : *routers) {
    switch (router.process.state) {
      case ProcessState::kAbsent:
      case ProcessState::kDown:
        continue;
      case ProcessState::kUnknown:
      case ProcessState::kUp:
        break;
    }
    if (!router.info.known()) {
      *who = fmt::format("router {} (not responding)", name);
      return false;
    }
    if (router.info.value().topology_version() < version) {
      *who = fmt::format("router {} (still on topology {})", name,
                         router.info.value().topology_version());
      return false;
    }
  }
  return true;
}

std::uint64_t View::AtHighestLevel(const v1::InfoResponse& info, std::uint64_t buckets) const {
  return buckets << (level_ - info.level());
}

}  // namespace etalon::controller
