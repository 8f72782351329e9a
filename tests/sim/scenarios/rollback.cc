// One shard, the victim, goes back in time or is lost, after buckets have moved. A partition and
// ordinary changes follow, and then the repairs of the manual. The victim may lose only its own
// writes: what the other shards held at the failure is never displaced or deleted.

#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "repair/repair.h"
#include "sim/checkers/invariants.h"
#include "sim/feed/feed_workload.h"
#include "sim/scenarios/moves.h"
#include "sim/scenarios/repairs.h"
#include "sim/scenarios/run.h"
#include "sim/scenarios/scenario.h"
#include "sim/workloads/stamps.h"

namespace etalon::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

enum class Damage : std::uint8_t {
  kOlderVolumes,   // All replicas return on older volumes.
  kOlderSurvivor,  // One does, the others are lost, and a recovery is forced.
  kOlderFollower,  // One follower does.
  kAllLost,        // The shard is given up.
};

class RepairPort final : public repair::Cluster {
 public:
  explicit RepairPort(sim::Cluster& cluster) : cluster_(cluster) {}

  Result<std::vector<ShardUid>> ListShards() override {
    return std::vector{sim::Cluster::Uid(cluster_.shards().front())};
  }
  v1::AdminResponse CallLeader(ShardUid shard, const v1::AdminRequest& request) override {
    const auto number = static_cast<int>(shard.value() - sim::Cluster::Uid(0).value());
    return cluster_.AskShard(number, request, milliseconds(400))
        .value_or(storage::AdminFailure(Unavailable(Reason::kNonMaster, "no leader responds")));
  }
  SteadyTime Now() override { return cluster_.world().now(); }
  void Sleep(Duration duration) override { cluster_.world().RunFor(duration); }

 private:
  sim::Cluster& cluster_;
};

bool HasCompleteCopy(const bucket::StateMachine& state, std::uint32_t number) {
  const std::optional<bucket::Row> row = state.FindRow(number);
  if (!row || row->status == bucket::RowStatus::kGarbage) return false;
  return row->status != bucket::RowStatus::kReceiving ||
         state.incoming().at(row->transfer).prepared;
}

class RollbackStory {
 public:
  RollbackStory(Cluster& cluster, CheckedRun& run, Damage damage)
      : cluster_(cluster), run_(run), damage_(damage) {
    cluster_.OnFatal([this](const NodeName& name, const Status& status) {
      if (name != older_follower_ || status.code() != Code::kDataLoss) return false;
      world_.After(milliseconds(100), [this, name] {
        cluster_.ReplaceDisk(name);
        members_.Begin(name);
      });
      return true;
    });
  }

  bool Play() {
    if (!Write() || !MoveSome() || !Write() || !TakeSnapshots()) return false;
    if (!ElectAgain() || !MoveSome() || !Write() || !InterruptAMove() || !Strike()) return false;
    run_.Add([this] { return CheckCopies(); });
    return GoOnInAPartition() && Repair() && CheckRecords();
  }

 private:
  int AnyPeer() { return (victim_ + 1 + static_cast<int>(random_.Below(2))) % 3; }
  bool Write() { return stamps_.WriteRound() || run_.Fail("a bucket cannot be written"); }
  void MoveOne(int source, int target) {
    if (const auto move = PickMove(cluster_, source, target)) Order(cluster_, *move);
  }

  bool MoveSome() {
    for (int i = 0; i < 3; ++i) {
      MoveOne(victim_, AnyPeer());
      if (random_.Chance(2, 3)) MoveOne(AnyPeer(), victim_);
      if (const auto move = PickMove(cluster_)) Order(cluster_, *move);
      if (!run_.For(milliseconds(300))) return false;
    }
    return true;
  }

  // They catch a transfer in each direction at a random step.
  bool TakeSnapshots() {
    MoveOne(victim_, AnyPeer());
    MoveOne(AnyPeer(), victim_);
    if (!run_.For(random_.Between(Duration::zero(), milliseconds(20)))) return false;
    for (const NodeName& name : cluster_.StoragesOf(victim_)) {
      snapshots_[name] = world_.disk(name).Snapshot();
    }
    return true;
  }

  bool ElectAgain() {
    for (std::uint64_t left = random_.Below(4); left > 0; --left) {
      if (const auto leader = cluster_.LeaderOf(victim_)) {
        cluster_.Crash(*leader);
        cluster_.Restart(*leader);
      }
      if (!run_.For(seconds(3))) return false;
    }
    return true;
  }

  // The failure comes when a target has a complete copy, or a source has committed.
  bool InterruptAMove() {
    const bool outgoing = random_.Chance(2, 3);
    const int peer = AnyPeer();
    const auto move =
        outgoing ? PickMove(cluster_, victim_, peer) : PickMove(cluster_, peer, victim_);
    if (!move) return true;
    Order(cluster_, *move);
    const auto reached = [&] {
      const bucket::StateMachine* state = cluster_.LeaderState(peer);
      return state != nullptr &&
             (outgoing ? HasCompleteCopy(*state, move->bucket) : state->counts().sent() > 0);
    };
    return run_.Until(reached, seconds(1), nullptr);
  }

  bool Strike() {
    const std::vector<NodeName> names = cluster_.StoragesOf(victim_);
    if (damage_ == Damage::kOlderFollower) {
      older_follower_ = names[cluster_.LeaderOf(victim_) == names[0] ? 1 : 0];
      cluster_.RollBack(older_follower_, snapshots_[older_follower_]);
      for (std::uint32_t b = 0; b < cluster_.bucket_count(); ++b) intact_.insert(b);
      return true;
    }
    for (const NodeName& name : names) cluster_.Crash(name);
    if (FeedWorkload* feed = run_.feed()) feed->losses().SetRewritten(true);
    if (!run_.For(seconds(random_.Chance(1, 4) ? 40 : 2))) return false;
    for (std::uint32_t b = 0; b < cluster_.bucket_count(); ++b) {
      if (NewestCopyExists(b)) intact_.insert(b);
    }
    if (damage_ == Damage::kAllLost) return Abandon();
    if (random_.Chance(1, 2)) {
      for (const NodeName& router : cluster_.routers()) cluster_.Crash(router);
    }
    if (random_.Chance(3, 4)) CutShards(cluster_, victim_, AnyPeer());
    if (damage_ == Damage::kOlderVolumes && run_.feed() != nullptr) run_.feed()->DropMirrors();
    for (const NodeName& name : names) {
      if (damage_ == Damage::kOlderVolumes || name == names[0]) {
        cluster_.RollBack(name, snapshots_[name]);
      } else {
        cluster_.ReplaceDisk(name);
        members_.Begin(name);
      }
    }
    return damage_ == Damage::kOlderVolumes || cluster_.Recover(names[0], seconds(30)) ||
           run_.Fail("the shard is not recovered");
  }

  bool Abandon() {
    cluster_.DeleteShard(victim_);
    cluster_.mutable_topology().mutable_shards()->DeleteSubrange(victim_, 1);
    cluster_.mutable_topology().add_removed_shards(Cluster::Uid(victim_).value());
    cluster_.settings().mutable_shards()->DeleteSubrange(victim_, 1);
    if (!cluster_.ApplyTopology(seconds(30))) return run_.Fail("the shard cannot be removed");
    const auto settled = repair::SettleAbandoned(port_, Cluster::Uid(victim_));
    return settled.ok() || run_.Fail("abandon: " + settled.status().ToString());
  }

  // The settings also make the victim's log grow past the entries that it has lost.
  bool GoOnInAPartition() {
    v1::Settings& settings = cluster_.settings();
    if (random_.Chance(1, 2)) {
      settings.set_mode(v1::REBALANCER_AUTOMATIC);
      settings.set_rebalancer(Cluster::Uid(AnyPeer()).value());
    }
    for (int i = 0; i < 120; ++i) {
      if (!cluster_.ApplySettings(seconds(30))) return run_.Fail("settings cannot be applied");
    }
    for (int i = 0; i < 8; ++i) {
      MoveOne(victim_, AnyPeer());
      if (!run_.For(seconds(2))) return false;
    }
    world_.net().HealAll();
    return run_.For(seconds(15)) && MoveSome();
  }

  // Whatever `repair` leaves open, the administrator decides against the victim's copy.
  bool Repair() {
    repairing_ = true;
    for (int attempt = 0; attempt < 12; ++attempt) {
      const auto report = repair::Repair(port_, {.lose_data = true, .create_empty = true});
      if (!report.ok()) return run_.Fail("repair: " + report.status().ToString());
      if (report->unresolved.empty()) return true;
      const repair::Unresolved& copy = report->unresolved.front();
      const bool keep = copy.shard != Cluster::Uid(victim_);
      const auto released = repair::Release(port_, {copy.shard, copy.bucket, keep, true});
      if (!released.ok()) return run_.Fail("release: " + released.status().ToString());
      if (!run_.For(seconds(2))) return false;
    }
    return run_.Fail("the repairs do not end");
  }

  bool CheckRecords() {
    for (const NodeName& router : cluster_.routers()) {
      if (!cluster_.IsUp(router)) cluster_.Restart(router);
    }
    for (const std::uint32_t b : std::exchange(intact_, {})) {
      if (const std::optional<int> round = stamps_.Read(b); round != stamps_.round()) {
        return run_.Fail(fmt::format("bucket {} reads round {}", b, round.value_or(-1)));
      }
    }
    return Write() && (damage_ == Damage::kAllLost ||
                       run_.Until([this] { return IsWhole(cluster_, victim_); }, seconds(60),
                                  "the shard does not get its replicas back"));
  }

  bool NewestCopyExists(std::uint32_t b) const {
    for (const int shard : cluster_.shards()) {
      for (const storage::Node* node : cluster_.NodesOf(shard)) {
        if (node == nullptr || node->shard() == nullptr || !node->shard()->formed()) continue;
        const bucket::StateMachine& state = node->shard()->state();
        if (HasCompleteCopy(state, b) && Stamps::Stored(state, b) == stamps_.round()) return true;
      }
    }
    return false;
  }

  std::string CheckCopies() {
    // A violation lasts, so there is no need to read every copy after every event.
    if (world_.now() < next_check_) return "";
    next_check_ = world_.now() + milliseconds(100);
    for (const std::uint32_t b : intact_) {
      if (!NewestCopyExists(b)) return fmt::format("the newest copy of bucket {} is deleted", b);
      for (const int shard : cluster_.shards()) {
        const bucket::StateMachine* state = cluster_.LeaderState(shard);
        if (shard == victim_ || state == nullptr) continue;
        if (state->counts().quarantined() > 0 && !repairing_) {
          return fmt::format("the undamaged shard {} has quarantined a bucket", shard);
        }
        if (state->CheckRead(RoutingValue(b), Epoch()).ok() &&
            Stamps::Stored(*state, b) != stamps_.round()) {
          return fmt::format("the undamaged shard {} serves a stale copy of bucket {}", shard, b);
        }
      }
    }
    return "";
  }

  Cluster& cluster_;
  CheckedRun& run_;
  const Damage damage_;
  SimWorld& world_ = cluster_.world();
  Random& random_ = world_.random();
  const int victim_ = static_cast<int>(random_.Below(3));
  Stamps stamps_{cluster_};
  Repairs members_{cluster_};
  RepairPort port_{cluster_};
  std::map<NodeName, Platter::Names> snapshots_;
  NodeName older_follower_;
  std::set<std::uint32_t> intact_;  // The buckets whose newest copy has survived the failure.
  bool repairing_ = false;
  SteadyTime next_check_;
};

}  // namespace

Outcome RunRollback(SimWorld& world) {
  const auto damage = static_cast<Damage>(world.seed() % 6 % 4);
  ClusterOptions options;
  options.fast_checkpoints = world.random().Chance(1, 2);
  if (damage == Damage::kOlderVolumes && world.random().Chance(1, 2)) options.replicas = 1;
  if (damage != Damage::kOlderVolumes && !HasFeed(world) && world.random().Chance(1, 4))
    options.format = kRestoreFormat;
  Cluster cluster(world, options);
  if (!cluster.Form(seconds(30))) return Failed("the collection does not form");
  CheckedRun run(cluster, CheckedRun::Disks::kLossy);
  RollbackStory story(cluster, run, damage);
  if (story.Play()) (void)run.Conclude();
  return run.Result("");
}

}  // namespace etalon::sim
