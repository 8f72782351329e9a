#include "repair/refill/refill.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "backup/format/layout.h"
#include "backup/repository/verify.h"
#include "common/bytes.h"
#include "engine/store/keys.h"
#include "repair/repair.h"
#include "sim/backup/backup_world.h"
#include "sim/backup/lost_shard.h"

namespace etalon::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// Shard 0 was abandoned with the first third of the buckets. Shard 3, if it exists, is empty.
struct RefillWorld : BackupWorld {
  explicit RefillWorld(const ClusterOptions& options = {.shards = 4, .replicas = 1})
      : BackupWorld(options) {
    EXPECT_TRUE(AbandonFirstShard(cluster));
  }

  // Writes a backup like `manifest`, with one record for each routing value below 24.
  backup::Manifest AddBackup(const std::string& text = "old") {
    const std::uint32_t count = manifest.bucket_count;
    backup::Records records;
    for (std::uint32_t value = 0; value < 24; ++value) {
      records[store::DataKey(RoutingValue(value), count, SpaceId(1), "k")] = text;
    }
    std::vector<BucketId> buckets(count);
    for (std::uint32_t number = 0; number < count; ++number) buckets[number].number = number;
    for (const std::uint32_t number : manifest.gaps.missing)
      std::erase(buckets, BucketId{0, number});
    return backup::WriteBackup(store, program, manifest, records, buckets, 1).value();
  }
  Result<repair::Refilled> Refill(repair::RefillOptions options = {}) {
    options.lose_data = true;
    return repair::Refill(port, store, program, options);
  }
  // Leaves half of bucket 0 on shard 3.
  void RefillOneStep() {
    LeaderPort own_port(cluster);
    BackupProgram killed(cluster);
    own_port.SetHook([&killed](int, const v1::AdminRequest& request) {
      killed.SetInterrupted(request.restore().refill().number() == 1);
      return OkStatus();
    });
    const auto done = repair::Refill(own_port, store, killed, {.lose_data = true, .step_bytes = 1});
    EXPECT_EQ(done.status().code(), Code::kCancelled);
    EXPECT_EQ(RecordsOn(3), 1U);
  }
  static Status CreateBucketZero(LeaderPort& through) {
    return repair::Release(through, {Cluster::Uid(1), BucketId{0, 0}, true, true}).status();
  }
  std::size_t RecordsOn(int shard) {
    return StoredRecords(*cluster.storage(shard, 0)->shard()).size();
  }

  backup::Manifest manifest = ManifestFor(cluster);
  LeaderPort port{cluster};
};

TEST(Refill, ChangesNothingWithoutConfirmationOrBelowFormat6) {
  RefillWorld lost;
  const std::string id = lost.AddBackup().id;
  EXPECT_THAT(repair::Refill(lost.port, lost.store, lost.program, {}).status().message(),
              HasSubstr("(0-3) and would get the records of the backup " + id + " from 20"));
  EXPECT_EQ(lost.cluster.LeaderState(3)->refill().run(), 0U);

  RefillWorld old({.replicas = 1, .format = kRestoreFormat});
  EXPECT_EQ(old.Refill().status().reason(), Reason::kFormatTooOld);
  EXPECT_TRUE(RefillWorld::CreateBucketZero(old.port).ok());
}

TEST(Refill, TakesAForeignBackupOnlyByItsIdAndWithTheSameRouting) {
  RefillWorld lost;
  lost.manifest.collection = CollectionId(7);
  lost.manifest.latest_expiry_micros = 4'000'000'000'000'000;
  const std::string fits = lost.AddBackup().id;
  EXPECT_EQ(lost.Refill().status().code(), Code::kNotFound);
  EXPECT_THAT(lost.Refill({.selector = {.source = ToHex(7)}}).status().message(),
              HasSubstr("another collection"));
  lost.manifest.collection = CollectionId(8);
  lost.manifest.bucket_count = 6;
  EXPECT_EQ(lost.Refill({.selector = {lost.AddBackup().id}}).status().reason(),
            Reason::kInvalidCfg);
  EXPECT_EQ(lost.Refill({.selector = {fits}}).value().records, 8U);
  EXPECT_EQ(lost.RecordsOn(3), 8U);
  EXPECT_LT(UnixMicros(lost.cluster.LeaderState(3)->expiry_floor()),
            lost.manifest.latest_expiry_micros);
}

TEST(Refill, LeavesWhatAPartialBackupLacksToAnotherBackup) {
  RefillWorld lost;
  lost.AddBackup();
  lost.manifest.gaps.missing = {1, 9};
  const backup::Selector partial{lost.AddBackup().id};
  EXPECT_THAT(lost.Refill({.selector = partial}).status().message(), HasSubstr("--allow-partial"));
  const repair::Refilled some = lost.Refill({.selector = partial, .allow_partial = true}).value();
  EXPECT_EQ(some.buckets, 3U);
  EXPECT_THAT(some.gaps.missing, ElementsAre(1U));
  const repair::Refilled rest = lost.Refill().value();
  EXPECT_EQ(rest.buckets, 1U);
  EXPECT_FALSE(rest.gaps.partial());
}

TEST(Refill, LoadsNothingThatCannotFit) {
  RefillWorld lost;
  std::string text;
  for (Random random(1); text.size() < 500'000;) PutBe64(&text, random.Next());
  lost.AddBackup(text);
  SimDisk& disk = lost.world.disk(lost.cluster.StoragesOf(3)[0]);
  disk.SetCapacity(disk.used() + (3U << 20U));
  lost.world.RunFor(std::chrono::seconds(2));  // The reserve follows the size of the volume.
  const Status refused = lost.Refill().status();
  EXPECT_EQ(refused.reason(), Reason::kDiskFull);
  EXPECT_THAT(refused.message(), HasSubstr("nothing was loaded, because the backup does not fit"));
  EXPECT_EQ(lost.RecordsOn(3), 0U);
  disk.SetCapacity(SimDisk::kAmple);
  EXPECT_EQ(lost.Refill().value().records, 8U);
}

TEST(Refill, StopsAtADamagedFileUnlessItIsToSkipIt) {
  RefillWorld lost;
  const auto buckets = backup::BucketsOf(backup::ReadIndex(lost.store, lost.AddBackup()).value());
  // The damage appears after the files have been checked.
  lost.port.SetHook([&, damaged = false](int, const v1::AdminRequest& request) mutable {
    if (request.has_restore() && !std::exchange(damaged, true))
      lost.objects.at(backup::Layout(kCollection).PathOf(buckets.at(2).files.at(1))).back() ^= 1;
    return OkStatus();
  });
  EXPECT_EQ(lost.Refill({.step_bytes = 1}).status().code(), Code::kDataLoss);
  EXPECT_EQ(lost.cluster.LeaderState(3)->counts().active(), 2U);
  const repair::Refilled rest = lost.Refill({.skip_damaged = true}).value();
  EXPECT_EQ(rest.buckets, 2U);
  EXPECT_THAT(rest.gaps.damaged, ElementsAre(2U));
  EXPECT_EQ(lost.RecordsOn(3), 7U);
}

TEST(Refill, FindsUnknownDamageBeforeItChangesAnything) {
  RefillWorld lost;
  const backup::Manifest good = lost.AddBackup();
  ASSERT_TRUE(VerifyBackup(lost.store, lost.program, good).ok());
  const auto buckets = BucketsOf(ReadIndex(lost.store, lost.AddBackup("new")).value());
  lost.objects.at(backup::Layout(kCollection).PathOf(buckets.at(3).files.at(1))).back() ^= 1;
  EXPECT_THAT(
      lost.Refill({.step_bytes = 1}).status().ToString(),
      ::testing::ContainsRegex("^DATA_LOSS.*nothing was loaded.*newest good backup is " + good.id));
  EXPECT_EQ(lost.cluster.LeaderState(3)->refill().run(), 0U);
  EXPECT_EQ(lost.Refill({.selector = {good.id}}).value().buckets, 4U);
}

TEST(Refill, LoadsNothingFromABackupWithKnownDamageAndNamesTheGoodOne) {
  for (const bool marked : {true, false}) {
    RefillWorld lost;
    const backup::Manifest good = lost.AddBackup();
    ASSERT_TRUE(VerifyBackup(lost.store, lost.program, good).ok());
    const backup::Manifest newest = lost.AddBackup("new");
    const auto file_of = [&](std::size_t bucket) -> std::string& {
      const auto buckets = BucketsOf(ReadIndex(lost.store, newest).value());
      return lost.objects.at(backup::Layout(kCollection).PathOf(buckets.at(bucket).files.at(1)));
    };
    const auto preview = [&lost](bool skip) {
      return repair::Refill(lost.port, lost.store, lost.program, {.skip_damaged = skip}).status();
    };
    file_of(9).back() ^= 1;
    ASSERT_TRUE(VerifyBackup(lost.store, lost.program, newest).ok());
    EXPECT_THAT(preview(false).message(), HasSubstr("damaged, but only in other buckets"));

    if (marked) {
      file_of(2).back() ^= 1;
      ASSERT_TRUE(VerifyBackup(lost.store, lost.program, newest).ok());
    } else {
      file_of(2).pop_back();
    }
    for (const Status& failure : {preview(false), lost.Refill({.step_bytes = 1}).status()}) {
      EXPECT_THAT(failure.message(), HasSubstr(newest.id + " is damaged in bucket 2"));
      EXPECT_THAT(failure.message(), HasSubstr("The newest good backup is " + good.id));
    }
    EXPECT_EQ(preview(false).code(), Code::kFailedPrecondition);
    EXPECT_EQ(lost.Refill().status().code(), Code::kDataLoss);
    EXPECT_THAT(preview(true).message(), ::testing::ContainsRegex("in bucket 2.*--yes-lose-data"));
    EXPECT_EQ(lost.cluster.LeaderState(3)->refill().run(), 0U);
    EXPECT_EQ(lost.Refill({.selector = {good.id}}).value().buckets, 4U);
  }
}

TEST(Refill, ChoosesByTheStoragesClock) {
  for (const int days : {0, 365, -365}) {
    RefillWorld lost;
    lost.program.SetClockError(std::chrono::days(100));
    lost.AddBackup();
    lost.program.SetClockError({});
    const std::string newest = lost.AddBackup("new").id;
    lost.program.SetClockError(std::chrono::days(days));
    EXPECT_EQ(lost.Refill().value().backup, newest);
  }
}

TEST(Refill, APausedRefillYieldsToACreationOnAnotherShard) {
  RefillWorld lost;
  lost.AddBackup();
  LeaderPort other(lost.cluster);
  lost.port.SetHook([&](int, const v1::AdminRequest& request) {
    return request.restore().refill().number() == 2 ? RefillWorld::CreateBucketZero(other)
                                                    : OkStatus();
  });
  EXPECT_THAT(lost.Refill({.step_bytes = 1}).status().message(), HasSubstr("has taken over"));
  EXPECT_EQ(lost.RecordsOn(3), 0U);
}

TEST(Refill, APausedCreationYieldsToARefill) {
  RefillWorld lost;
  lost.AddBackup();
  LeaderPort other(lost.cluster);
  other.SetHook([&](int, const v1::AdminRequest&) { return lost.Refill().status(); });
  EXPECT_THAT(RefillWorld::CreateBucketZero(other).message(), HasSubstr("a refill has started"));
  EXPECT_FALSE(lost.cluster.LeaderState(1)->FindRow(0));
}

TEST(Refill, ARepairDeletesThePartOfABucketThatAnOlderProgramHasCreatedElsewhere) {
  RefillWorld lost({.shards = 4, .replicas = 1, .bucket_count = 3});
  lost.AddBackup();
  lost.RefillOneStep();
  EXPECT_THAT(repair::Repair(lost.port, {.lose_data = true}).value().ownerless, ElementsAre(0U));
  v1::AdminRequest create;
  create.mutable_release_quarantine()->set_to_active(true);
  create.mutable_release_quarantine()->set_own_seen(1);
  ASSERT_TRUE(lost.cluster.AdminUntilOk(1, create, std::chrono::seconds(10)));
  ASSERT_TRUE(repair::Repair(lost.port, {}).ok());
  EXPECT_EQ(lost.RecordsOn(3), 0U);
}

TEST(Refill, WaitsForTheRequestIdsOfTheBackupOnlyIfOtherBucketsShareTheFloor) {
  for (const int shards : {3, 4}) {
    RefillWorld lost({.shards = shards, .replicas = 1});
    const std::int64_t expiry = lost.program.UnixMillis() + 30'000;
    lost.manifest.latest_expiry_micros = static_cast<std::uint64_t>(expiry) * 1000;
    lost.AddBackup();
    ASSERT_TRUE(lost.Refill().ok());
    EXPECT_EQ(lost.program.UnixMillis() >= expiry, shards == 3);
    EXPECT_EQ(UnixMicros(lost.cluster.LeaderState(shards - 1)->expiry_floor()),
              lost.manifest.latest_expiry_micros);
  }
}

TEST(Refill, BatchesSmallBucketsAndOutlastsALongPause) {
  RefillWorld lost({.shards = 4, .replicas = 1, .routers = 1, .bucket_count = 9000});
  lost.manifest.packed = true;
  lost.AddBackup();
  int steps = 0;
  lost.port.SetHook([&](int, const v1::AdminRequest& request) {
    if (request.restore().refill().number() > 0 && ++steps == 2)
      lost.world.RunFor(std::chrono::minutes(3));
    return OkStatus();
  });
  EXPECT_EQ(lost.Refill().value().buckets, 3000U);
  EXPECT_EQ(steps, 3);
}

}  // namespace
}  // namespace etalon::sim
