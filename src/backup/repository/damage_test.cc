// Damage does not spread, holds are respected, and a failed backup is not wasted.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "backup/export/backup_export.h"
#include "backup/export/backup_reader.h"
#include "backup/repository/claims.h"
#include "backup/repository/damage_check.h"
#include "backup/repository/holds.h"
#include "backup/testing/repository.h"

namespace etalon::backup {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// Makes backups fail after all their data has arrived.
void FailBeforeTheManifest(Repository& repo, const Status& failure) {
  repo.store.SetHook([&repo, failure, uploaded = false](std::string_view operation,
                                                        const std::string& path) mutable {
    if (operation == "Put" && path.ends_with(".zst") && repo.objects.contains(path))
      uploaded = true;
    if (operation != "Put" || repo.objects.contains(path) || !uploaded) return OkStatus();
    uploaded = false;
    return failure;
  });
}

TEST(Damage, AFileThatVerifyHasReportedIsNeverReused) {
  Repository repo;
  repo.Write("a");
  const Manifest damaged = repo.Write("b");
  repo.objects[repo.PathOfBucket(damaged, 1)].back() ^= 1;
  ASSERT_EQ(repo.CountDamaged(damaged), 1U);
  EXPECT_FALSE(repo.List()[0].state.damaged);
  EXPECT_TRUE(repo.List()[1].state.damaged);
  EXPECT_THAT(repo.Expire(damaged, 1), IsEmpty());
  EXPECT_THAT(repo.Expire(repo.Write("b"), 2), IsEmpty()) << "a damaged backup does not count";
  for (int i = 0; i < 2; ++i) repo.Expire(repo.Write("b"), 3);
  const std::vector<std::string> kept = repo.ExpectListedBackupsAreWhole();
  EXPECT_EQ(kept.size(), 3U);
  ASSERT_TRUE(repo.Delete(kept).ok());
  EXPECT_THAT(repo.objects, IsEmpty());
}

TEST(Damage, ABackupDoesNotKeepAFileThatIsReportedWhileItRuns) {
  Repository repo;
  const Manifest base = repo.Write("a");
  repo.objects[repo.PathOfBucket(base, 0)].back() ^= 1;
  MemoryObjectStore client(repo.objects);
  client.SetHook([&](std::string_view operation, const std::string& path) {
    if (operation == "Put" && path.ends_with(".zst")) repo.CountDamaged(base);
    return OkStatus();
  });
  EXPECT_THAT(repo.TryWrite(client, "b").status().message(), HasSubstr("found damaged"));
  EXPECT_EQ(repo.CountDamaged(repo.Write("b")), 0U);
}

TEST(Damage, IsReportedOnceByTheNextBackup) {
  Repository repo;
  const Manifest first = repo.Write("a");
  repo.objects[repo.PathOfBucket(first, 0)].back() ^= 1;
  repo.CountDamaged(first);
  EXPECT_EQ(repo.Write("a").damaged_files, 1U);
  repo.objects.erase(Layout(kOrders).PathOf(repo.Write("a").index));
  EXPECT_EQ(repo.Write("a").damaged_files, 1U);
  EXPECT_EQ(repo.Write("a").damaged_files, 0U);
}

TEST(Damage, ARepairedFileLosesItsMark) {
  Repository repo;
  const Manifest backup = repo.Write("a");
  for (const bool good : {false, true, false}) {
    repo.objects[repo.PathOfBucket(backup, 0)].back() ^= 1;
    repo.CountDamaged(backup);
    EXPECT_EQ(repo.List()[0].state.good(), good);
  }
}

TEST(Damage, ASharedFileIsReadBackOnceAWeek) {
  Repository repo;
  const std::string path = repo.PathOfBucket(repo.Write("a"), 0);
  int reads = 0;
  repo.store.SetHook([&](std::string_view operation, const std::string& asked) {
    if (operation == "Get" && asked == path) ++reads;
    return OkStatus();
  });
  const auto a_week_of_backups = [&repo] {
    std::uint64_t found = 0;
    for (int day = 0; day < 7; ++day) {
      repo.runtime.Sleep(std::chrono::days(1) - std::chrono::minutes(1));
      found += repo.Write("a").damaged_files;
    }
    return found;
  };
  EXPECT_EQ(a_week_of_backups(), 0U);
  EXPECT_EQ(reads, 1);
  repo.objects[path].back() ^= 1;
  EXPECT_EQ(a_week_of_backups(), 1U);
  EXPECT_TRUE(repo.List().front().state.damaged);
  EXPECT_EQ(ReadRecords(repo.store, *repo.List().back().manifest).value(), RecordsWith("a"));
}

TEST(Damage, AVerifiedBackupIsWholeOrUnlisted) {
  Repository repo;
  repo.objects[repo.PathOfBucket(repo.Write("a"), 0)].back() ^= 1;
  repo.checks.verify = true;
  const Manifest healed = repo.Write("a");
  EXPECT_TRUE(repo.List().back().state.good());
  EXPECT_EQ(ReadRecords(repo.store, healed).value(), RecordsWith("a"));
  repo.store.SetHook(
      [&repo, first = std::string()](std::string_view operation, const std::string& path) mutable {
        if (operation == "Put" && path.ends_with(".zst") && first.empty()) first = path;
        if (operation == "Get" && path == first) repo.objects[path].back() ^= 1;
        return OkStatus();
      });
  EXPECT_EQ(repo.TryWrite(repo.store, "b").status().code(), Code::kDataLoss);
  EXPECT_EQ(repo.List().back().id, healed.id);
}

TEST(Damage, EitherCopyOfAPackedIndexIsEnough) {
  Repository repo;
  repo.packed = true;
  const Manifest backup = repo.Write("a");
  ASSERT_EQ(backup.IndexFiles().size(), 2U);
  for (const DataFile& index : backup.IndexFiles()) {
    repo.objects[Layout(kOrders).PathOf(index)][0] ^= 1;
    EXPECT_EQ(ReadRecords(repo.store, backup).value(), RecordsWith("a"));
    EXPECT_EQ(repo.CountDamaged(backup), 1U);
    repo.objects[Layout(kOrders).PathOf(index)][0] ^= 1;
  }
}

TEST(Damage, AReaderWithoutWriteAccessWarnsAndSkipsOnlyOnRequest) {
  Repository repo;
  const Manifest backup = repo.Write("the rest");
  repo.objects.erase(repo.PathOfBucket(backup, 0));
  repo.store.SetHook([](std::string_view operation, const std::string&) {
    return operation == "Put" ? Status(Code::kPermissionDenied, {}, "denied") : OkStatus();
  });
  std::string read;
  const auto sink = [&read](const std::string& payload) {
    read += payload;
    return OkStatus();
  };
  BackupReader reader(repo.store, repo.runtime, backup);
  EXPECT_EQ(reader.Read(PlaceSet::All(), false, sink).status().code(), Code::kDataLoss);
  EXPECT_THAT(repo.runtime.warnings(),
              ElementsAre(HasSubstr("not protected"), HasSubstr("could not be recorded")));
  EXPECT_THAT(reader.Read(PlaceSet::All(), true, sink).value().damaged, ElementsAre(0));
  EXPECT_THAT(read, HasSubstr("the rest"));
  EXPECT_THAT(repo.runtime.warnings().back(), HasSubstr("1 record in bucket 0"));
}

TEST(Damage, IsNotAssumedIfTheStoreWronglyFindsNothing) {
  for (const bool unmounted : {false, true}) {
    Repository repo;
    const Manifest backup = repo.Write("a");
    const std::string file = repo.PathOfBucket(backup, 0);
    repo.store.SetHook([&](std::string_view, const std::string& path) {
      EXPECT_THAT(path, ::testing::Not(HasSubstr("damaged/")));
      if (path == file && unmounted) repo.objects.clear();
      return path == file ? NotFound("404") : OkStatus();
    });
    BackupReader reader(repo.store, repo.runtime, backup);
    const auto read =
        reader.Read(PlaceSet::All(), true, [](const std::string&) { return OkStatus(); });
    EXPECT_EQ(read.status().code(), unmounted ? Code::kNotFound : Code::kUnavailable);
  }
}

TEST(Damage, TheAdviceNamesOnlyBackupsThatLackTheDamagedFile) {
  Repository repo;
  const Manifest good = repo.Write("a");
  repo.CountDamaged(good);
  const Manifest unverified = repo.Write("b");
  repo.CountDamaged(repo.Write("c"));
  const Manifest newest = repo.Write("c");
  repo.WritePartial();
  const auto advice = [&] {
    const ListedBackup damaged{kOrders, newest.id, newest};
    return WithOtherBackups(DataLoss("x"), repo.store, repo.runtime.UnixMillis(), damaged)
        .message();
  };
  repo.objects.erase(repo.PathOfBucket(newest, 1));
  EXPECT_THAT(advice(), ::testing::ContainsRegex("no known damage in these buckets is " +
                                                 unverified.id + ".*good backup is " + good.id));
  repo.objects.erase(repo.PathOfBucket(newest, 0));
  EXPECT_THAT(advice(), HasSubstr("no other complete backup"));
}

TEST(Damage, AnExportOfAMarkedFileFailsBeforeItsFirstRecord) {
  Repository repo;
  const Manifest backup = repo.Write("a");
  const std::string path = repo.PathOfBucket(backup, 1);
  repo.objects[path].back() ^= 1;
  repo.CountDamaged(backup);
  int records = 0;
  const auto count = [&records](const v1::Record&) {
    ++records;
    return OkStatus();
  };
  const auto run = [&] {
    return ExportBackupRecords(repo.store, repo.runtime, backup, Selection(), {}, count).status();
  };
  EXPECT_EQ(run().code(), Code::kDataLoss);
  EXPECT_EQ(records, 0);
  repo.objects[path].back() ^= 1;
  EXPECT_TRUE(run().ok());
  EXPECT_EQ(records, 2);
}

TEST(Retention, KeepsTheNewestGoodBackup) {
  Repository repo;
  const Manifest first = repo.Write("a");
  repo.CountDamaged(first);
  const Manifest second = repo.Write("b");
  EXPECT_THAT(repo.Expire(second, 1), IsEmpty());
  repo.CountDamaged(second);
  const Manifest third = repo.Write("c");
  EXPECT_THAT(repo.Expire(third, 1), ElementsAre(first.id));
  repo.runtime.Sleep(std::chrono::days(100));
  const Manifest fourth = repo.Write("d");
  EXPECT_THAT(repo.Expire(fourth, 1), ElementsAre(third.id));
  repo.CountDamaged(fourth);
  const Manifest fifth = repo.Write("e");
  repo.objects.erase(Layout(kOrders).PathOf(fourth.index));
  EXPECT_THAT(repo.Expire(fifth, 1), ElementsAre(fourth.id));
}

TEST(Retention, KeepsBackupsThatAreOnHoldOrInUse) {
  Repository repo;
  const Manifest held = repo.Write("a");
  const Manifest used = repo.Write("b");
  const Manifest newest = repo.Write("c");
  ASSERT_TRUE(HoldBackup(repo.store, repo.runtime, kOrders, held.id).ok());
  BackupUse use(repo.store, repo.runtime, used, 1);
  ASSERT_TRUE(use.Begin().ok());
  for (int i = 0; i < 3; ++i) {
    repo.runtime.Sleep(BackupUse::kLease / 2);
    EXPECT_THAT(repo.Expire(newest, 1), IsEmpty());
    use.Renew();
  }
  EXPECT_THAT(repo.Delete({held.id, used.id}).value().held, ElementsAre(held.id, used.id));
  repo.runtime.Sleep(BackupUse::kLease);
  EXPECT_THAT(repo.Expire(newest, 1), ElementsAre(used.id));
  ASSERT_TRUE(ReleaseBackup(repo.store, kOrders, held.id).ok());
  EXPECT_THAT(repo.Expire(newest, 1), ElementsAre(held.id));
}

TEST(Retention, AHoldThatSucceedsAtAnyStepOfADeletionIsKept) {
  int granted = 0;
  for (int step = 0, count = 1; step < count; ++step) {
    Repository repo;
    const Manifest backup = repo.Write("a");
    bool held = false;
    const auto hold = [&] {
      held = HoldBackup(repo.store, repo.runtime, kOrders, backup.id).ok();
      return OkStatus();
    };
    MemoryObjectStore deleter(repo.objects);
    count = 0;
    deleter.SetHook(Before(&count, {{step, hold}}));
    ASSERT_TRUE(DeleteBackups(deleter, repo.runtime, kOrders, {backup.id}).ok());
    if (!held) continue;
    ++granted;
    EXPECT_THAT(repo.ExpectListedBackupsAreWhole(), ElementsAre(backup.id)) << step;
  }
  EXPECT_GT(granted, 0);
}

TEST(FailedBackup, LeavesItsFilesToTheNextOneEvenDaysLater) {
  Repository repo;
  FailBeforeTheManifest(repo, Unavailable({}, "down"));
  ASSERT_FALSE(repo.TryWrite(repo.store, "a").ok());
  repo.store.SetHook(nullptr);
  repo.runtime.Sleep(std::chrono::days(3));
  const Manifest next = repo.Write("a");
  EXPECT_EQ(next.uploaded_bytes, next.index.stored_bytes);
  EXPECT_EQ(repo.objects.size(), 4U) << "two data files, the index and the manifest";
  EXPECT_EQ(ReadRecords(repo.store, next).value(), RecordsWith("a"));
}

TEST(FailedBackup, ManyOfThemTakeBoundedSpaceAndAFullStoreIsFreed) {
  Repository repo;
  FailBeforeTheManifest(repo, Unavailable({}, "down"));
  for (int i = 0; i < 20; ++i) {
    ASSERT_FALSE(repo.TryWrite(repo.store, std::to_string(i)).ok());
    EXPECT_LE(repo.store.List(Layout(kOrders).Data()).value().size(), 5U);
    repo.runtime.Sleep(std::chrono::hours(3));
  }
  FailBeforeTheManifest(repo, ResourceExhausted("full"));
  ASSERT_FALSE(repo.TryWrite(repo.store, "last").ok());
  EXPECT_THAT(repo.objects, IsEmpty());
}

TEST(FailedBackup, UploadsNothingToAStoreThatItCannotRead) {
  Repository repo;
  repo.store.SetHook([](std::string_view operation, const std::string& path) {
    EXPECT_FALSE(path.ends_with(".zst"));
    return operation == "Get" ? Status(Code::kPermissionDenied, {}, "denied") : OkStatus();
  });
  EXPECT_EQ(repo.TryWrite(repo.store, "a").status().code(), Code::kPermissionDenied);
}

// The disk is full for the deletion until the manifest is gone, but the holder finds space.
TEST(Retention, AHoldThatSucceedsDuringADeletionOnAFullDiskIsKept) {
  int granted = 0;
  int deleted = 0;
  for (int step = 0, count = 1; step < count || deleted == 0; ++step) {
    Repository repo;
    const Manifest backup = repo.Write("a");
    bool held = false;
    MemoryObjectStore deleter(repo.objects);
    count = 0;
    deleter.SetHook([&](std::string_view operation, const std::string&) {
      if (count++ == step) held = HoldBackup(repo.store, repo.runtime, kOrders, backup.id).ok();
      const bool full = repo.objects.contains(Layout(kOrders).ManifestOf(backup.id));
      return operation == "Put" && full ? ResourceExhausted("full") : OkStatus();
    });
    const Result<Deletion> deletion = DeleteBackups(deleter, repo.runtime, kOrders, {backup.id});
    ASSERT_TRUE(deletion.ok() && step < 100) << step;
    if (deletion->files == 3) ++deleted;
    EXPECT_THAT(ReadClaims(repo.store, Layout(kOrders), 0).value().removes, IsEmpty());
    if (!held) continue;
    ++granted;
    EXPECT_THAT(repo.ExpectListedBackupsAreWhole(), ElementsAre(backup.id)) << step;
  }
  EXPECT_GT(granted, 0);
}

TEST(Retention, DeletesNothingWithoutAnyClaimAndAnEmptyOneExpires) {
  Repository repo;
  const Manifest backup = repo.Write("a");
  repo.store.SetHook([](std::string_view operation, const std::string&) {
    return operation == "Put" || operation == "Touch" ? ResourceExhausted("full") : OkStatus();
  });
  EXPECT_EQ(repo.Delete({backup.id}).status().code(), Code::kResourceExhausted);
  repo.store.SetHook(nullptr);
  const std::string path = PathOfEmptyClaim(Layout(kOrders), repo.runtime.UnixMillis(), 1);
  ASSERT_TRUE(repo.store.Touch(path).ok());
  EXPECT_EQ(HoldBackup(repo.store, repo.runtime, kOrders, backup.id).code(), Code::kUnavailable);
  repo.runtime.Sleep(kClaimGrace);
  EXPECT_TRUE(HoldBackup(repo.store, repo.runtime, kOrders, backup.id).ok());
  ASSERT_TRUE(repo.Delete({}).ok());
  EXPECT_FALSE(repo.objects.contains(path));
}

TEST(Retention, SaysWhetherAHoldOrAReaderBlocksADeletion) {
  Repository repo;
  const Manifest backup = repo.Write("a");
  const auto why = [&] { return CheckNothingHeld(repo.Delete({backup.id}).value()).ToString(); };
  BackupUse use(repo.store, repo.runtime, backup, 1);
  ASSERT_TRUE(use.Begin().ok());
  EXPECT_THAT(why(), ::testing::ContainsRegex("is being read.*2026-12-29 08:47 UTC"));
  ASSERT_TRUE(HoldBackup(repo.store, repo.runtime, kOrders, backup.id).ok());
  EXPECT_THAT(why(), ::testing::HasSubstr("is on hold and being read."));
  use.End();
  EXPECT_THAT(why(), ::testing::HasSubstr("is on hold. To delete"));
}

}  // namespace
}  // namespace etalon::backup
