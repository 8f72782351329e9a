// The buckets of a lost shard are refilled while everything fails. Programs are killed, their steps
// arrive again, and they pause while another one refills from another backup or creates the buckets
// empty. Meanwhile clients write, buckets move and a shard splits.

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "backup/testing/memory_object_store.h"
#include "engine/store/keys.h"
#include "repair/refill/refill.h"
#include "repair/repair.h"
#include "sim/backup/lost_shard.h"
#include "sim/backup/program.h"
#include "sim/feed/feed_workload.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/rare_paths.h"
#include "sim/scenarios/splitting.h"

namespace etalon::sim {
namespace {

// Each backup has the keys "0" to "2" for each routing value, with a value of its own. Clients
// overwrite key "0".
class RefillScenario {
 public:
  RefillScenario(Cluster& cluster, std::uint32_t lost_buckets)
      : cluster_(cluster), lost_buckets_(lost_buckets) {}

  Outcome Run() {
    if (!AddBackup("first") || !AddBackup("second")) return Failed("a backup cannot be written");
    if (FeedWorkload* feed = run_.feed()) {
      feed->writes().Stop();  // CheckReplica accepts no other records.
      feed->losses().SetRewritten(true);
    }
    chaos_.Start();
    world_.After(kFaultsFor, [this] { chaos_.Relent(); });
    while (Faulty() && !RunProgram(/*rival=*/false).ok()) run_.For(std::chrono::milliseconds(100));
    faults_end_ = world_.now();
    chaos_.Relent();
    if (run_.For(std::chrono::seconds(30))) {
      const Status last = RunProgram(/*rival=*/false);
      if (!last.ok()) run_.Fail("the refill fails: " + last.ToString());
    }
    if (run_.Conclude()) CheckReplicas(/*settled=*/true);
    Outcome outcome = run_.Result(", " + std::to_string(programs_) + " programs, " +
                                  std::to_string(chaos_.kills()) + " kills");
    outcome.acknowledged = written_.size();
    return outcome;
  }

 private:
  static constexpr std::chrono::seconds kFaultsFor{60};
  static constexpr char kClientValue[] = "client";

  bool Faulty() const { return world_.now() < faults_end_ && run_.failure().empty(); }
  bool Happens(std::uint64_t one_in, const char* act) {
    return random_.Chance(1, one_in) && world_.Act(act);
  }
  std::uint32_t values() const { return 4 * cluster_.bucket_count(); }
  const v1::Space& space() const { return cluster_.topology().spaces(0); }
  std::string KeyOf(std::uint64_t value, const char* key, std::uint32_t space_offset = 0) const {
    return store::DataKey(RoutingValue(value), cluster_.bucket_count(),
                          SpaceId(static_cast<std::uint16_t>(space().number() + space_offset)),
                          key);
  }

  bool AddBackup(const std::string& text) {
    backup::Manifest manifest = ManifestFor(cluster_);
    manifest.packed = random_.Chance(1, 2);
    const auto offset = static_cast<std::uint32_t>(random_.Below(2));
    for (v1::Space& one : manifest.spaces) one.set_number(one.number() + offset);
    const std::uint32_t count = manifest.bucket_count;
    std::vector<BucketId> buckets;
    for (std::uint32_t base = 0; base < count; ++base) {
      const auto level = static_cast<std::uint8_t>(random_.Below(3));
      for (std::uint32_t n = base; n < count << level; n += count) buckets.push_back({level, n});
    }
    backup::Records records;
    for (std::uint32_t value = 0; value < values(); ++value) {
      for (const char* key : {"0", "1", "2"}) records[KeyOf(value, key, offset)] = text;
    }
    const auto written = backup::WriteBackup(store_, writer_, manifest, records, buckets, 4);
    if (written.ok()) backups_.push_back(written->id);
    return written.ok();
  }

  Status RunProgram(bool rival) {
    ++programs_;
    BackupProgram program(cluster_);
    LeaderPort port(cluster_);
    port.SetHook([&](int shard, const v1::AdminRequest& request) {
      if (!Faulty()) return OkStatus();
      const bool loads = request.restore().refill().number() > 0;
      if (loads && Happens(rival ? 4 : 20, "kill the program")) program.SetInterrupted(true);
      Disturb(shard, request);
      const std::uint64_t one_in = request.has_restore() ? 8 : 1;
      if (!rival && Happens(one_in, "pause for a rival")) (void)RunProgram(/*rival=*/true);
      return Happens(15, "lose a response") ? DeadlineExceeded("it was lost") : OkStatus();
    });
    if (Faulty() && Happens(10, "create the buckets empty")) {
      may_be_empty_ = true;
      return repair::Repair(port, {.lose_data = true, .create_empty = true}).status();
    }
    const repair::RefillOptions options{.selector = {.backup = backups_[rival ? 1 : 0]},
                                        .lose_data = true,
                                        .step_bytes = 40 + random_.Below(200)};
    return repair::Refill(port, store_, program, options).status();
  }

  void Disturb(int shard, const v1::AdminRequest& request) {
    CheckReplicas(/*settled=*/false);
    Write(random_.Below(values()));
    if (request.has_restore() && Happens(3, "repeat a step")) {
      world_.After(random_.Between(Duration::zero(), std::chrono::seconds(2)),
                   [this, shard, request] {
                     const auto leader = cluster_.LeaderOf(shard);
                     if (leader) cluster_.Admin(*leader, request, [](const v1::AdminResponse&) {});
                   });
    }
    if (request.restore().refill().number() < 2 || !Happens(4, "reshard")) return;
    // The split comes first, while its source is certain to have a bucket.
    if (!std::exchange(split_, true)) {
      SplitUntilCommitted(cluster_, run_, chaos_, 1, 1);
      return;
    }
    const int source = 1 + static_cast<int>(random_.Below(3));
    if (const auto move = PickMove(cluster_, source, 1 + source % 3)) Order(cluster_, *move);
  }

  void Write(std::uint64_t value) {
    v1::PutArgs put;
    put.set_space(space().name());
    put.set_key("0");
    put.set_value(kClientValue);
    v1::ClientRequest request;
    request.mutable_call()->mutable_target()->set_routing_value(value);
    request.mutable_call()->set_function("put");
    request.mutable_call()->set_args(put.SerializeAsString());
    request.mutable_call()->set_timeout_millis(5000);
    cluster_.Call(std::move(request), [this, value](const v1::ClientResponse& response) {
      if (response.has_call() && response.call().status().code() == 0) written_.insert(value);
    });
    run_.For(random_.Between(Duration::zero(), std::chrono::milliseconds(100)));
  }

  void CheckReplicas(bool settled) {
    for (const NodeName& name : cluster_.storages()) {
      const storage::Node* node = cluster_.storage(name);
      if (node == nullptr || !node->Serving() || !node->shard()->formed()) continue;
      if (!node->shard()->store_is_current()) continue;
      const std::string why = CheckReplica(*node->shard(), settled);
      if (!why.empty()) run_.Fail(name + why);
    }
  }

  std::string CheckReplica(const storage::Shard& replica, bool settled) const {
    backup::Records records = StoredRecords(replica);
    std::map<std::uint64_t, std::set<std::string>> origins;  // By bucket. Empty is no record.
    for (std::uint32_t value = 0; value < values(); ++value) {
      if (!replica.state().CheckRead(RoutingValue(value), Epoch()).ok()) continue;
      if (settled && written_.contains(value) && records[KeyOf(value, "0")] != kClientValue) {
        return " has lost a client's write";
      }
      for (const char* key : {"0", "1", "2"}) {
        const auto record = records.extract(KeyOf(value, key));
        const std::string text = record ? record.mapped() : "";
        if (text != kClientValue) origins[value % replica.state().modulus()].insert(text);
      }
    }
    for (const auto& [bucket, texts] : origins) {
      const bool lost = bucket % cluster_.bucket_count() < lost_buckets_;
      if (texts.size() > 1) return " serves a bucket that is incomplete or mixes two backups";
      if (!lost && !texts.contains("")) return " has refilled a bucket that was not lost";
      if (lost && texts.contains("") && !may_be_empty_) return " serves a lost bucket empty";
    }
    for (const auto& [key, text] : records) {
      if (settled || !MayStore(replica.state(), key)) return " keeps records of an absent bucket";
    }
    return "";
  }

  static bool MayStore(const bucket::StateMachine& state, const std::string& key) {
    const auto bucket_at = [&](std::uint32_t level) {
      return store::BucketOfDataKey(key, state.bucket_count(), static_cast<std::uint8_t>(level))
          .value()
          .number;
    };
    const v1::BucketId& partial = state.refill().partial();
    return state.FindRow(bucket_at(state.level())) ||
           (state.refill().has_partial() && bucket_at(partial.level()) == partial.number());
  }

  Cluster& cluster_;
  const std::uint32_t lost_buckets_;
  SimWorld& world_ = cluster_.world();
  Random& random_ = world_.random();
  Chaos chaos_{cluster_, std::chrono::milliseconds(300)};
  CheckedRun run_{cluster_};
  BackupProgram writer_{cluster_};
  backup::MemoryObjectStore::Objects objects_;
  backup::MemoryObjectStore store_{objects_};
  std::vector<std::string> backups_;
  SteadyTime faults_end_ = world_.now() + kFaultsFor;
  std::set<std::uint64_t> written_;  // The routing values with an acknowledged write.
  bool may_be_empty_ = false;
  bool split_ = false;
  int programs_ = 0;
};

}  // namespace

Outcome RunRefill(SimWorld& world) {
  // A shard with one bucket doubles the modulus when it splits.
  const std::uint32_t per_shard = world.random().Chance(1, 3) ? 1 : 4;
  ClusterOptions options{.shards = 4, .bucket_count = 3 * per_shard};
  options.drift_ppm = RoughClocks(world);
  TakeRarePaths(world, &options.node);
  Cluster cluster(world, options);
  if (!cluster.Form(std::chrono::seconds(30)) || !AbandonFirstShard(cluster)) {
    return Failed("the collection does not form");
  }
  RoughNetwork(world);
  return RefillScenario(cluster, per_shard).Run();
}

}  // namespace etalon::sim
