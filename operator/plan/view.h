// What follows from the observations without any decision: who leads, who is formed, which versions
// are about.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "operator/manifest/collection_spec.h"
#include "operator/plan/observed.h"

namespace etalon::controller {

struct ReplicaView {
  std::string name;
  const StorageSeen* seen = nullptr;  // null: the platform knows no such process
  const v1::InfoResponse* info =
      nullptr;  // it answered, as a replica of this shard of this collection
  // It has responded that it serves only a salvage. It then has no `info`, so it gets no requests.
  bool isolated = false;
  ProcessState state() const {
    return seen == nullptr ? ProcessState::kAbsent : seen->process.state;
  }
  // A stateless replica is neither formed nor unformed: it has data, but cannot tell which.
  bool stateless() const { return info != nullptr && info->integrity().without_state(); }
  bool formed() const { return info != nullptr && info->formed() && !stateless(); }
  bool unformed() const {
    return info != nullptr && !info->formed() && info->member() != 0 && !stateless();
  }
  // A replica that responds and is neither of these is still verifying its files.
  bool damaged() const {
    return stateless() || (info != nullptr && info->integrity().state() == v1::Integrity::DAMAGED);
  }
  bool intact() const {
    return info != nullptr && info->integrity().state() == v1::Integrity::INTACT && !stateless();
  }
  bool corrupt() const { return seen != nullptr && seen->process.disk_lost; }
};

// The state in the topology of a retired shard that stays until its journal is read.
inline constexpr v1::ShardLifecycle kShardRetired = v1::SHARD_DRAINING;

enum class Role : std::uint8_t {
  kNew,      // to be made; no topology names it yet
  kKeep,     // declared, and to stay
  kVictim,   // declared, and to go
  kRetired,  // declared, and holds nothing any more, for good
  kRemoved,  // the topology says that it is gone; processes or volumes are left
  kStray,    // processes or volumes of a shard that no topology has named
};

struct ShardView {
  std::string name;
  ShardUid uid;
  Role role = Role::kStray;
  const v1::ShardInfo* declared = nullptr;      // in the newest topology
  const v1::ShardInfo* adopted = nullptr;       // in View::adopted()
  const v1::FormRequest* form = nullptr;        // on record
  const v1::InfoResponse* leader = nullptr;     // answered with a lease
  const v1::ShardSettings* settings = nullptr;  // in the newest settings
  std::vector<ReplicaView> replicas;  // every one that is declared, wanted or seen; by name
  // There is a record of it, or a replica that says so: the record may be missing from an API
  // server that was restored from a backup.
  bool formed = false;
  // Without a record, a majority of its replicas says that it was never formed. Nobody can have
  // written anything to it. False while nobody answers.
  bool blank = false;
  bool may_have_quorum = false;  // not known to be without
  bool has_history = false;      // It may have held data, so it is never bootstrapped again.
  // A stray that runs during an adoption, because its volumes may have a newer topology.
  bool probed = false;

  bool creating() const { return declared != nullptr && declared->state() == v1::SHARD_CREATING; }
  std::uint64_t weight() const { return settings == nullptr ? 0 : settings->weight(); }
  const ReplicaView* Find(const std::string& replica) const;
  // Every replica reports an empty volume, so a recorded bootstrap was never carried out.
  bool AllUnformed() const;
};

// Rows of any status: what keeps a shard from retiring.
std::uint64_t RowsOf(const v1::InfoResponse& info);
// Buckets it owns: ACTIVE, PINNED, SENDING.
std::uint64_t OwnedBy(const v1::InfoResponse& info);
// Whether a split task still holds its source: everything before Done, except Aborted.
bool IsOpen(const v1::SplitTask& task);

class View {
 public:
  View(const CollectionSpec& spec, const Observed& observed);

  const v1::Topology* topology() const { return topology_; }  // newest stored; null: none
  // While none is stored, the newest that storages tell of: what a collection that was taken over
  // goes on from. Null: they know of none.
  const v1::Topology* adopted() const { return topology_ == nullptr ? told_ : nullptr; }
  // Newer than the newest that is stored, and in use: the records were restored from a backup.
  const v1::Topology* unrecorded() const { return topology_ == nullptr ? nullptr : told_; }
  const v1::Settings* settings() const { return settings_; }
  std::uint64_t topology_version() const { return topology_ == nullptr ? 0 : topology_->version(); }
  std::uint64_t settings_version() const { return settings_ == nullptr ? 0 : settings_->version(); }
  // Highest that anybody named, stored or not.
  std::uint64_t highest_topology() const { return highest_topology_; }
  std::uint64_t highest_settings() const { return highest_settings_; }
  const v1::Topology* TopologyAt(std::uint64_t version) const;
  // Whether topology `version` is stored and lists the shard.
  bool Declares(std::uint64_t version, ShardUid shard) const;
  bool IsRemoved(ShardUid shard) const { return removed_.contains(shard); }

  std::vector<ShardView>& shards() { return shards_; }
  const std::vector<ShardView>& shards() const { return shards_; }
  const ShardView* Find(ShardUid shard) const;

  // Every router that runs says that it has at least that version. A router that does not answer is
  // not known to have it; `who` then names it.
  bool RoutersKnow(std::uint64_t version, std::string* who) const;
  // A router that answers, and says that it has no answer of that storage; empty: there is none.
  std::string RouterWithout(const std::string& storage) const;
  // A router that reaches the first storage but not the second; empty if there is none.
  std::string RouterWithOnly(const std::string& storage, const std::string& other) const;
  // Whether routers respond, and all of them report that they cannot reach that storage.
  bool NoRouterReaches(const std::string& storage) const;

  // Over the shards that are led: the highest level of any, and a shard's buckets at that level.
  std::uint32_t level() const { return level_; }
  std::uint64_t AtHighestLevel(const v1::InfoResponse& info, std::uint64_t buckets) const;

  // Answers that do not fit: another collection, another shard. Sentences.
  const std::vector<std::string>& foreign() const { return foreign_; }

 private:
  // What the observations hold about one shard.
  struct Sources {
    const v1::ShardInfo* declared = nullptr;
    const v1::ShardInfo* adopted = nullptr;
    const v1::ShardSettings* settings = nullptr;
    std::vector<const std::string*> storages;  // names
  };

  void FindTold();
  void IndexShards();
  void IndexRouters();
  void AddProbedShards(std::set<ShardUid>* known);
  void AddShard(const std::string& name, ShardUid uid, Role role, bool probed = false);
  void FillShard(ShardView* shard);

  const CollectionSpec& spec_;
  const Observed& observed_;
  const v1::Topology* topology_ = nullptr;
  const v1::Topology* told_ = nullptr;  // newest in a storage or form, if none so new is stored
  const v1::Settings* settings_ = nullptr;
  std::uint64_t highest_topology_ = 0;
  std::uint64_t highest_settings_ = 0;
  std::uint32_t level_ = 0;
  std::vector<ShardView> shards_;
  std::vector<std::string> foreign_;
  std::map<ShardUid, Sources> sources_;
  std::map<ShardUid, std::size_t> positions_;  // in `shards_`
  std::set<ShardUid> removed_;
  std::set<ShardUid> with_history_;
  std::size_t responding_routers_ = 0;
  std::map<std::string_view, std::vector<std::string_view>> unreached_;  // storage -> routers
  mutable std::map<std::uint64_t, std::set<ShardUid>> declared_;  // by version, filled on demand
};

}  // namespace etalon::controller
