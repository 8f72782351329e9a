#include "sim/scenarios/scenario.h"

namespace etalon::sim {
namespace {

// A scenario of its own, so that the seeds of the original keep their meaning.
template <Outcome (*run)(SimWorld&)>
Scenario WithFeed(const char* name, int share) {
  return {name,
          "the same with the change feed and its watchers",
          share,
          0,
          nullptr,
          [](SimWorld& world) {
            world.Act(kFeedAct);
            return run(world);
          }};
}

}  // namespace

const std::vector<Scenario>& Scenarios() {
  static const std::vector<Scenario> kScenarios = {
      {"transfer", "moves both ways; leaders die before and after each log entry", 100,
       kTransferSituations, TransferSituation, RunTransfer},
      {"split", "a shard is split; leaders die in each state of the task", 15, kSplitSituations,
       SplitSituation, RunSplit},
      {"rebalance", "weights and locks change while everything fails", 4, 0, nullptr, RunRebalance},
      {"money", "transfers between accounts while their buckets move and everything fails", 10, 0,
       nullptr, RunMoney},
      {"retire", "a shard is drained, retires and is deleted", 5, 0, nullptr, RunRetire},
      {"recover", "a shard goes on after the loss of a majority's disks; quarantine", 5, 0, nullptr,
       RunRecover},
      {"rollback", "a shard returns on older volumes or is lost; a partition; the repairs", 12, 0,
       nullptr, RunRollback},
      {"property", "twelve rounds of moves, splits and doublings; 4,096 keys", 2, 0, nullptr,
       RunProperty},
      {"maps", "map calls while splits double the modulus", 10, 0, nullptr, RunMaps},
      {"functions", "stored functions during moves, splits and rollouts, while everything fails",
       10, 0, nullptr, RunFunctions},
      {"clocks", "clocks that are wrong by more than leases allow for", 5, 0, nullptr, RunClocks},
      {"expiry", "pauses and delays outlast the TTL of request IDs; wall clocks are wrong", 10, 0,
       nullptr, RunExpiry},
      {"jumps", "all wall clocks jump ahead and are corrected, while buckets move", 8, 0, nullptr,
       RunJumps},
      {"traffic", "buckets change places all the time; messages come late and twice", 10, 0,
       nullptr, RunTraffic},
      {"copy", "slow copies under writes; leaders of both sides are replaced", 5, 0, nullptr,
       RunCopy},
      {"tables", "buckets move as table files while everything fails", 5, 0, nullptr, RunTables},
      {"ttl", "records expire and are renewed during moves and a split; wall clocks are wrong", 8,
       0, nullptr, RunTtl},
      {"counters", "increments and touches during moves and a split; wall clocks are wrong", 4, 0,
       nullptr, RunCounters},
      {"ranges", "range deletes and pages during slow copies, while everything fails", 5, 0,
       nullptr, RunRanges},
      {"drop", "a space is dropped while buckets move and everything fails", 5, 0, nullptr,
       RunDrop},
      {"leases", "the leadership of a shard is contested all the time", 5, 0, nullptr, RunLeases},
      {"upgrade", "replicas are upgraded and shards raise their format while buckets move", 10, 0,
       nullptr, RunUpgrade},
      {"whole", "an operator on Kubernetes, and a user who changes his mind", 3, 0, nullptr,
       RunWhole},
      {"outage", "a lasting failure on Kubernetes, ordinary changes and the repairs", 4, 0, nullptr,
       RunOutage},
      {"damage", "reads fail on any number of replicas, and the operator repairs them", 6, 0,
       nullptr, RunDamage},
      {"nodes", "nodes die or only seem to, and the operator replaces lost replicas", 5, 0, nullptr,
       RunNodes},
      {"backup", "backups during moves, splits and doublings, while everything fails", 5, 0,
       nullptr, RunBackup},
      {"restore", "a restore that is interrupted and repeated, while everything fails", 3, 0,
       nullptr, RunRestore},
      {"refill", "refills and repairs compete for a lost shard's buckets, while everything fails",
       3, 0, nullptr, RunRefill},
      {"feed", "watchers meet trims, new and removed shards, rollbacks and resets", 16, 0, nullptr,
       RunFeed},
      {"archive", "restores to times and points, across resharding, wrong clocks and resets", 16, 0,
       nullptr, RunArchive},
      WithFeed<RunTransfer>("transfer+feed", 3),
      WithFeed<RunSplit>("split+feed", 1),
      WithFeed<RunRebalance>("rebalance+feed", 1),
      WithFeed<RunRetire>("retire+feed", 2),
      WithFeed<RunRecover>("recover+feed", 3),
      WithFeed<RunRollback>("rollback+feed", 3),
      WithFeed<RunFunctions>("functions+feed", 1),
      WithFeed<RunClocks>("clocks+feed", 1),
      WithFeed<RunExpiry>("expiry+feed", 1),
      WithFeed<RunJumps>("jumps+feed", 1),
      WithFeed<RunTraffic>("traffic+feed", 1),
      WithFeed<RunTables>("tables+feed", 1),
      WithFeed<RunTtl>("ttl+feed", 2),
      WithFeed<RunCounters>("counters+feed", 1),
      WithFeed<RunRanges>("ranges+feed", 1),
      WithFeed<RunDrop>("drop+feed", 1),
      WithFeed<RunUpgrade>("upgrade+feed", 1),
      WithFeed<RunDamage>("damage+feed", 1),
      WithFeed<RunRefill>("refill+feed", 1),
  };
  return kScenarios;
}

}  // namespace etalon::sim
