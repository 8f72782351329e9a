// Backups and exports of a collection with a shard that is lost or has gone back in time.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backup/export/backup_export.h"
#include "backup/export/export.h"
#include "backup/format/layout.h"
#include "backup/repository/catalog.h"
#include "backup/restore/restore.h"
#include "backup/testing/backups.h"
#include "engine/store/keys.h"
#include "sim/backup/backup_world.h"
#include "sim/backup/routers.h"
#include "sim/scenarios/moves.h"

namespace etalon::sim {
namespace {

using std::chrono::seconds;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

enum class ReaderKind : std::uint8_t { kBackup, kExport };

// Shard n starts with the buckets 4n to 4n + 3. Each routing value below 24 has one record.
struct DamagedWorld : BackupWorld {
  using Values = std::multimap<std::uint64_t, std::string>;  // By routing value.
  struct Copy {
    Values values;
    backup::Gaps gaps;

    backup::RecordSink Sink() {
      return [this](const v1::Record& record) {
        values.emplace(record.routing_value(), record.value());
        return OkStatus();
      };
    }
  };
  static constexpr Duration kWait = seconds(10);

  explicit DamagedWorld(const ClusterOptions& options = {.replicas = 1, .routers = 1})
      : BackupWorld(options) {
    if (options.restore) return;
    world.RunFor(seconds(2));
    for (std::uint32_t value = 0; value < 24; ++value) Write(value, "old");
  }

  void Write(std::uint32_t value, const std::string& text) {
    Put(value, "k", text);
    written.erase(value);
    written.emplace(value, text);
  }
  Values WrittenWithout(const backup::Gaps& gaps) const {
    Values values = written;
    for (const std::uint32_t bucket : gaps.missing) {
      std::erase_if(values, [&](const auto& one) {
        return one.first % (cluster.topology().bucket_count() << gaps.level) == bucket;
      });
    }
    return values;
  }
  void Stop(int shard) {
    for (const NodeName& name : cluster.StoragesOf(shard)) cluster.Crash(name);
  }
  void RestartRouter() {
    cluster.Crash(Cluster::RouterName(0));
    cluster.Restart(Cluster::RouterName(0));
  }
  void Send(BucketId bucket, int source, int target) {
    v1::AdminRequest request;
    request.mutable_send()->set_bucket(bucket.number);
    request.mutable_send()->set_level(bucket.level);
    request.mutable_send()->set_target(Cluster::Uid(target).value());
    ASSERT_TRUE(cluster.AdminUntilOk(source, request, seconds(10)));
    world.RunFor(seconds(3));
  }
  // These two concern shard-0, which must have one replica.
  void SaveVolume() { saved = world.disk(Cluster::StorageName(0, 0)).Snapshot(); }
  void RollBack() {
    Stop(0);
    world.disk(Cluster::StorageName(0, 0)).Restore(saved);
    cluster.Restart(Cluster::StorageName(0, 0));
    world.RunFor(seconds(3));
  }
  // Shard-0 serves an old copy of bucket 0 and cannot reach shard-2, which has the new one.
  void MakeStaleCopy() {
    SaveVolume();
    Send({0, 0}, 0, 2);
    Write(0, "new");
    CutShards(cluster, 0, 2);
    RollBack();
  }
  // The storages then respond as version 0.2.0 does.
  void HideComparisons() {
    program.SetFilter([](v1::AdminResponse& response) {
      if (response.has_read_index()) response.mutable_read_index()->clear_compared();
    });
  }
  void RemoveFromTopology(int shard) {
    cluster.DeleteShard(shard);
    cluster.mutable_topology().mutable_shards()->DeleteSubrange(shard, 1);
    cluster.mutable_topology().add_removed_shards(Cluster::Uid(shard).value());
    ASSERT_TRUE(cluster.ApplyTopology(seconds(10)));
  }

  Result<Copy> Read(ReaderKind kind, bool allow_partial = false) {
    Copy copy;
    if (kind == ReaderKind::kExport) {
      ETALON_ASSIGN_OR_RETURN(
          copy.gaps,
          backup::ExportRecords(routers, program, selection, {allow_partial, kWait}, copy.Sink()));
      return copy;
    }
    ETALON_ASSIGN_OR_RETURN(const auto manifest,
                            Create({.allow_partial = allow_partial, .patience = kWait}));
    ETALON_ASSIGN_OR_RETURN(const auto records, backup::ReadRecords(store, manifest));
    for (const auto& [key, value] : records) {
      copy.values.emplace(store::RoutingValueOf(key, 12)->value(), value);
    }
    copy.gaps = manifest.gaps;
    return copy;
  }
  // With the option for a partial result, it has exactly these gaps and all other records.
  void ExpectRead(ReaderKind kind, const backup::Gaps& gaps = {}) {
    const Result<Copy> copy = Read(kind, /*allow_partial=*/true);
    ASSERT_TRUE(copy.ok()) << copy.status().ToString();
    EXPECT_EQ(DescribeGaps(copy->gaps), DescribeGaps(gaps));
    EXPECT_EQ(copy->values, WrittenWithout(gaps));
  }
  void Select(const std::string& buckets) {
    const v1::Topology& topology = cluster.topology();
    selection = backup::Selection::Parse({.buckets = {buckets}}, topology.shard_by(),
                                         topology.bucket_count())
                    .value();
  }

  ExportRouters routers{cluster};
  backup::Selection selection;  // Of an export.
  Values written;
  Platter::Names saved;
};

class DamagedCollection : public ::testing::TestWithParam<ReaderKind> {};

INSTANTIATE_TEST_SUITE_P(Each, DamagedCollection,
                         ::testing::Values(ReaderKind::kBackup, ReaderKind::kExport),
                         [](const auto& test) {
                           return test.param == ReaderKind::kBackup ? "Backup" : "Export";
                         });

TEST_P(DamagedCollection, ALostShardIsNamedOrSkipped) {
  DamagedWorld w;
  w.cluster.ReplaceDisk(Cluster::StorageName(1, 0));
  EXPECT_THAT(w.Read(GetParam()).status().message(),
              AllOf(HasSubstr("bucket 4: shard-1 has no leader"), HasSubstr("--allow-partial")));
  w.ExpectRead(GetParam(), {.missing = {4, 5, 6, 7}});
  w.RemoveFromTopology(1);
  EXPECT_THAT(w.Read(GetParam()).status().message(), HasSubstr("no shard serves it"));
  w.ExpectRead(GetParam(), {.missing = {4, 5, 6, 7}});
  w.Stop(0);
  w.Stop(2);
  EXPECT_EQ(w.Read(GetParam(), /*allow_partial=*/true).status().code(), Code::kUnavailable);
}

TEST_P(DamagedCollection, AnElectionOrAMoveLeavesNoGap) {
  DamagedWorld w({.routers = 1});
  Order(w.cluster, PickMove(w.cluster, 0, 1).value());
  w.world.RunFor(std::chrono::milliseconds(3));
  w.cluster.Crash(w.cluster.LeaderOf(1).value());
  w.ExpectRead(GetParam());
}

TEST_P(DamagedCollection, OnlyTheLostHalfOfABucketIsMissing) {
  DamagedWorld w;
  for (const std::uint32_t bucket : {1U, 2U, 3U}) w.Send({0, bucket}, 0, 1);
  v1::AdminRequest request;
  request.mutable_split()->set_task("halves");
  request.mutable_split()->set_target(Cluster::Uid(2).value());
  ASSERT_TRUE(w.cluster.AdminUntilOk(0, request, seconds(10)));
  w.world.RunFor(seconds(5));
  w.Stop(0);
  w.program.SetSeeds({w.cluster.topology().shards(1).replicas(0)});
  // Shard-1 is still at level 0, and is unreachable at first.
  w.world.net().CutOneWay(Cluster::RouterName(0), Cluster::StorageName(1, 0));
  w.world.RunFor(seconds(5));
  w.world.After(seconds(2),
                [&w] { w.world.net().Heal(Cluster::RouterName(0), Cluster::StorageName(1, 0)); });
  w.ExpectRead(GetParam(), {.level = 1, .missing = {0}});
}

TEST_P(DamagedCollection, AStaleCopyIsNeverRead) {
  DamagedWorld w;
  w.MakeStaleCopy();
  EXPECT_THAT(w.Read(GetParam()).status().message(),
              HasSubstr("shard-0 has not compared its buckets with shard-2"));
  w.ExpectRead(GetParam(), {.missing = {1, 2, 3}});
  HealShards(w.cluster, 0, 2);
  w.ExpectRead(GetParam());
  // Only the quarantined copy of bucket 0 is left.
  w.Stop(2);
  w.RestartRouter();
  w.ExpectRead(GetParam(), {.missing = {0, 8, 9, 10, 11}});
}

TEST_P(DamagedCollection, CopiesThatCannotBeComparedAreNeverComplete) {
  DamagedWorld w({.shards = 2, .replicas = 1, .routers = 1, .shards_with_buckets = 1});
  w.SaveVolume();
  w.Send({0, 0}, 0, 1);
  w.Put(0, "k", "lost");
  w.Stop(1);
  w.RollBack();
  w.RestartRouter();
  EXPECT_THAT(w.Read(GetParam()).status().message(), HasSubstr("shard-1 has no leader"));
  w.ExpectRead(GetParam(), {.uncompared_shards = {"shard-1"}});
}

TEST(DamagedExport, FailsRatherThanSkipsWithoutARouter) {
  DamagedWorld w;
  w.Stop(1);
  w.world.After(seconds(2), [&w] { w.cluster.Crash(Cluster::RouterName(0)); });
  EXPECT_THAT(w.Read(ReaderKind::kExport, /*allow_partial=*/true).status().message(),
              HasSubstr("no router"));
}

TEST(DamagedExport, ASelectionNeedsOnlyItsOwnBuckets) {
  DamagedWorld w;
  w.Stop(1);
  const auto partial = w.Create({.allow_partial = true, .patience = seconds(5)}).value();
  DamagedWorld::Copy copy;
  const auto from_backup = [&](const backup::BackupExportOptions& options) {
    return backup::ExportBackupRecords(w.store, w.program, partial, w.selection, options,
                                       copy.Sink());
  };
  w.Select("3,20/1");
  const DamagedWorld::Values expected = {{3, "old"}, {20, "old"}};
  EXPECT_EQ(w.Read(ReaderKind::kExport).value().values, expected);
  EXPECT_EQ(w.routers.pages(), 2);
  EXPECT_FALSE(from_backup({}).value().partial());
  EXPECT_EQ(copy.values, expected);
  w.routers.SetHook([](v1::ScanArgs& args) { args.clear_end_place(); });
  EXPECT_EQ(w.Read(ReaderKind::kExport).value().values, expected);

  w.Select("3-4");
  EXPECT_THAT(w.Read(ReaderKind::kExport).status().message(), HasSubstr("bucket 4"));
  EXPECT_THAT(from_backup({}).status().message(), HasSubstr("--allow-partial"));
  EXPECT_THAT(w.Read(ReaderKind::kExport, /*allow_partial=*/true).value().gaps.missing,
              ElementsAre(4));
  EXPECT_THAT(from_backup({.allow_partial = true}).value().missing, ElementsAre(4));
}

TEST(DamagedExport, ADamagedFileMattersOnlyWithinTheSelection) {
  DamagedWorld w;
  const auto manifest = w.Create({.format = backup::kFirstBackupFormat}).value();
  for (const backup::BucketCopy& bucket :
       backup::BucketsOf(backup::ReadIndex(w.store, manifest).value())) {
    if (bucket.bucket.number != 5) continue;
    ASSERT_EQ(w.objects.erase(backup::Layout(manifest.collection).PathOf(bucket.files.at(0))), 1U);
  }
  DamagedWorld::Copy copy;
  const auto from_backup = [&](const backup::BackupExportOptions& options) {
    return backup::ExportBackupRecords(w.store, w.program, manifest, w.selection, options,
                                       copy.Sink());
  };
  EXPECT_THAT(from_backup({.skip_damaged = true}).value().damaged, ElementsAre(5));
  EXPECT_EQ(copy.values, w.WrittenWithout({.missing = {5}}));
  EXPECT_EQ(from_backup({.allow_partial = true}).status().code(), Code::kDataLoss);
  w.Select("4,6");
  EXPECT_FALSE(from_backup({}).value().partial());
}

// It has so many buckets that a page of an export covers several. 200 more records are spread out.
struct WideWorld : DamagedWorld {
  explicit WideWorld(std::uint32_t buckets = 600)
      : DamagedWorld({.replicas = 1, .routers = 1, .bucket_count = buckets}) {
    for (std::uint32_t i = 1; i <= 200; ++i)
      Write(i * (buckets / 200) - 1 + i % 2 * buckets, "wide");
  }
};

TEST(WideExport, MakesFewCallsAndRunsThemInParallel) {
  WideWorld w(30'000);
  w.ExpectRead(ReaderKind::kExport);
  EXPECT_LE(w.routers.pages(), 70);
  EXPECT_EQ(w.routers.largest_batch(), 32);
  // The buckets that were deferred are not read one by one either.
  w.Stop(1);
  w.world.RunFor(seconds(5));
  w.world.After(seconds(1), [&w] { w.cluster.Restart(Cluster::StorageName(1, 0)); });
  w.ExpectRead(ReaderKind::kExport);
  EXPECT_LE(w.routers.calls(), 500);
}

TEST(WideExport, IsCompleteIfStoragesIgnoreTheEnd) {
  WideWorld w;
  w.routers.SetHook([](v1::ScanArgs& args) { args.clear_end_place(); });
  w.ExpectRead(ReaderKind::kExport);
  EXPECT_EQ(w.routers.pages(), 600);
}

TEST(WideExport, ReturnsEachRecordOnceDuringMovesAndASplit) {
  WideWorld w;
  v1::AdminRequest split;
  split.mutable_split()->set_task("halves");
  split.mutable_split()->set_target(Cluster::Uid(2).value());
  ASSERT_TRUE(w.cluster.AdminUntilOk(1, split, seconds(10)));
  int moves = 0;
  w.routers.SetHook([&](v1::ScanArgs& args) {
    args.set_limit(2);
    // Some storages are not upgraded yet.
    if (w.routers.calls() % 5 == 0) args.clear_end_place();
    if (const auto move = PickMove(w.cluster); move && w.routers.calls() % 3 == 0) {
      Order(w.cluster, *move);
      ++moves;
    }
    w.world.RunFor(std::chrono::milliseconds(3));
  });
  for (int round = 0; round < 2; ++round) {
    w.ExpectRead(ReaderKind::kExport);
    EXPECT_EQ(w.Read(ReaderKind::kExport).value().values, w.written);
  }
  EXPECT_GT(moves, 100);
}

TEST(WideExport, NeverReadsAStaleCopyInTheMiddleOfAPage) {
  WideWorld w;
  w.SaveVolume();
  w.Send({0, 3}, 0, 2);
  w.Write(3, "new");
  w.Stop(2);
  w.RollBack();
  backup::Gaps gaps = {.missing = {3}, .uncompared_shards = {"shard-2"}};
  for (std::uint32_t bucket = 400; bucket < 600; ++bucket) gaps.missing.push_back(bucket);
  w.ExpectRead(ReaderKind::kExport, gaps);
  w.cluster.Restart(Cluster::StorageName(2, 0));
  w.ExpectRead(ReaderKind::kExport);
}

TEST(DamagedBackup, NamesTheLostShardAtItsDeadlineOrSkipsItInTime) {
  DamagedWorld w;
  w.Stop(1);
  EXPECT_THAT(w.Create({.deadline = seconds(20)}).status().message(),
              AllOf(HasSubstr("shard-1 has no leader"), HasSubstr("--allow-partial")));
  EXPECT_THAT(w.Create({.allow_partial = true, .deadline = seconds(60)}).value().gaps.missing,
              ElementsAre(4, 5, 6, 7));
}

TEST(DamagedBackup, DoesNotWaitForWhatIsLost) {
  DamagedWorld w;
  const SteadyTime start = w.world.now();
  const auto expect_loss = [&w](const std::string& remedy) {
    const Status failure = w.Create().status();
    EXPECT_EQ(failure.code(), Code::kUnavailable);
    EXPECT_THAT(failure.message(), AllOf(HasSubstr(remedy), HasSubstr("--allow-partial")));
    EXPECT_THAT(w.Create({.allow_partial = true}).value().gaps.missing, ElementsAre(4, 5, 6, 7));
  };
  w.cluster.ReplaceDisk(Cluster::StorageName(1, 0));
  // After its restart, shard-0 cannot compare its buckets with the lost shard.
  w.SaveVolume();
  w.RollBack();
  expect_loss("etalonctl abandon shard-1");
  w.RemoveFromTopology(1);
  expect_loss("etalonctl refill");
  EXPECT_LT(w.world.now() - start, backup::CreateOptions().patience / 4);
}

TEST(DamagedBackup, DoesNotWaitForALostMajorityUnlessAReplicaMayReturn) {
  DamagedWorld w({.replicas = 3, .routers = 1});
  w.Stop(1);
  w.cluster.Restart(Cluster::StorageName(1, 0));
  w.cluster.ReplaceDisk(Cluster::StorageName(1, 1));
  EXPECT_THAT(w.Create({.patience = seconds(20)}).status().message(),
              HasSubstr("no progress for 20 s"));

  w.cluster.ReplaceDisk(Cluster::StorageName(1, 2));
  const SteadyTime start = w.world.now();
  const Status failure = w.Create().status();
  EXPECT_EQ(failure.code(), Code::kUnavailable);
  EXPECT_THAT(failure.message(),
              AllOf(HasSubstr("volumes of shard-1"), HasSubstr("etalonctl recover")));
  EXPECT_THAT(w.Create({.allow_partial = true}).value().gaps.missing, ElementsAre(4, 5, 6, 7));
  EXPECT_LT(w.world.now() - start, seconds(40));
}

TEST(DamagedBackup, PrefersTheHigherEpochIfStoragesDoNotCompare) {
  DamagedWorld w;
  w.MakeStaleCopy();
  w.cluster.Crash(Cluster::RouterName(0));
  w.HideComparisons();
  w.ExpectRead(ReaderKind::kBackup);
}

TEST(DamagedBackup, DiscardsWhatItReadsAfterARollback) {
  DamagedWorld w;
  w.SaveVolume();
  w.Write(3, "new");
  bool rolled_back = false;
  w.program.SetHook([&](const NodeName&, const v1::AdminRequest& request) {
    if (!request.has_read_bucket() || std::exchange(rolled_back, true)) return OkStatus();
    w.Send({0, 3}, 0, 2);
    CutShards(w.cluster, 0, 2);
    w.RollBack();
    // Its new log passes the read index.
    for (int i = 0; i < 10; ++i) w.Write(1, "old");
    w.world.After(seconds(2), [&w] { HealShards(w.cluster, 0, 2); });
    return OkStatus();
  });
  w.ExpectRead(ReaderKind::kBackup);
}

TEST(DamagedBackup, LearnsFromOtherSeedsOfShardsThatTheFirstHasForgotten) {
  DamagedWorld w({.replicas = 1, .routers = 1, .shards_with_buckets = 1});
  w.MakeStaleCopy();
  const auto& shards = w.cluster.topology().shards();
  w.program.SetSeeds({shards[0].replicas(0), shards[2].replicas(0)});
  w.program.SetFilter([](v1::AdminResponse& response) {
    if (response.info().shard_name() != "shard-0" || !response.info().has_topology()) return;
    v1::Topology& old = *response.mutable_info()->mutable_topology();
    old.set_version(old.version() - 1);
    old.mutable_shards()->DeleteSubrange(1, 2);
  });
  w.world.After(seconds(2), [&w] { HealShards(w.cluster, 0, 2); });
  w.ExpectRead(ReaderKind::kBackup);
}

TEST(DamagedBackup, IgnoresTheTopologyAndTheBucketsOfARemovedSeed) {
  DamagedWorld w;
  w.program.SetSeeds(w.program.Seeds());
  w.RemoveFromTopology(0);
  w.cluster.Restart(Cluster::StorageName(0, 0));
  w.world.RunFor(seconds(3));
  w.HideComparisons();
  w.ExpectRead(ReaderKind::kBackup, {.missing = {0, 1, 2, 3}});
}

TEST(DamagedBackup, WaitsForAnUninitializedShardOnlyIfItWasInService) {
  DamagedWorld w({.replicas = 1, .routers = 1, .shards_with_buckets = 2});
  w.cluster.DeleteShard(2);
  w.cluster.ReplaceDisk(Cluster::StorageName(2, 0));
  w.SaveVolume();
  w.RollBack();
  EXPECT_THAT(w.Read(ReaderKind::kBackup).status().message(), HasSubstr("shard-2"));
  w.cluster.mutable_topology().mutable_shards(2)->set_state(v1::SHARD_CREATING);
  ASSERT_TRUE(w.cluster.ApplyTopology(seconds(10)));
  w.ExpectRead(ReaderKind::kBackup);
}

TEST(DamagedBackup, IsRestoredOnlyOnRequest) {
  DamagedWorld source;
  source.Stop(1);
  const auto partial = source.Create({.allow_partial = true, .patience = seconds(5)}).value();
  DamagedWorld target({.replicas = 1, .routers = 1, .restore = true});
  const auto restore = [&](const backup::RestoreOptions& options) {
    return backup::RestoreBackup(target.program, source.store, target.program, options).status();
  };
  EXPECT_THAT(restore({.allow_partial = true}).message(), HasSubstr("only partial backups"));
  EXPECT_THAT(restore({.selector = {partial.id}}).message(),
              AllOf(HasSubstr("(4-7)"), HasSubstr("--allow-partial")));
  ASSERT_TRUE(restore({.selector = {partial.id}, .allow_partial = true}).ok());
  ASSERT_TRUE(target.cluster.Complete(seconds(30)));
  target.written = source.WrittenWithout(partial.gaps);
  target.ExpectRead(ReaderKind::kExport);
}

}  // namespace
}  // namespace etalon::sim
