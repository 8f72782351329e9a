#include "sim/scenarios/chaos.h"

#include <algorithm>
#include <vector>

namespace etalon::sim {

namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

// Clocks that are each wrong by so much are within what a lease allows for.
constexpr std::int64_t kWorstDriftPpm = 40'000;
// A jump shortens one gap between two ticks of a replica. A lease allows for that, but not for many
// within an election timeout.
constexpr Duration kBetweenJumps = seconds(1);
constexpr Duration kReadOver = milliseconds(500);
// The log of a replica ends in one of its newest segments: the last one that was written to, or, in
// a new life, the one before. Another is made ahead.
constexpr std::size_t kSegmentsOfTheTail = 3;

}  // namespace

void RoughNetwork(SimWorld& world) {
  Random random = world.ActRandom();
  if (!world.Act("rough network")) return;
  NetworkOptions& net = world.net().options();
  net.loss_permille = static_cast<std::uint32_t>(random.Below(30));
  net.duplicate_permille = static_cast<std::uint32_t>(random.Below(30));
  net.slow_permille = static_cast<std::uint32_t>(random.Below(20));
  net.slow_max = milliseconds(20 + random.Below(300));
  net.reorder = random.Chance(3, 4);
  if (random.Chance(1, 4)) {
    net.slow_permille = 2;
    net.slow_max = seconds(1 + random.Below(8));
  }
}

std::int64_t RoughClocks(SimWorld& world) {
  return world.ActRandom().Chance(1, 3) && world.Act("fast and slow clocks") ? kWorstDriftPpm : 100;
}

const std::vector<Chaos::Fault>& Chaos::Faults() {
  static const std::vector<Fault> kFaults = {
      {"crash", 4, &Chaos::Crash},
      // A quick disk is seldom met at work: it is slow first, so that a crash leaves a torn tail.
      {"crash in a write", 3, &Chaos::CrashInAWrite},
      {"router's crash", 2, &Chaos::CrashRouter},
      {"node cut off", 2, &Chaos::Isolate},
      {"deaf node", 1, &Chaos::Deafen},
      {"mute node", 1, &Chaos::Mute},
      {"one-way cut", 1, &Chaos::CutOneWay},
      // But not from routers and other shards.
      {"leader cut from its followers", 2, &Chaos::CutFromFollowers},
      {"clogged link", 1, &Chaos::Clog},
      {"reset connection", 2, &Chaos::Reset},
      {"process stands still", 2, &Chaos::StandStill},
      {"clock jumps", 1, &Chaos::JumpClock},
      {"slow disk", 2, &Chaos::SlowDisk},
      {"slow reads", 2, &Chaos::SlowReads},
      {"failed sync", 2, &Chaos::FailSync},
      {"full disk", 1, &Chaos::FillDisk},
      {"lost disk", 1, &Chaos::LoseDisk},
      {"flipped bit", 1, &Chaos::FlipBit},
      {"hand-over", 2, &Chaos::HandOver},
  };
  return kFaults;
}

Chaos::Chaos(Collection& collection, Duration every, Repair repair)
    : collection_(collection),
      every_(every),
      repair_(repair),
      times_(collection.world().random().Fork()),
      repairs_(collection) {
  collection_.OnFatal(
      [this](const NodeName& name, const Status& status) { return Expected(name, status); });
}

void Chaos::Relent() {
  Stop();
  world().net().options() = NetworkOptions{};
}

void Chaos::Later(int life) {
  world().After(times_.Between(every_ / 2, every_ * 2), [this, life] {
    if (life != life_) return;
    Strike();
    Later(life);
  });
}

void Chaos::Strike() {
  if (collection_.shards().empty()) return;
  Random random = world().ActRandom();
  std::uint64_t sum = 0;
  for (const Fault& fault : Faults()) sum += fault.weight;
  // What is not possible now is left for the next one of the table.
  std::uint64_t drawn = random.Below(sum);
  for (const Fault& fault : Faults()) {
    if (drawn >= fault.weight) {
      drawn -= fault.weight;
      continue;
    }
    drawn = 0;
    const Deed deed = (this->*fault.plan)(random);
    if (!deed) continue;
    if (world().Act(fault.kind)) deed();
    return;
  }
}

// ---- who is struck ----

int Chaos::AnyShard(Random& random) {
  const auto& shards = collection_.shards();
  return shards[random.Below(shards.size())];
}

NodeName Chaos::AnyStorage(Random& random) {
  const auto& names = collection_.StoragesOf(AnyShard(random));
  return names[random.Below(names.size())];
}

NodeName Chaos::AnyNode(Random& random) {
  const auto& routers = collection_.routers();
  if (routers.empty() || random.Chance(3, 4)) return AnyStorage(random);
  return routers[random.Below(routers.size())];
}

// ---- processes ----

void Chaos::Kill(const NodeName& name) {
  Random random = world().ActRandom();
  if (collection_.IsUp(name) && world().Act("crash")) CrashNow(name, random);
}

void Chaos::CrashNow(const NodeName& name, Random& random) {
  if (!collection_.IsUp(name)) return;
  ++kills_;
  world().disk(name).FailSync(0);
  collection_.Crash(name, random.Chance(2, 3) ? CrashKind::kPower : CrashKind::kProcess);
  world().After(random.Between(milliseconds(100), seconds(3)), [this, name] {
    if (!collection_.IsUp(name)) collection_.Restart(name);
  });
}

Chaos::Deed Chaos::Crash(Random& random) {
  const NodeName name = AnyStorage(random);
  if (!collection_.IsUp(name)) return nullptr;
  return [this, name, random]() mutable { CrashNow(name, random); };
}

Chaos::Deed Chaos::CrashInAWrite(Random& random) {
  const NodeName name = AnyStorage(random);
  if (!collection_.IsUp(name)) return nullptr;
  return [this, name, random]() mutable {
    world().disk(name).SetLatency(milliseconds(10), milliseconds(60));
    world().After(random.Between(milliseconds(1), milliseconds(100)),
                  [this, name, random]() mutable {
                    world().disk(name).SetLatency(microseconds(20), microseconds(200));
                    CrashNow(name, random);
                  });
  };
}

Chaos::Deed Chaos::CrashRouter(Random& random) {
  const auto& routers = collection_.routers();
  if (routers.empty()) return nullptr;
  const NodeName name = routers[random.Below(routers.size())];
  if (!collection_.IsUp(name)) return nullptr;
  return [this, name, random]() mutable { CrashNow(name, random); };
}

Chaos::Deed Chaos::StandStill(Random& random) {
  const NodeName name = AnyNode(random);
  if (!collection_.IsUp(name)) return nullptr;
  const Duration duration = random.Between(milliseconds(50), milliseconds(1500));
  return [this, name, duration] { world().Pause(name, duration); };
}

// Ahead, by less than what request IDs live for.
Chaos::Deed Chaos::JumpClock(Random& random) {
  const NodeName name = AnyNode(random);
  if (!collection_.IsUp(name) || world().now() < next_jump_) return nullptr;
  const Duration ahead = random.Between(milliseconds(1), seconds(5));
  return [this, name, ahead] {
    next_jump_ = world().now() + kBetweenJumps;
    jumped_ += ahead;
    ++jumps_;
    world().JumpClock(name, ahead);
  };
}

Chaos::Deed Chaos::HandOver(Random& random) {
  const auto leader = collection_.LeaderOf(AnyShard(random));
  if (!leader) return nullptr;
  return [this, leader] {
    v1::AdminRequest request;
    request.mutable_transfer_leader();
    collection_.Admin(*leader, request, [](const v1::AdminResponse&) {});
  };
}

// ---- the network ----

void Chaos::RejoinLater(const NodeName& name, Random& random) {
  world().After(random.Between(milliseconds(200), seconds(3)),
                [this, name] { world().net().Join(name); });
}

Chaos::Deed Chaos::Isolate(Random& random) {
  const NodeName name = AnyNode(random);
  return [this, name, random]() mutable {
    world().net().Isolate(name);
    RejoinLater(name, random);
  };
}

Chaos::Deed Chaos::Deafen(Random& random) {
  const NodeName name = AnyNode(random);
  return [this, name, random]() mutable {
    world().net().Deafen(name);
    RejoinLater(name, random);
  };
}

Chaos::Deed Chaos::Mute(Random& random) {
  const NodeName name = AnyNode(random);
  return [this, name, random]() mutable {
    world().net().Mute(name);
    RejoinLater(name, random);
  };
}

Chaos::Deed Chaos::CutOneWay(Random& random) {
  const NodeName from = AnyStorage(random);
  const NodeName to = AnyNode(random);
  const Duration duration = random.Between(milliseconds(200), seconds(3));
  return [this, from, to, duration] {
    world().net().CutOneWay(from, to);
    world().After(duration, [this, from, to] { world().net().Heal(from, to); });
  };
}

Chaos::Deed Chaos::CutFromFollowers(Random& random) {
  const int shard = AnyShard(random);
  const auto leader = collection_.LeaderOf(shard);
  if (!leader) return nullptr;
  const Duration duration = random.Between(milliseconds(500), seconds(4));
  return [this, shard, leader, duration] {
    for (const NodeName& follower : collection_.StoragesOf(shard)) {
      if (follower == *leader) continue;
      world().net().Cut(*leader, follower);
      world().After(duration, [this, leader, follower] { world().net().Heal(*leader, follower); });
    }
  };
}

Chaos::Deed Chaos::Clog(Random& random) {
  const NodeName from = AnyNode(random);
  const NodeName to = AnyStorage(random);
  const std::uint64_t bytes_per_second = random.Between(1'000, 30'000);
  const Duration duration = random.Between(milliseconds(200), seconds(4));
  return [this, from, to, bytes_per_second, duration] {
    world().net().Clog(from, to, bytes_per_second, duration);
  };
}

Chaos::Deed Chaos::Reset(Random& random) {
  const NodeName a = AnyNode(random);
  const NodeName b = AnyStorage(random);
  return [this, a, b] { world().net().Reset(a, b); };
}

// ---- disks ----

Chaos::Deed Chaos::SlowDisk(Random& random) {
  const NodeName name = AnyStorage(random);
  if (!collection_.IsUp(name)) return nullptr;
  const Duration slowest = random.Between(milliseconds(5), milliseconds(300));
  const Duration duration = random.Between(milliseconds(200), seconds(2));
  return [this, name, slowest, duration] {
    world().disk(name).SetLatency(milliseconds(1), slowest);
    world().After(duration, [this, name] {
      world().disk(name).SetLatency(microseconds(20), microseconds(200));
    });
  };
}

Chaos::Deed Chaos::SlowReads(Random& random) {
  const NodeName name = AnyStorage(random);
  if (!collection_.IsUp(name)) return nullptr;
  const Duration slowest = random.Between(milliseconds(2), milliseconds(800));
  const Duration duration = random.Between(milliseconds(200), seconds(3));
  return [this, name, slowest, duration] {
    world().disk(name).SetReadLatency(milliseconds(1), slowest);
    world().After(duration, [this, name] {
      world().disk(name).SetReadLatency(microseconds(20), microseconds(500));
    });
  };
}

Chaos::Deed Chaos::FailSync(Random& random) {
  const NodeName name = AnyStorage(random);
  if (!collection_.IsUp(name)) return nullptr;
  return [this, name] { world().disk(name).FailSync(); };
}

Chaos::Deed Chaos::FillDisk(Random& random) {
  const NodeName name = AnyStorage(random);
  if (!collection_.IsUp(name) || full_.contains(name)) return nullptr;
  const std::uint64_t room = random.Below(100'000);
  const Duration duration = random.Between(milliseconds(100), seconds(4));
  return [this, name, room, duration] {
    full_.insert(name);
    SimDisk& disk = world().disk(name);
    disk.SetCapacity(disk.used() + room);
    world().After(duration, [this, name] { world().disk(name).SetCapacity(SimDisk::kAmple); });
    world().After(duration + seconds(1), [this, name] { full_.erase(name); });
  };
}

bool Chaos::MayLoseOne(const NodeName& name) {
  const int shard = collection_.ShardOf(name);
  const auto& names = collection_.StoragesOf(shard);
  const bucket::StateMachine* state = collection_.LeaderState(shard);
  if (keep_disks_ || std::min(names.size(), collection_.replicas()) < 3) return false;
  if (state == nullptr || repairs_.Busy(shard)) return false;
  return std::all_of(names.begin(), names.end(), [&](const NodeName& each) {
    const storage::Node* node = collection_.storage(each);
    if (node == nullptr || !node->Serving() || damaged_.contains(each)) return false;
    if (node->shard()->damaged()) return false;
    const auto& members = state->members();
    return std::any_of(members.begin(), members.end(), [&](const v1::MemberInfo& member) {
      return member.member() == node->identity().member.value() && !member.learner();
    });
  });
}

Chaos::Deed Chaos::LoseDisk(Random& random) {
  const NodeName name = AnyStorage(random);
  if (!MayLoseOne(name)) return nullptr;
  return [this, name] { LoseDiskNow(name); };
}

void Chaos::LoseDiskNow(const NodeName& name) {
  damaged_.erase(name);
  if (collection_.IsUp(name)) collection_.Crash(name, CrashKind::kPower);
  if (!collection_.IsUp(name)) {
    world().disk(name).FailSync(0);
    world().disk(name).Wipe();
    collection_.Restart(name);
  }
  if (repair_ == Repair::kItself) repairs_.Begin(name);
}

// In any file but the end of the log: there it looks like a write that a crash cut short.
Chaos::Deed Chaos::FlipBit(Random& random) {
  const NodeName name = AnyStorage(random);
  if (!MayLoseOne(name)) return nullptr;
  SimDisk& disk = world().disk(name);
  std::vector<std::string> files = disk.Files();
  const auto in_log = [](const std::string& path) { return path.rfind("log/", 0) == 0; };
  const auto segments = static_cast<std::size_t>(std::count_if(files.begin(), files.end(), in_log));
  std::size_t nth = 0;
  std::erase_if(files, [&](const std::string& path) {
    return disk.DurableSize(path) == 0 || (in_log(path) && ++nth + kSegmentsOfTheTail > segments);
  });
  if (files.empty()) return nullptr;
  const std::string path = files[random.Below(files.size())];
  const std::uint64_t offset = random.Below(disk.DurableSize(path));
  const auto bit = static_cast<unsigned>(random.Below(8));
  return [this, name, path, offset, bit, random]() mutable {
    damaged_.insert(name);
    world().disk(name).FlipBit(path, offset, bit);
    // An operator may be told meanwhile that the two others are not wanted any more.
    const Duration unread = repair_ == Repair::kOperator
                                ? Duration::zero()
                                : random.Between(Duration::zero(), seconds(2));
    world().After(unread, [this, name, path, random]() mutable {
      if (!damaged_.contains(name)) return;
      CrashNow(name, random);
      WatchDamage(name, path);
    });
  };
}

// A storage reads all of its disk after it starts. If it still serves then, the bit meant nothing.
void Chaos::WatchDamage(const NodeName& name, const std::string& path) {
  world().After(kReadOver, [this, name, path] {
    if (!damaged_.contains(name)) return;
    const storage::Node* node = collection_.storage(name);
    if (node != nullptr && node->Serving() && !node->shard()->Stuck().ok()) {
      if (repair_ == Repair::kItself) return LoseDiskNow(name);
      damaged_.erase(name);
      return;
    }
    // A table file is read when its entry is applied, which may be long after the restart.
    const bool unread = path.starts_with("tables/") && world().disk(name).Size(path).ok();
    if (unread || node == nullptr || !node->Serving() || !node->shard()->log().Verified()) {
      return WatchDamage(name, path);
    }
    damaged_.erase(name);
  });
}

bool Chaos::Expected(const NodeName& name, const Status& status) {
  // Whoever said so may still be in the middle of something.
  const auto soon = [&](std::function<void()> then) {
    world().After(milliseconds(1), std::move(then));
    return true;
  };
  Random random = times_.Fork();
  if (status.reason() == Reason::kCorrupt && damaged_.contains(name)) {
    if (repair_ == Repair::kOperator) return damaged_.erase(name) > 0;
    return soon([this, name] { LoseDiskNow(name); });
  }
  const bool failed = status.code() == Code::kDataLoss && world().disk(name).poisoned();
  const bool full = status.reason() == Reason::kDiskFull && full_.contains(name);
  // A replica without its state and without a leader restarts to load it again.
  const bool retries = status.reason() == Reason::kStorageIsDisabled;
  if (!failed && !full && !retries) return false;
  return soon([this, name, random]() mutable { CrashNow(name, random); });
}

}  // namespace etalon::sim
