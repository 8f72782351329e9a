// A scenario: one story in a simulated world, drawn from its seed.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "env/sim/world.h"

namespace etalon::sim {

struct Outcome {
  std::string failure = {};        // empty: all invariants held
  std::uint64_t acknowledged = 0;  // writes
  std::uint64_t torn = 0;          // writes that a loss of power kept in part
  // Numbers of the situations this run was in; see Scenario::situations.
  std::vector<int> reached = {};
  std::string summary = {};
};

inline Outcome Failed(std::string why) { return {.failure = std::move(why)}; }

struct Scenario {
  const char* name;
  const char* about;
  // Of a hundred seeds asked for, so many are run when all scenarios are. From 2 on, at least one
  // is.
  int share;
  // How many situations there are; a run over enough seeds must reach every one. 0: none are
  // counted.
  int situations;
  std::string (*situation)(int);
  // The world is new, and there for questions afterwards.
  Outcome (*run)(SimWorld& world);
};

const std::vector<Scenario>& Scenarios();

// The first act of the scenarios whose names end in "+feed". It turns the change feed on.
inline constexpr char kFeedAct[] = "change feed";
inline bool HasFeed(const SimWorld& world) { return world.acts_by_kind().contains(kFeedAct); }

Outcome RunTransfer(SimWorld& world);
std::string TransferSituation(int number);
extern const int kTransferSituations;

extern const int kSplitSituations;
std::string SplitSituation(int number);
Outcome RunSplit(SimWorld& world);
Outcome RunRebalance(SimWorld& world);
Outcome RunMoney(SimWorld& world);
Outcome RunRetire(SimWorld& world);
Outcome RunRecover(SimWorld& world);
Outcome RunRollback(SimWorld& world);
Outcome RunProperty(SimWorld& world);
Outcome RunMaps(SimWorld& world);
Outcome RunFunctions(SimWorld& world);
Outcome RunClocks(SimWorld& world);
Outcome RunExpiry(SimWorld& world);
Outcome RunJumps(SimWorld& world);
Outcome RunTraffic(SimWorld& world);
Outcome RunCopy(SimWorld& world);
Outcome RunTables(SimWorld& world);
Outcome RunTtl(SimWorld& world);
Outcome RunCounters(SimWorld& world);
Outcome RunRanges(SimWorld& world);
Outcome RunDrop(SimWorld& world);
Outcome RunFeed(SimWorld& world);
Outcome RunLeases(SimWorld& world);
Outcome RunUpgrade(SimWorld& world);
Outcome RunWhole(SimWorld& world);
Outcome RunOutage(SimWorld& world);
Outcome RunDamage(SimWorld& world);
Outcome RunNodes(SimWorld& world);
Outcome RunBackup(SimWorld& world);
Outcome RunRestore(SimWorld& world);
Outcome RunRefill(SimWorld& world);
Outcome RunArchive(SimWorld& world);

}  // namespace etalon::sim
