// A whole cluster in one thread: nodes with their clocks, executors, disks and network, driven by
// one heap of events. Deterministic: the same seed and the same calls give the same history, and
// trace() tells whether they did.
//
// A node's crash is the destruction of the node's object by its owner, together with Crash(name)
// (in either order, nothing in between): tasks, timers, disk completions and messages under way to
// the old life never run. Restart(name) begins the next life on the same disk.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "common/random.h"
#include "env/env.h"
#include "env/sim/disk.h"
#include "env/sim/events.h"
#include "env/sim/network.h"
#include "env/sim/node_env.h"

namespace etalon::sim {

enum class CrashKind : unsigned char {
  kPower,    // the machine stops: the disk keeps what was synced, and of the rest what it likes
  kProcess,  // the process dies: all that it wrote is there, though not durable
};

class SimWorld {
 public:
  explicit SimWorld(std::uint64_t seed);
  std::uint64_t seed() const { return seed_; }

  struct ClockOptions {
    Duration skew{};
    std::int64_t drift_ppm = 0;
  };
  // A new name. Without options the clock is skewed by up to an hour and drifts by up to 100 ppm.
  // The Env is good until Crash; its references outlive it.
  Env AddNode(const NodeName& name);
  Env AddNode(const NodeName& name, ClockOptions clock);
  void SetReceiver(const NodeName& name, Network::Receiver receiver);
  void Crash(const NodeName& name, CrashKind kind = CrashKind::kPower);
  Env Restart(const NodeName& name);
  bool IsUp(const NodeName& name) const;
  // The node does nothing for that long (its process stands still; time and messages go on).
  void Pause(const NodeName& name, Duration duration);
  // Its clock jumps ahead, or stands still for that long while everything else goes on.
  void JumpClock(const NodeName& name, Duration ahead);
  void StopClock(const NodeName& name, Duration duration);
  // From now on its wall clock is ahead by this much, or behind.
  void SetWallError(const NodeName& name, Duration ahead) { At(name).clock->SetWallError(ahead); }

  SimDisk& disk(const NodeName& name) { return *At(name).disk; }
  Network& net() { return net_; }

  SteadyTime now() const { return events_.now(); }
  Random& random() { return random_; }
  // An event of the world itself; no crash drops it.
  void After(Duration delay, Task task);

  // Runs events until `done` holds, which is asked before the first and after each; false when
  // `limit` passes before. Ends the process when very many events happen at one moment: a timer
  // that is set to a time that has come, again and again.
  bool RunUntil(const std::function<bool()>& done, Duration limit);
  void RunFor(Duration duration);

  // Asked after each event, before `done` is.
  void SetObserver(std::function<void()> observer) { observer_ = std::move(observer); }

  // ---- acts: faults, and steps of a story that it can do without ----
  // They are numbered from 0 in the order in which they are asked for, so that the same story can
  // be played without some of them. To be asked before each; false: it is left out.
  bool Act(std::string_view kind);
  // For the choices of the next act: they depend on the seed and its number alone, so that the
  // others do not change when one is left out.
  Random ActRandom() const;
  void SetWithout(std::set<std::uint64_t> acts) { without_ = std::move(acts); }
  std::uint64_t acts() const { return acts_; }  // asked for so far
  using ActCounts = std::map<std::string, std::uint64_t, std::less<>>;
  const ActCounts& acts_by_kind() const { return acts_by_kind_; }  // those that were not left out

  // Mixes something that must be equal in equal runs.
  void Mix(std::uint64_t value) { events_.Mix(value); }
  std::uint64_t trace() const { return events_.trace(); }
  // Log lines of the nodes go to standard error, and acts.
  void SetEcho(bool echo) { echo_ = echo; }

 private:
  struct Node {
    Events::Owner owner;
    std::unique_ptr<SimClock> clock;
    std::unique_ptr<SimExecutor> executor;
    std::unique_ptr<SimTransport> transport;
    std::unique_ptr<SimDisk> disk;
    std::unique_ptr<SimLogger> logger;
    bool up = true;
  };

  Node& At(const NodeName& name);
  Env EnvOf(Node& node);
  void ChangeClock(const NodeName& name, const std::function<void(SimClock&)>& change);

  const std::uint64_t seed_;
  Events events_;
  Random random_;
  Network net_;
  std::map<NodeName, Node> nodes_;
  std::function<void()> observer_;
  bool echo_ = false;
  std::uint64_t acts_ = 0;
  std::set<std::uint64_t> without_;
  ActCounts acts_by_kind_;

  static constexpr std::uint64_t kSpinning = 1'000'000;
  std::uint64_t at_once_ = 0;  // events since time last went on
};

}  // namespace etalon::sim
