#include "sim/cluster/cluster.h"

#include <algorithm>
#include <utility>

#include "sim/scenarios/scenario.h"
#include "sim/stores.h"

namespace etalon::sim {

namespace {

v1::Topology MakeTopology(const ClusterOptions& options) {
  v1::Topology t;
  t.set_version(1);
  t.set_collection(kCollection.value());
  t.set_collection_name("sim");
  t.set_bucket_count(options.bucket_count);
  t.mutable_shard_by()->set_field("id");
  t.mutable_shard_by()->set_type(v1::KEY_TYPE_STRING);
  t.mutable_shard_by()->set_hash(v1::HASH_CRC32);
  int number = 1;
  for (const char* name : {"rows", "other", "customers", "accounts"}) {
    v1::Space& space = *t.add_spaces();
    space.set_name(name);
    space.set_number(static_cast<std::uint32_t>(number++));
  }
  return t;
}

}  // namespace

NodeName Cluster::StorageName(int shard, int replica) {
  return "shard-" + std::to_string(shard) + "-" + std::to_string(replica);
}

Cluster::Cluster(SimWorld& world, ClusterOptions options)
    : world_(world), options_(options), topology_(MakeTopology(options)), client_(world) {
  client_.SetCollection(kCollection);
  SetCollidingKeys(options.format >= kShardingKeyFormat);
  settings_.set_version(1);
  settings_.set_mode(options.rebalancer);
  settings_.set_rebalancer(options.rebalancer == v1::REBALANCER_DISABLED ? 0 : Uid(0).value());
  settings_.set_max_sending(4);
  settings_.set_max_receiving(16);
  settings_.set_disbalance_threshold_percent(1);
  settings_.set_max_freeze_millis(5);
  const auto owners = static_cast<std::uint32_t>(options_.shards_with_buckets);
  for (int s = 0; s < options_.shards; ++s) {
    shards_.push_back(s);
    DeclareShard();
    v1::ShardInfo& shard = *topology_.mutable_shards(s);
    shard.set_state(v1::SHARD_NORMAL);
    const auto i = static_cast<std::uint32_t>(s);
    if (i < owners) {
      v1::BucketRange& range = *shard.add_initial();
      range.set_first(options_.bucket_count * i / owners);
      range.set_last(options_.bucket_count * (i + 1) / owners - 1);
    }
  }
  for (int r = 0; r < options_.routers; ++r) router_names_.push_back(RouterName(r));
  if (HasFeed(world) && options_.format >= kJournalFormat) TurnFeedOn();
}

void Cluster::DeclareShard() {
  const auto number = static_cast<int>(all_.size());
  Shard& shard = all_.emplace_back();
  v1::ShardInfo& info = *topology_.add_shards();
  info.set_name("shard-" + std::to_string(number));
  info.set_uid(Uid(number).value());
  for (int r = 0; r < options_.replicas; ++r) {
    const NodeName name = StorageName(number, r);
    places_[name] = {number, shard.names.size()};
    shard.names.push_back(name);
    shard.nodes.push_back(nullptr);
    v1::ReplicaInfo& replica = *info.add_replicas();
    replica.set_name(name);
    replica.set_address(name);
  }
  v1::ShardSettings& settings = *settings_.add_shards();
  settings.set_uid(info.uid());
  settings.set_weight(100);
}

void Cluster::TurnFeedOn() {
  v1::ChangeFeed& feed = *topology_.mutable_changes();
  feed.set_retention_seconds(21'600);
  feed.set_max_bytes(std::uint64_t{1} << 30U);
}

// Faults strike only the shards in shards(), so the new one joins them last.
bool Cluster::AddShard(Duration limit) {
  const auto number = static_cast<int>(all_.size());
  DeclareShard();
  if (!ApplyTopology(limit) || !ApplySettings(limit)) return false;
  for (const NodeName& name : StoragesOf(number)) StartStorage(name, AddNode(name));
  const auto serve = [&] { return std::ranges::all_of(NodesOf(number), &storage::Node::Serving); };
  if (!world_.RunUntil(serve, limit)) return false;
  const v1::AdminRequest request = FormRequestOf(number);
  for (const NodeName& name : StoragesOf(number)) {
    if (!AskReplica(name, request, limit)) return false;
  }
  shards_.push_back(number);
  return true;
}

Cluster::~Cluster() {
  for (const auto& [name, place] : places_) {
    if (storages_.contains(name)) Crash(name);
  }
  for (const NodeName& name : router_names_) {
    if (routers_.contains(name)) Crash(name);
  }
}

storage::Node*& Cluster::SlotOf(const NodeName& name) {
  const Place& place = places_.at(name);
  return all_[static_cast<std::size_t>(place.shard)].nodes[place.replica];
}

Env Cluster::AddNode(const NodeName& name) {
  Random& random = world_.random();
  const auto span = static_cast<std::uint64_t>(options_.drift_ppm);
  return world_.AddNode(name, {.skew = random.Between(Duration::zero(), std::chrono::hours(1)),
                               .drift_ppm = static_cast<std::int64_t>(random.Below(2 * span + 1)) -
                                            options_.drift_ppm});
}

router::Node* Cluster::router(const NodeName& name) {
  auto it = routers_.find(name);
  return it == routers_.end() ? nullptr : it->second.get();
}

void Cluster::StartStorage(const NodeName& name, Env env) {
  storage::NodeOptions options = options_.node;
  options.collection = kCollection;
  options.shard = Uid(places_.at(name).shard);
  options.replica = name;
  options.max_format = MaxFormatOf(name);
  options.seed_topology = topology_;
  if (options_.fast_checkpoints) {
    options.checkpoint_bytes = 4u << 10;
    options.checkpoint_every = std::chrono::seconds(2);
    options.raft.log_bytes = 64u << 10;
    options.raft.log_entries = 200;
  }
  if (options_.adjust) options_.adjust(name, options);
  auto& factory = factories_[name];
  factory = options_.stores ? options_.stores(name, env.disk) : SeededStores(world_, name);
  auto node = std::make_unique<storage::Node>(
      env, options, *factory, [this, name](const Status& status) { Died(name, status); });
  storage::Node* raw = node.get();
  storages_[name] = std::move(node);
  SlotOf(name) = raw;
  world_.SetReceiver(name, [raw](const NodeName& from, Lane lane, const std::string& bytes) {
    raw->OnMessage(from, lane, bytes);
  });
  if (Status status = raw->Start(); !status.ok()) Died(name, status);
}

void Cluster::Died(const NodeName& name, const Status& status) {
  if (!expected_ || !expected_(name, status)) fatal_.push_back(name + ": " + status.ToString());
}

void Cluster::StartRouter(const NodeName& name, Env env) {
  router::Options options;
  options.name = name;
  options.collection = kCollection;
  options.topology = topology_;
  auto node = std::make_unique<router::Node>(env, options);
  router::Node* raw = node.get();
  routers_[name] = std::move(node);
  world_.SetReceiver(name, [raw](const NodeName& from, Lane lane, std::string bytes) {
    raw->OnMessage(from, lane, std::move(bytes));
  });
  world_.net().SetEndWatcher(name, [raw](const NodeName& peer) { raw->OnDisconnect(peer); });
}

void Cluster::Crash(const NodeName& name, CrashKind kind) {
  if (storages_.erase(name) > 0) {
    factories_.erase(name);
    SlotOf(name) = nullptr;
  }
  routers_.erase(name);
  world_.Crash(name, kind);
}

void Cluster::Restart(const NodeName& name) {
  Env env = world_.Restart(name);
  name.rfind("router", 0) == 0 ? StartRouter(name, env) : StartStorage(name, env);
}

void Cluster::ReplaceDisk(const NodeName& storage) {
  if (IsUp(storage)) Crash(storage);
  world_.disk(storage).Wipe();
  Restart(storage);
}

void Cluster::RollBack(const NodeName& storage, const Platter::Names& snapshot) {
  if (IsUp(storage)) Crash(storage);
  world_.disk(storage).Restore(snapshot);
  Restart(storage);
}

void Cluster::Upgrade(const NodeName& storage) {
  if (IsUp(storage)) Crash(storage);
  upgraded_.insert(storage);
  Restart(storage);
}

void Cluster::DeleteShard(int shard) {
  for (const NodeName& name : StoragesOf(shard)) {
    if (IsUp(name)) Crash(name);
  }
  std::erase(shards_, shard);
}

bool Cluster::EachStorage(const std::function<bool(storage::Node&)>& predicate) const {
  return std::all_of(storages_.begin(), storages_.end(),
                     [&](const auto& storage) { return predicate(*storage.second); });
}

bool Cluster::Start(Duration limit) {
  for (const NodeName& name : storages()) StartStorage(name, AddNode(name));
  const auto serves = [](storage::Node& n) { return n.Serving(); };
  return world_.RunUntil([&] { return EachStorage(serves); }, limit);
}

v1::AdminRequest Cluster::FormRequestOf(int shard) {
  v1::AdminRequest request;
  v1::FormRequest& form = *request.mutable_form();
  form.set_collection(kCollection.value());
  form.set_shard(Uid(shard).value());
  form.set_format(options_.format);
  form.set_restore(options_.restore);
  *form.mutable_topology() = topology_;
  *form.mutable_settings() = settings_;
  *form.mutable_ranges() =
      std::ranges::find(topology_.shards(), form.shard(), &v1::ShardInfo::uid)->initial();
  for (const NodeName& name : StoragesOf(shard)) {
    v1::MemberInfo& member = *form.add_members();
    member.set_name(name);
    member.set_member(SlotOf(name)->identity().member.value());
  }
  return request;
}

bool Cluster::FormShards(Duration limit) {
  for (int s : shards_) {
    const v1::AdminRequest request = FormRequestOf(s);
    for (const NodeName& name : StoragesOf(s))
      Admin(name, request, [](const v1::AdminResponse&) {});
  }
  const auto formed = [](storage::Node& n) { return n.shard() != nullptr && n.shard()->formed(); };
  return world_.RunUntil([&] { return EachStorage(formed); }, limit);
}

void Cluster::StartRouters() {
  for (const NodeName& name : router_names_) {
    const Env env = AddNode(name);
    world_.SetWallError(name, options_.router_wall_error);
    StartRouter(name, env);
  }
}

bool Cluster::Complete(Duration limit) {
  topology_.set_version(2);
  topology_.set_complete(true);
  v1::AdminRequest apply;
  *apply.mutable_apply_topology()->mutable_topology() = topology_;
  for (int s : shards_) {
    if (!AdminUntilOk(s, apply, limit)) return false;
  }
  StartRouters();
  return world_.RunUntil(
      [&] {
        for (auto& [name, node] : routers_) {
          if (!node->ready()) return false;
        }
        return true;
      },
      limit);
}

}  // namespace etalon::sim
