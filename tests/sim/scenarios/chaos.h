// Faults that come and go by themselves. A collection survives all of them: of no shard is more
// than one disk lost at a time.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "sim/collection.h"
#include "sim/scenarios/repairs.h"

namespace etalon::sim {

// Clocks, loss, duplicates and late messages (in some seeds very late ones), by the seed.
void RoughNetwork(SimWorld& world);
std::int64_t RoughClocks(SimWorld& world);  // for ClusterOptions::drift_ppm

// From now until `Stop`, now and then one of the faults of the table in chaos.cc, each an act of
// the world.
class Chaos {
 public:
  // Who takes blank disks into their shards, and replaces damaged ones.
  enum class Repair : unsigned char { kItself, kOperator };

  Chaos(Collection& collection, Duration every, Repair repair = Repair::kItself);
  // Lives as long as its world runs.
  void Start() { Later(++life_); }
  void Stop() { ++life_; }
  // Stops, and the network is rough no more: what has taken long has to end now.
  void Relent();
  // No disk is lost or has a bit flipped. For scenarios that damage disks themselves.
  void KeepDisks() { keep_disks_ = true; }
  // Crashes a node and brings it back after a while.
  void Kill(const NodeName& name);
  int kills() const { return kills_; }
  Duration jumped() const { return jumped_; }  // The sum of all jumps of monotonic clocks.
  int jumps() const { return jumps_; }

 private:
  // What is to be done; null: it is not possible now.
  using Deed = std::function<void()>;
  struct Fault {
    const char* kind;
    std::uint64_t weight;
    Deed (Chaos::*plan)(Random&);
  };
  static const std::vector<Fault>& Faults();

  Deed Crash(Random& random);
  Deed CrashInAWrite(Random& random);
  Deed CrashRouter(Random& random);
  Deed Isolate(Random& random);
  Deed Deafen(Random& random);
  Deed Mute(Random& random);
  Deed CutOneWay(Random& random);
  Deed CutFromFollowers(Random& random);
  Deed Clog(Random& random);
  Deed Reset(Random& random);
  Deed StandStill(Random& random);
  Deed JumpClock(Random& random);
  Deed SlowDisk(Random& random);
  Deed SlowReads(Random& random);
  Deed FailSync(Random& random);
  Deed FillDisk(Random& random);
  Deed LoseDisk(Random& random);
  Deed FlipBit(Random& random);
  Deed HandOver(Random& random);

  SimWorld& world() { return collection_.world(); }
  void Later(int life);
  void Strike();
  void CrashNow(const NodeName& name, Random& random);
  void RejoinLater(const NodeName& name, Random& random);
  bool Expected(const NodeName& name, const Status& status);
  void LoseDiskNow(const NodeName& name);
  void WatchDamage(const NodeName& name, const std::string& path);
  // Every disk of the shard of that storage is there, and trusted by its members.
  bool MayLoseOne(const NodeName& name);

  NodeName AnyStorage(Random& random);  // it may be down
  NodeName AnyNode(Random& random);     // a router too
  int AnyShard(Random& random);

  Collection& collection_;
  const Duration every_;
  const Repair repair_;
  Random times_;
  Repairs repairs_;
  int life_ = 0;  // between a Start and its Stop
  int kills_ = 0;
  bool keep_disks_ = false;
  SteadyTime next_jump_;
  Duration jumped_{};
  int jumps_ = 0;
  std::set<NodeName> full_;     // disks without space, a moment ago at the latest
  std::set<NodeName> damaged_;  // disks with a flipped bit, until they were read
};

}  // namespace etalon::sim
