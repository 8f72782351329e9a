#include "operator/plan/testing/fake_cluster.h"

#include <algorithm>

#include "operator/plan/testing/fixture.h"
#include "operator/plan/view.h"
#include "proto/format.h"

namespace etalon::controller::testing {
namespace {

Status Refused(std::string why) { return FailedPrecondition(Reason::kNone, std::move(why)); }

}  // namespace

FakeCluster::FakeCluster(std::uint32_t bucket_count, std::uint64_t seed, Faults faults)
    : bucket_count_(bucket_count), random_(seed), faults_(faults) {}

void FakeCluster::Check(bool good, const std::string& sentence) {
  if (!good) violations_.push_back(sentence);
}

std::map<std::string, std::uint64_t> FakeCluster::Owned() const {
  std::map<std::string, std::uint64_t> out;
  for (const auto& [uid, shard] : shards_) {
    if (shard.owned == 0) continue;
    for (const auto& [name, storage] : storages_) {
      if (storage.uid == uid) out[storage.shard] = shard.owned;
    }
  }
  return out;
}

std::set<std::string> FakeCluster::Processes() const {
  std::set<std::string> out;
  for (const auto& [name, storage] : storages_) {
    if (storage.up) out.insert(name);
  }
  for (const auto& [name, router] : routers_) {
    if (router.up) out.insert(name);
  }
  return out;
}

std::size_t FakeCluster::ready_routers() const {
  return static_cast<std::size_t>(std::count_if(routers_.begin(), routers_.end(),
                                                [this](const auto& r) { return Ready(r.second); }));
}

// ---- what is seen
// -------------------------------------------------------------------------------------------------------

v1::InfoResponse FakeCluster::InfoOf(const std::string& name, const Storage& storage) const {
  v1::InfoResponse info;
  info.set_replica(name);
  info.set_member(storage.member);
  info.set_collection(kCollection);
  info.set_shard(storage.uid.value());
  info.set_formed(storage.formed);
  info.set_max_format(storage.max_format);
  if (!storage.formed) return info;
  const Shard& shard = shards_.at(storage.uid);
  info.set_topology_version(shard.topology);
  info.set_settings_version(shard.settings);
  info.set_functions_version(settings_.at(shard.settings).functions().version());
  info.set_state_version(shard.format);
  info.set_retired(shard.retired);
  info.set_term(shard.term);
  info.set_level(level_);
  info.set_last_index(kLogEnd);
  info.mutable_buckets()->set_active(shard.owned);
  info.mutable_buckets()->set_garbage(shard.garbage);
  info.set_store_bytes(shard.owned << 10);
  info.set_free_bytes(1 << 30);
  for (const auto& [task, split] : shard.splits) *info.add_splits() = split;
  const bool leads = shard.leader == name;
  info.set_leader(leads);
  info.set_lease(leads);
  info.set_leader_name(shard.leader);
  for (const v1::MemberInfo& member : shard.members) {
    *info.add_members() = member;
    if (!leads) continue;
    v1::MemberProgress* progress = info.add_progress();
    progress->set_member(member.member());
    progress->set_name(member.name());
    const auto it = storages_.find(member.name());
    // A voter that is not formed yet has no log to answer with.
    const bool here = it != storages_.end() && it->second.member == member.member() &&
                      it->second.up && it->second.answers_at <= now_ &&
                      (it->second.formed || member.learner());
    progress->set_recent(here);
    progress->set_match_index(here ? it->second.match : 0);
  }
  return info;
}

Observed FakeCluster::Observe() {
  Observed seen;
  seen.collection = CollectionId(kCollection);
  seen.topologies = topologies_;
  seen.settings = settings_;
  seen.forms = forms_;
  seen.doomed = doomed_;
  seen.recorded_format = recorded_format_;
  std::map<std::string, StorageSeen> storages;
  const v1::Settings* settings = settings_.empty() ? nullptr : &settings_.rbegin()->second;
  for (const auto& [name, storage] : storages_) {
    StorageSeen& out = storages[name];
    out.uid = storage.uid;
    out.shard = storage.shard;
    out.process.address = storage.address;
    out.process.node = "local";
    out.process.state = storage.up ? ProcessState::kUp : ProcessState::kDown;
    out.process.restart_at = now_;
    out.process.disk_lost = !storage.up && storage.lost;
    out.process.outdated = outdated_.contains(name);
    if (storage.up && storage.answers_at <= now_ && !random_.Chance(faults_.silent_percent, 100)) {
      out.info = InfoOf(name, storage);
      if (settings != nullptr && settings->rebalancer() == storage.uid.value() &&
          out.info.value().lease()) {
        v1::RebalancerStateResponse state;
        state.set_runs_here(true);
        state.set_state("BALANCED");
        seen.rebalancer = state;
      }
    }
    if (random_.Chance(faults_.silent_percent, 400)) out.process.state = ProcessState::kUnknown;
  }
  seen.storages = storages;
  std::map<std::string, RouterSeen> routers;
  for (const auto& [name, router] : routers_) {
    RouterSeen& out = routers[name];
    out.process.state = router.up ? ProcessState::kUp : ProcessState::kDown;
    out.process.restart_at = now_;
    out.process.outdated = router.up && router.max_format != max_format;
    if (router.up && router.answers_at <= now_ && !random_.Chance(faults_.silent_percent, 100)) {
      v1::RouterInfoResponse info;
      info.set_topology_version(router.version);
      info.set_max_format(router.max_format);
      info.set_ready(Ready(router));
      out.info = info;
    }
  }
  seen.routers = routers;
  seen.fleet = fleet_;
  seen.undeclared.assign(undeclared.begin(), undeclared.end());
  if (random_.Chance(faults_.silent_percent, 1000)) seen.storages = {};
  if (random_.Chance(faults_.silent_percent, 1000)) seen.topologies = {};
  return seen;
}

// ---- what is done
// -------------------------------------------------------------------------------------------------------

Status FakeCluster::Execute(const Action& action) {
  if (random_.Chance(faults_.fail_percent, 100)) return Unavailable(Reason::kNone, "it failed");
  Status status = Do(action);
  if (random_.Chance(faults_.lost_reply_percent, 100))
    return Unavailable(Reason::kNone, "its outcome is unknown");
  return status;
}

Status FakeCluster::Do(const Action& action) {
  return std::visit([this](const auto& a) { return Do(a); }, action);
}

Status FakeCluster::Do(const Adopt&) { return Refused("nothing to adopt"); }

Status FakeCluster::Do(const StartStorage& a) {
  Storage& storage = storages_[a.name];
  if (storage.up) return OkStatus();
  if (storage.lost) return Refused("the disk is lost");
  Check(!doomed_.contains(a.uid) && !deleted_.contains(a.uid), "a deleted shard was started");
  storage.uid = a.uid;
  storage.shard = a.shard;
  if (storage.address.empty()) storage.address = "127.0.0.1:" + std::to_string(next_port_++);
  if (storage.member == 0) storage.member = random_.NextId();
  storage.up = true;
  storage.max_format = max_format;
  storage.answers_at = now_ + 2 * kTick;
  return OkStatus();
}

Status FakeCluster::Do(const StopStorage& a) {
  const auto it = storages_.find(a.name);
  if (it == storages_.end()) return OkStatus();
  if (const auto shard = shards_.find(it->second.uid); shard != shards_.end()) {
    for (const v1::MemberInfo& member : shard->second.members) {
      Check(member.member() != it->second.member,
            a.name + " was stopped while its shard's log names it");
    }
  }
  storages_.erase(it);
  return OkStatus();
}

Status FakeCluster::Do(const StopShard& a) {
  const auto shard = shards_.find(a.shard);
  Check(shard == shards_.end() || shard->second.owned == 0, a.name + " was stopped with buckets");
  std::erase_if(storages_, [&](const auto& storage) { return storage.second.uid == a.shard; });
  return OkStatus();
}

Status FakeCluster::Do(const ReplaceDisk& a) {
  const auto it = storages_.find(a.name);
  if (it == storages_.end()) return OkStatus();
  if (it->second.up) return Refused("it runs");
  for (const v1::MemberInfo& member : shards_[it->second.uid].members) {
    Check(member.member() != it->second.member,
          "the disk of " + a.name + " was replaced while its shard's log names it");
  }
  const Storage old = it->second;
  it->second = {};
  it->second.uid = old.uid;
  it->second.shard = old.shard;
  it->second.address = old.address;
  return OkStatus();
}

Status FakeCluster::Do(const StartRouter& a) {
  Router& router = routers_[a.name];
  if (router.up) return OkStatus();
  router = {true, topologies_.rbegin()->first, now_ + 2 * kTick, now_ + 4 * kTick, max_format};
  return OkStatus();
}

Status FakeCluster::Do(const RestartRouter& a) {
  Router& router = routers_[a.name];
  if (router.up && router.version >= a.version && router.max_format == max_format)
    return OkStatus();
  router = {true, topologies_.rbegin()->first, now_ + 2 * kTick, now_ + 4 * kTick, max_format};
  return OkStatus();
}

Status FakeCluster::Do(const StopRouter& a) {
  routers_.erase(a.name);
  return OkStatus();
}

Status FakeCluster::Do(const CreateTopology& a) {
  const auto [it, made] = topologies_.emplace(a.topology.version(), a.topology);
  if (!made && it->second.SerializeAsString() != a.topology.SerializeAsString()) {
    return FailedPrecondition(Reason::kTopologyConflict, "there is one with another content");
  }
  for (const v1::ShardInfo& shard : a.topology.shards()) {
    Check(!deleted_.contains(ShardUid(shard.uid())) && !doomed_.contains(ShardUid(shard.uid())),
          "a topology names a deleted shard");
  }
  for (const std::uint64_t uid : a.topology.removed_shards()) {
    const auto shard = shards_.find(ShardUid(uid));
    if (shard == shards_.end()) continue;
    Check(shard->second.owned == 0 && shard->second.garbage == 0,
          "a shard with rows was dropped from the topology");
  }
  return OkStatus();
}

Status FakeCluster::Do(const CreateSettings& a) {
  const auto [it, made] = settings_.emplace(a.settings.version(), a.settings);
  return made || it->second.SerializeAsString() == a.settings.SerializeAsString()
             ? OkStatus()
             : Refused("another content");
}

Status FakeCluster::Do(const CreateForm& a) {
  const auto [it, made] = forms_.emplace(ShardUid(a.form.shard()), a.form);
  return made || it->second.SerializeAsString() == a.form.SerializeAsString()
             ? OkStatus()
             : Refused("another content");
}

Status FakeCluster::Do(const CompactForm& a) {
  forms_[ShardUid(a.form.shard())] = a.form;
  return OkStatus();
}

void FakeCluster::CheckRouters(std::uint64_t version, const std::string& what) {
  for (const auto& [name, router] : routers_) {
    Check(!Ready(router) || router.version >= version,
          what + " before ready router " + name + " knew it");
  }
}

Status FakeCluster::Do(const PushTopology& a) {
  Router& router = routers_[a.router];
  if (!router.up) return Unavailable(Reason::kNone, "down");
  router.version = std::max(router.version, a.version);
  return OkStatus();
}

Result<FakeCluster::Shard*> FakeCluster::Led(ShardUid uid) {
  const auto it = shards_.find(uid);
  if (it == shards_.end() || it->second.leader.empty())
    return Unavailable(Reason::kNonMaster, "no leader");
  return &it->second;
}

// Its storages report no version of their addresses, as those of version 0.1.0.
Status FakeCluster::Do(const ApplyAddresses&) {
  Check(false, "addresses were sent to a storage that cannot take them");
  return OkStatus();
}

Status FakeCluster::Do(const ApplyTopology& a) {
  for (const ShardUid uid : a.shards) {
    ETALON_ASSIGN_OR_RETURN(Shard * shard, Led(uid));
    if (random_.Chance(faults_.fail_percent, 100))
      return Unavailable(Reason::kNone, "stopped half-way");
    CheckRouters(a.version, "a storage was handed topology " + std::to_string(a.version));
    Check(topologies_.contains(a.version), "a topology that is not stored was handed out");
    shard->topology = std::max(shard->topology, a.version);
  }
  return OkStatus();
}

Status FakeCluster::Do(const ApplySettings& a) {
  ETALON_ASSIGN_OR_RETURN(Shard * shard, Led(a.shard));
  if (shard->settings >= a.version) return OkStatus();
  shard->settings = a.version;
  for (const std::string& task : settings_.at(a.version).closed_splits()) {
    const auto it = shard->splits.find(task);
    if (it != shard->splits.end() && it->second.state() == v1::SPLIT_COMMITTED)
      it->second.set_state(v1::SPLIT_DONE);
  }
  return OkStatus();
}

// Their results are data, so the tests' AdminPort provides them.
Status FakeCluster::Do(const CheckFunctions&) { return Refused("no Lua here"); }
Status FakeCluster::Do(const FetchFunctions&) { return Refused("no Lua here"); }

Status FakeCluster::Do(const RecordRestore&) { return Refused("no backups here"); }
Status FakeCluster::Do(const StartRestore&) { return Refused("no backups here"); }
Status FakeCluster::Do(const StartArchiver&) { return Refused("no backups here"); }
Status FakeCluster::Do(const StopArchiver&) { return Refused("no backups here"); }
Status FakeCluster::Do(const StartBase&) { return Refused("no backups here"); }
Status FakeCluster::Do(const StopBase&) { return Refused("no backups here"); }
Status FakeCluster::Do(const StopRestore&) { return Refused("no backups here"); }

Status FakeCluster::Do(const Verify&) { return Refused("version 0.3.0 has no such call"); }
Status FakeCluster::Do(const Rebuild&) { return Refused("version 0.3.0 has no such call"); }

Status FakeCluster::Do(const Form& a) {
  const v1::FormRequest& form = forms_.at(a.shard);
  for (const std::string& name : a.replicas) {
    if (random_.Chance(faults_.fail_percent, 100))
      return Unavailable(Reason::kNone, "stopped half-way");
    const auto it = storages_.find(name);
    if (it == storages_.end() || !it->second.up) return Unavailable(Reason::kNone, "down");
    if (it->second.formed) continue;
    CheckRouters(form.topology().version(), "a shard was formed");
    const bool first = !shards_.contains(a.shard);
    Shard& shard = shards_[a.shard];
    if (first) {
      shard.form = form.SerializeAsString();
      shard.members = {form.members().begin(), form.members().end()};
      shard.format = StatedFormat(form.format());
      shard.topology = form.topology().version();
      shard.settings = form.settings().version();
      for (const v1::BucketRange& range : form.ranges())
        shard.owned += range.last() - range.first() + 1;
    }
    Check(shard.form == form.SerializeAsString(), "a shard was formed with two contents");
    it->second.formed = true;
    it->second.match = kLogEnd;
  }
  return OkStatus();
}

Status FakeCluster::Do(const ChangeMember& a) {
  ETALON_ASSIGN_OR_RETURN(Shard * shard, Led(a.shard));
  const auto it =
      std::find_if(shard->members.begin(), shard->members.end(),
                   [&](const v1::MemberInfo& m) { return MemberId(m.member()) == a.member; });
  switch (a.kind) {
    case v1::ChangeMembersRequest::ADD_LEARNER: {
      if (it != shard->members.end()) return OkStatus();
      Check(std::none_of(shard->members.begin(), shard->members.end(),
                         [&](const auto& m) { return m.name() == a.name; }),
            "two disks of " + a.name + " in one log");
      v1::MemberInfo member;
      member.set_member(a.member.value());
      member.set_name(a.name);
      member.set_learner(true);
      shard->members.push_back(member);
      break;
    }
    case v1::ChangeMembersRequest::PROMOTE:
      if (it != shard->members.end()) it->set_learner(false);
      break;
    default:
      if (it != shard->members.end()) shard->members.erase(it);
      break;
  }
  Elect(a.shard, shard);
  Check(!shard->leader.empty(), "a change of members cost the shard its quorum");
  return OkStatus();
}

Status FakeCluster::Do(const TransferLeader& a) {
  ETALON_ASSIGN_OR_RETURN(Shard * shard, Led(a.shard));
  shard->prefer = a.to;
  shard->prefer_until = now_ + std::chrono::seconds(5);
  Elect(a.shard, shard);
  return OkStatus();
}

bool FakeCluster::Knows(const Shard& shard, ShardUid other) const {
  const auto& shards = topologies_.at(shard.topology).shards();
  return std::any_of(shards.begin(), shards.end(),
                     [&](const v1::ShardInfo& s) { return ShardUid(s.uid()) == other; });
}

Status FakeCluster::Do(const Split& a) {
  ETALON_ASSIGN_OR_RETURN(Shard * shard, Led(a.source));
  if (const auto it = shard->splits.find(a.task); it != shard->splits.end()) {
    return it->second.state() == v1::SPLIT_ABORTED
               ? FailedPrecondition(Reason::kSplitAborted, "a new ID is needed")
               : OkStatus();
  }
  for (const auto& [task, split] : shard->splits) {
    if (IsOpen(split)) return FailedPrecondition(Reason::kShardFenced, "another split is open");
  }
  if (!Knows(*shard, a.target)) return Refused("the target is not known");
  v1::SplitTask& task = shard->splits[a.task];
  task.set_task(a.task);
  task.set_target(a.target.value());
  return OkStatus();
}

Status FakeCluster::Do(const AbortSplit& a) {
  ETALON_ASSIGN_OR_RETURN(Shard * shard, Led(a.source));
  v1::SplitTask& task = shard->splits.at(a.task);
  if (task.state() == v1::SPLIT_COMMITTED || task.state() == v1::SPLIT_DONE)
    return Refused("committed");
  task.set_state(v1::SPLIT_ABORTED);
  return OkStatus();
}

Status FakeCluster::Do(const Retire& a) {
  ETALON_ASSIGN_OR_RETURN(Shard * shard, Led(a.shard));
  if (shard->owned + shard->garbage > 0)
    return FailedPrecondition(Reason::kNonEmpty, "it has rows");
  shard->retired = true;
  return OkStatus();
}

Status FakeCluster::Do(const DeleteShard& a) {
  if (!doomed_.contains(a.shard)) {
    ETALON_ASSIGN_OR_RETURN(Shard * shard, Led(a.shard));
    if (!shard->retired || shard->owned + shard->garbage > 0) return Refused("it is not empty");
    doomed_.insert(a.shard);
    for (const auto& [uid, other] : shards_) {
      if (uid == a.shard || other.leader.empty() || deleted_.contains(uid)) continue;
      const bool declared =
          std::any_of(topology().shards().begin(), topology().shards().end(),
                      [u = uid](const v1::ShardInfo& s) { return ShardUid(s.uid()) == u; });
      Check(!declared || !Knows(other, a.shard),
            "a shard was deleted that another one still knows");
    }
  }
  Check(shards_[a.shard].owned + shards_[a.shard].garbage == 0, "a shard with rows was deleted");
  Check(std::count(topology().removed_shards().begin(), topology().removed_shards().end(),
                   a.shard.value()) == 1,
        "a shard was deleted that no topology removes");
  for (auto it = storages_.begin(); it != storages_.end();) {
    if (it->second.uid != a.shard) {
      ++it;
      continue;
    }
    if (random_.Chance(faults_.fail_percent, 100))
      return Unavailable(Reason::kNone, "stopped half-way");
    it = storages_.erase(it);
  }
  deleted_.insert(a.shard);
  return OkStatus();
}

}  // namespace etalon::controller::testing
