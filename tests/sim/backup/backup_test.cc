// Backups and restores against real storage nodes, one situation at a time.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "backup/create/create.h"
#include "backup/repository/retention.h"
#include "backup/restore/restore.h"
#include "backup/testing/backups.h"
#include "sim/backup/backup_world.h"
#include "storage/node/reads/bucket_reads.h"

namespace etalon::sim {
namespace {

using std::chrono::seconds;
using storage::BucketReads;
using ::testing::HasSubstr;

CollectionId CollectionOf(BackupWorld& w) {
  return CollectionId(w.cluster.topology().collection());
}

// What a failed backup leaves for the next one goes with any deletion.
void ExpectOnlyLeftovers(BackupWorld& w) {
  EXPECT_TRUE(backup::DeleteBackups(w.store, w.program, CollectionOf(w), {}).ok());
  EXPECT_THAT(w.objects, ::testing::IsEmpty());
}

std::uint64_t CountRecords(BackupWorld& w) {
  std::uint64_t records = 0;
  for (const int shard : w.cluster.shards()) {
    records += w.cluster.storage(shard, 0)->shard()->state().Checksum().value().records();
  }
  return records;
}

TEST(Backup, ReadsFromFollowersAndFallsBackToTheLeader) {
  BackupWorld w;
  w.world.RunFor(seconds(1));
  std::set<NodeName> read;
  bool followers_fail = false;
  const auto leads = [&w](const NodeName& name) {
    return w.cluster.LeaderOf(w.cluster.ShardOf(name)) == name;
  };
  w.program.SetHook([&](const NodeName& replica, const v1::AdminRequest& request) {
    if (!request.has_read_bucket()) return OkStatus();
    if (followers_fail && !leads(replica)) return DataLoss("a corrupt disk");
    read.insert(replica);
    return OkStatus();
  });
  for (const bool fail : {false, true}) {
    followers_fail = fail;
    read.clear();
    ASSERT_TRUE(w.Create().ok());
    EXPECT_EQ(read.size(), 3U);
    for (const NodeName& name : read) EXPECT_EQ(leads(name), fail) << name;
  }
}

TEST(Backup, ReturnsToAFollowerThatFailedAndDoesNotBlameIt) {
  BackupWorld w;
  w.world.RunFor(seconds(1));
  const SteadyTime recovery = w.world.now() + seconds(20);
  NodeName last;
  w.program.SetHook([&](const NodeName& replica, const v1::AdminRequest& request) {
    if (!request.has_read_bucket() || w.cluster.ShardOf(replica) != 0) return OkStatus();
    last = replica;
    if (w.cluster.LeaderOf(0) == replica) w.world.RunFor(seconds(20));
    const bool fails = w.cluster.LeaderOf(0) != replica && w.world.now() < recovery;
    return fails ? Status(Code::kUnimplemented, Reason::kNone, "an old version") : OkStatus();
  });
  ASSERT_TRUE(w.Create().ok());
  EXPECT_NE(w.cluster.LeaderOf(0), last);
}

TEST(Backup, KeepsItsRateLimitAndItsDeadline) {
  BackupWorld w;
  for (std::uint32_t bucket = 0; bucket < 12; ++bucket)
    w.Put(bucket, "k", std::string(1 << 18, 'v'));
  const Status late = w.Create({.bytes_per_second = 1 << 20, .deadline = seconds(1)}).status();
  EXPECT_THAT(late.message(), HasSubstr("deadline"));
  ExpectOnlyLeftovers(w);
  const backup::Manifest manifest = w.Create({.bytes_per_second = 1 << 20}).value();
  EXPECT_NEAR(static_cast<double>(manifest.finished_millis - manifest.started_millis), 3000, 300);
}

TEST(Backup, FailsAndNamesTheShardThatStaysDown) {
  BackupWorld w;
  w.Put(0, "k", "v");
  for (const NodeName& name : w.cluster.StoragesOf(1)) w.cluster.Crash(name);
  const Status status = w.Create({.patience = seconds(20)}).status();
  EXPECT_EQ(status.code(), Code::kUnavailable);
  EXPECT_THAT(status.message(), HasSubstr("bucket 4: shard-1 has no leader"));
  EXPECT_THAT(w.program.last_limit(), ::testing::MatchesRegex("fails in [1-9] s"));
  ExpectOnlyLeftovers(w);
}

TEST(Backup, FromAMachineWithAWrongClockHasTheRightDateAndDeletesNothing) {
  for (const std::chrono::days error : {std::chrono::days(365), std::chrono::days(-365)}) {
    BackupWorld w({.replicas = 1});
    const backup::Manifest right = w.Create().value();
    w.world.RunFor(seconds(10));
    w.program.SetClockError(error);
    // The second call finds the backup of the first.
    for (int call = 0; call < 2; ++call) {
      const backup::Manifest made = w.Create({.request = "r"}).value();
      EXPECT_NEAR(static_cast<double>(made.started_millis - right.finished_millis), 10'000, 1000);
      EXPECT_THAT(ApplyRetention(w.store, w.program, made, {.keep_seconds = 1}).status().message(),
                  HasSubstr(error.count() > 0 ? "365 days ahead" : "365 days behind"));
    }
    EXPECT_EQ(ListBackups(w.store).value().size(), 2U);
    w.program.SetClockError({});
    w.world.RunFor(seconds(10));
    const auto deleted =
        ApplyRetention(w.store, w.program, w.Create().value(), {.keep_seconds = 1});
    EXPECT_EQ(deleted.value().backups.size(), 2U);
  }
}

// Backups below data format 6 do not show the age of their data, so only a clock can order them.
TEST(RestoreBackup, ChoosesByTheStoragesClock) {
  BackupWorld source({.replicas = 1, .format = kRestoreFormat});
  backup::Manifest future = source.Create().value();
  source.world.RunFor(seconds(1));
  const std::string newest = source.Create().value().id;
  future.started_millis += std::chrono::milliseconds(std::chrono::days(100)).count();
  future.id = backup::NewBackupId(future.started_millis, 1);
  source.objects[backup::Layout(future.collection).ManifestOf(future.id)] = EncodeManifest(future);
  for (const int days : {0, 365, -365}) {
    BackupWorld target({.replicas = 1, .restore = true});
    target.program.SetClockError(std::chrono::days(days));
    EXPECT_EQ(RestoreBackup(target.program, source.store, target.program, {}).value().id, newest);
  }
}

TEST(RestoreBackup, SaysThatARepeatLoadsNothingAndWaitsForNoShard) {
  BackupWorld source({.replicas = 1});
  const backup::Manifest made = source.Create().value();
  BackupWorld target({.replicas = 1, .restore = true});
  const auto restore = [&source](BackupWorld& into) {
    return RestoreBackup(into.program, source.store, into.program, {});
  };
  EXPECT_FALSE(restore(target).value().already_restored);
  EXPECT_TRUE(restore(target).value().already_restored);
  ASSERT_TRUE(target.cluster.Complete(seconds(30)));
  EXPECT_TRUE(restore(target).value().already_restored);

  for (BackupWorld* w : {&source, &target}) {
    w->program.SetSeeds({w->cluster.topology().shards(1).replicas(0)});
    w->cluster.Crash(Cluster::StorageName(0, 0));
  }
  EXPECT_THAT(restore(source).status().message(), HasSubstr("etalonctl refill"));
  EXPECT_TRUE(restore(target).value().already_restored);
  ASSERT_TRUE(DeleteBackups(source.store, source.program, made.collection, {made.id}).ok());
  EXPECT_THAT(restore(target).status().message(), HasSubstr("has already been restored"));
}

TEST(Backup, WorksInTheFirstDataFormat) {
  BackupWorld w({.format = kFirstFormat});
  w.Put(3, "", "");
  const backup::Manifest manifest = w.Create().value();
  EXPECT_EQ(manifest.data_format, kFirstFormat);
  EXPECT_EQ(backup::ReadRecords(w.store, manifest).value().size(), 1U);
}

TEST(Backup, IsPackedOnlyOnceTheCollectionCannotBeRolledBack) {
  for (const std::uint32_t format : {kRestoreFormat, kPackedBackupFormat}) {
    BackupWorld w({.format = format});
    EXPECT_EQ(FormatOf(w.Create().value()), format == kRestoreFormat ? 1U : 2U);
    for (const std::uint32_t chosen : {1U, 2U}) {
      EXPECT_EQ(FormatOf(w.Create({.format = chosen}).value()), chosen);
    }
  }
}

TEST(Backup, ReadsManyBucketsAtOnceAndMakesOneBackupForOneRequest) {
  ClusterOptions options{.replicas = 1};
  options.bucket_count = 4096;
  BackupWorld w(options);
  for (const std::uint32_t bucket : {0U, 1U, 63U, 4095U}) w.Put(bucket, "k", "v");
  int reads = 0;
  w.program.SetHook([&reads](const NodeName&, const v1::AdminRequest& request) {
    if (request.has_read_bucket()) ++reads;
    return OkStatus();
  });
  const backup::Manifest manifest = w.Create({.request = "a"}).value();
  EXPECT_EQ(w.Create({.request = "a"}).value().id, manifest.id);
  EXPECT_EQ(reads, 64 + options.shards - 1);
  EXPECT_EQ(w.objects.size(), 5U) << "two data files, two indexes and the manifest";
  EXPECT_EQ(backup::ReadRecords(w.store, manifest).value().size(), 4U);
}

void MoveFromFirstShard(BackupWorld& w, std::uint32_t bucket, int target) {
  v1::AdminRequest request;
  request.mutable_send()->set_bucket(bucket);
  request.mutable_send()->set_target(Cluster::Uid(target).value());
  ASSERT_TRUE(w.cluster.AdminUntilOk(0, request, seconds(10)));
  const auto arrived = [&] {
    return w.cluster.LeaderState(target)->CheckRead(RoutingValue(bucket), Epoch()).ok();
  };
  ASSERT_TRUE(w.world.RunUntil(arrived, seconds(10)));
}

TEST(Backup, ShardsThatTakeTurnsAreReadOnceEachAndGiveTheSameFiles) {
  BackupWorld w({.replicas = 1, .bucket_count = 16, .shards_with_buckets = 1});
  for (std::uint32_t bucket = 0; bucket < 16; ++bucket) w.Put(bucket, "k", "v");
  const backup::Manifest adjacent = w.Create({.min_runs = 1}).value();
  for (int bucket = 1; bucket < 16; ++bucket) {
    if (bucket % 3 != 0) MoveFromFirstShard(w, static_cast<std::uint32_t>(bucket), bucket % 3);
  }
  int reads = 0;
  w.program.SetHook([&reads](const NodeName&, const v1::AdminRequest& request) {
    if (request.has_read_bucket() && request.read_bucket().page() == 0) ++reads;
    return OkStatus();
  });
  const backup::Manifest scattered = w.Create({.page_bytes = 1, .min_runs = 1}).value();
  EXPECT_EQ(reads, 3);
  EXPECT_EQ(ReadIndex(w.store, scattered).value().directories(), std::set{adjacent.id});
  EXPECT_EQ(ReadRecords(w.store, scattered).value(), ReadRecords(w.store, adjacent).value());

  // A bucket leaves after the last shard has listed its own.
  int listed = 0;
  w.program.SetHook([&](const NodeName&, const v1::AdminRequest& request) {
    if (request.has_read_index() && ++listed == 3) {
      MoveFromFirstShard(w, 6, 1);
      w.world.RunFor(seconds(10));
    }
    return OkStatus();
  });
  const backup::Manifest moving = w.Create({.min_runs = 1}).value();
  EXPECT_EQ(ReadRecords(w.store, moving).value(), ReadRecords(w.store, adjacent).value());
}

// The files have the buckets 0-7 and 8-11, and each new shard gets four buckets.
TEST(RestoreBackup, StopsAtADamagedFileAndThenRestoresTheRestOnRequest) {
  for (const std::size_t damaged : {0U, 1U}) {
    ClusterOptions options{.replicas = 1};
    options.shards_with_buckets = 1;
    BackupWorld source(options);
    for (std::uint32_t bucket = 0; bucket < 12; ++bucket) source.Put(bucket, "k", "v");
    const backup::Manifest made = source.Create({.min_runs = 1}).value();
    const backup::DataFile file =
        BucketsOf(ReadIndex(source.store, made).value())[damaged].files[0];
    source.objects[backup::Layout(made.collection).PathOf(file)][0] ^= 1;
    BackupWorld target({.replicas = 1, .restore = true});
    const auto restore = [&](bool skip) {
      return RestoreBackup(target.program, source.store, target.program, {.skip_damaged = skip});
    };
    const auto remove = [&] {
      return DeleteBackups(source.store, source.program, made.collection, {made.id})
          .value()
          .backups;
    };
    EXPECT_THAT(restore(false).status().message(), HasSubstr("--skip-damaged"));
    EXPECT_THAT(remove(), ::testing::IsEmpty());
    for (int run = 0; run < 2; ++run) {
      const backup::Manifest restored = restore(true).value();
      EXPECT_THAT(DescribeGaps(restored.gaps), HasSubstr(damaged == 0 ? "(0-7)" : "(8-11)"));
      EXPECT_EQ(restored.records, 12 - file.records);
      EXPECT_EQ(CountRecords(target), restored.records);
    }
    EXPECT_THAT(remove(), ::testing::ElementsAre(made.id));
  }
}

TEST(RestoreBackup, IgnoresTheNameOfTheShardingField) {
  BackupWorld source({.replicas = 1});
  source.Put(0, "k", "v");
  backup::Manifest renamed = source.Create().value();
  renamed.shard_by.set_field("customerId");
  source.objects[backup::Layout(renamed.collection).ManifestOf(renamed.id)] =
      EncodeManifest(renamed);
  BackupWorld target({.replicas = 1, .restore = true});
  ASSERT_TRUE(RestoreBackup(target.program, source.store, target.program, {}).ok());
  EXPECT_EQ(CountRecords(target), 1U);
}

TEST(BucketRead, ShowsOneSnapshotOfAWholeBucket) {
  BackupWorld w;
  w.Put(0, "a", "old");
  w.Put(0, "b", "old");
  EXPECT_EQ(w.ReadPage(1, 0, /*level=*/1).status().reason(), Reason::kBucketOutOfRange);
  EXPECT_FALSE(w.ReadPage(1, 0).value().last());
  w.Put(0, "b", "new");
  EXPECT_EQ(w.ReadPage(1, 2).status().reason(), Reason::kScanRestarted);
  const v1::ReadBucketResponse page = w.ReadPage(1, 1).value();
  EXPECT_TRUE(page.last());
  EXPECT_THAT(page.payload(), ::testing::EndsWith("old"));
}

TEST(BucketRead, AbandonedOnesAreBoundedAndGiveWay) {
  BackupWorld w;
  w.Put(0, "a", "v");
  w.Put(0, "b", "v");
  for (std::uint64_t id = 1; id <= BucketReads::kMaxReads; ++id)
    ASSERT_TRUE(w.ReadPage(id, 0).ok());
  EXPECT_EQ(w.ReadPage(99, 0).status().reason(), Reason::kOverloaded);
  w.world.RunFor(BucketReads::kReplaceAfter + seconds(1));
  EXPECT_TRUE(w.ReadPage(99, 0).ok());
  EXPECT_EQ(w.ReadPage(1, 1).status().reason(), Reason::kScanRestarted);
  EXPECT_TRUE(w.ReadPage(2, 1).ok());
  w.world.RunFor(BucketReads::kLease);
  EXPECT_EQ(w.ReadPage(3, 1).status().reason(), Reason::kScanRestarted);
}

TEST(BucketRead, OpenOnesDateFromAtMostTwoCheckpoints) {
  BackupWorld w;
  v1::AdminRequest checkpoint;
  checkpoint.mutable_checkpoint();
  w.Put(0, "a", "v");
  for (std::uint64_t id = 1; id <= 3; ++id) {
    w.Put(0, "b", std::to_string(id));
    ASSERT_TRUE(w.cluster.AdminUntilOk(0, checkpoint, seconds(5)));
    EXPECT_EQ(w.ReadPage(id, 0).status().reason(), id < 3 ? Reason::kNone : Reason::kOverloaded);
  }
  EXPECT_TRUE(w.ReadPage(1, 1).value().last());
  EXPECT_TRUE(w.ReadPage(3, 0).ok());
}

TEST(RestoreBackup, WaitsForItsRequestIdsOnlyIfTheShardsKeepNoExpiryFloor) {
  BackupWorld source;
  source.world.RunFor(seconds(5));
  const std::int64_t expiry = source.program.UnixMillis() + 120'000;
  v1::RequestId id;
  id.set_client(1);
  id.set_ttl_millis(120'000);  // The simulated client derives the expiry from this.
  source.Put(0, "k", "v", id);
  ASSERT_TRUE(source.Create().ok());
  for (const std::uint32_t format : {kRestoreFormat, kCollectionTimeFormat}) {
    ClusterOptions options{.restore = true};
    options.format = format;
    BackupWorld target(options);
    ASSERT_TRUE(backup::RestoreBackup(target.program, source.store, target.program, {}).ok());
    EXPECT_EQ(target.program.UnixMillis() >= expiry, format == kRestoreFormat);
  }
}

TEST(RestoreBackup, TakesSmallerStepsIfAShardRejectsALargeOne) {
  BackupWorld source({.replicas = 1});
  for (int i = 0; i < 10; ++i) source.Put(0, std::to_string(i), std::string(1'000'000, 'v'));
  ASSERT_TRUE(source.Create().ok());
  BackupWorld target({.replicas = 1, .restore = true});
  target.world.net().options().lane_bytes.fill(32U << 20U);
  int large_steps = 0;
  target.program.SetHook([&](const NodeName& /*replica*/, const v1::AdminRequest& request) {
    if (request.ByteSizeLong() > (8U << 20U)) ++large_steps;
    return OkStatus();
  });
  const auto restored = backup::RestoreBackup(target.program, source.store, target.program, {});
  ASSERT_TRUE(restored.ok()) << restored.status().ToString();
  EXPECT_EQ(large_steps, 1);
  EXPECT_EQ(target.cluster.storage(0, 0)->shard()->state().Checksum().value().records(), 10U);
}

TEST(RestoreBackup, LoadsNothingIfAShardCannotHoldItsPart) {
  BackupWorld source;
  Random random(1);
  for (int i = 0; i < 30; ++i) {
    std::string noise;
    while (noise.size() < (100U << 10U)) PutBe64(&noise, random.Next());
    source.Put(11, std::to_string(i), noise);
  }
  ASSERT_TRUE(source.Create().ok());
  BackupWorld target({.restore = true});
  const auto restore = [&] {
    return backup::RestoreBackup(target.program, source.store, target.program, {}).status();
  };
  // The records would fit without the reserve. They belong to the last shard.
  const std::vector<NodeName> replicas = target.cluster.StoragesOf(2);
  for (const NodeName& name : {replicas[0], replicas[1]}) {
    target.world.disk(name).SetCapacity(target.world.disk(name).used() + (3U << 20U));
  }
  target.world.RunFor(seconds(2));  // The reserve follows the size of the volume.
  int steps = 0;
  target.program.SetHook([&](const NodeName& /*replica*/, const v1::AdminRequest& request) {
    steps += request.has_restore() ? 1 : 0;
    return OkStatus();
  });
  const Status refused = restore();
  EXPECT_EQ(refused.code(), Code::kFailedPrecondition);
  EXPECT_EQ(refused.reason(), Reason::kDiskFull);
  EXPECT_THAT(refused.message(), HasSubstr(replicas[1] + " needs 3 MiB for the backup, and has 2"));
  EXPECT_EQ(steps, 0);

  target.world.disk(replicas[1]).SetCapacity(SimDisk::kAmple);
  const Status restored = restore();
  EXPECT_TRUE(restored.ok()) << restored.ToString();
}

TEST(RestoreBackup, ContinuesWithItsBackupAndNeverTouchesAnotherCollection) {
  BackupWorld source;
  source.Put(0, "k", "first");
  const std::string first = source.Create().value().id;
  const auto restore = [&source](BackupWorld& into, const std::string& id = "") {
    return backup::RestoreBackup(into.program, source.store, into.program, {.selector = {id}});
  };
  EXPECT_THAT(restore(source).status().message(), HasSubstr("spec.restoreFrom"));

  BackupWorld target({.restore = true});
  EXPECT_THAT(target.Create({.patience = seconds(5)}).status().message(), HasSubstr("restored"));
  target.program.SetHook([&target](const NodeName&, const v1::AdminRequest& request) {
    target.program.SetInterrupted(request.has_restore());
    return OkStatus();
  });
  EXPECT_EQ(restore(target).status().code(), Code::kCancelled);
  target.program.SetHook(nullptr);
  target.program.SetInterrupted(false);
  source.Put(0, "k", "second");
  const std::string second = source.Create().value().id;
  EXPECT_THAT(restore(target, second).status().message(), HasSubstr(first));
  EXPECT_EQ(restore(target).value().id, first);
}

}  // namespace
}  // namespace etalon::sim
