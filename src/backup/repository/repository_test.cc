// Backups in an object store: finding, verifying and deleting them, also at the same time.

#include "backup/testing/repository.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/export/backup_reader.h"
#include "backup/format/layout.h"
#include "backup/repository/catalog.h"
#include "backup/repository/claims.h"
#include "backup/repository/file_lists.h"
#include "backup/repository/holds.h"
#include "backup/repository/retention.h"
#include "backup/repository/verify.h"
#include "backup/testing/backups.h"
#include "backup/testing/fake_runtime.h"
#include "backup/testing/memory_object_store.h"
#include "engine/store/keys.h"

namespace etalon::backup {
namespace {

using std::chrono::hours;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST(Repository, ALaterBackupSharesUnchangedFilesAndOutlivesTheirBackup) {
  Repository repo;
  const Manifest first = repo.Write("a");
  const Manifest second = repo.Write("b");
  EXPECT_EQ(repo.PathOfBucket(first, 0), repo.PathOfBucket(second, 0));
  EXPECT_NE(repo.PathOfBucket(first, 1), repo.PathOfBucket(second, 1));
  EXPECT_EQ(repo.Delete({first.id}).value().files, 2U);  // Its index, and its copy of bucket 1.
  EXPECT_EQ(ReadRecords(repo.store, second).value(), RecordsWith("b"));
  ASSERT_TRUE(repo.Delete({second.id}).ok());
  EXPECT_THAT(repo.objects, IsEmpty());
}

TEST(Repository, HandlesMoreFilesThanOneBatchOfReadsOrDeletions) {
  Repository repo;
  Records records;
  while (records.size() < 2 * FileReader::kBatchFiles + 1) {
    records[store::DataKey(RoutingValue(1), 2, SpaceId(1), std::to_string(records.size()))] = "v";
  }
  const auto write = [&] {
    repo.runtime.Sleep(std::chrono::minutes(1));
    return WriteBackup(repo.store, repo.runtime, repo.Template(), records, TwoBuckets(), 1).value();
  };
  const Manifest first = write();
  const Manifest second = write();
  EXPECT_EQ(second.uploaded_bytes, second.index.stored_bytes);
  EXPECT_EQ(repo.Delete({first.id}).value().files, 1U);
  const std::vector<DataFile> files = BucketsOf(ReadIndex(repo.store, second).value())[1].files;
  repo.objects.erase(Layout(kOrders).PathOf(files[FileReader::kBatchFiles - 1]));
  const Verification verified = VerifyBackup(repo.store, repo.runtime, second).value();
  EXPECT_EQ(verified.files, records.size());
  EXPECT_EQ(verified.damaged_files, 1U);
  EXPECT_EQ(repo.Delete({second.id}).value().files, records.size());
  EXPECT_THAT(repo.objects, IsEmpty());
}

TEST(Repository, AMissingOrTruncatedFileIsNotPassedOn) {
  Repository repo;
  const Manifest first = repo.Write("a");
  repo.objects[repo.PathOfBucket(first, 0)].pop_back();
  repo.objects.erase(repo.PathOfBucket(first, 1));
  EXPECT_THAT(VerifyBackup(repo.store, repo.runtime, first).value().problems,
              ElementsAre(HasSubstr("is truncated"), HasSubstr("is missing")));
  EXPECT_EQ(ReadRecords(repo.store, repo.Write("a")).value(), RecordsWith("a"));
}

TEST(Repository, VerifyFindsAlteredFilesAndDoesNotMistakeAnOutageForThem) {
  Repository repo;
  const Manifest backup = repo.Write("a");
  const std::string path = repo.PathOfBucket(backup, 0);
  repo.objects[path].back() ^= 1;
  repo.objects[repo.PathOfBucket(backup, 1)] += "x";
  EXPECT_THAT(VerifyBackup(repo.store, repo.runtime, backup).value().problems,
              ElementsAre(HasSubstr(path + " was altered"), HasSubstr("too large")));
  repo.store.SetHook([&](std::string_view, const std::string& asked) {
    return asked == path ? Unavailable(Reason::kNone, "down") : OkStatus();
  });
  EXPECT_EQ(VerifyBackup(repo.store, repo.runtime, backup).status().code(), Code::kUnavailable);
}

TEST(Repository, ACrashAtAnyStepOfABackupLeavesItWholeOrUnlisted) {
  for (int crash = 0;; ++crash) {
    Repository repo;
    repo.Write("a");
    MemoryObjectStore dying(repo.objects);
    int count = 0;
    dying.SetHook([&](std::string_view, const std::string&) {
      return count++ < crash ? OkStatus() : Unavailable(Reason::kNone, "crashed");
    });
    const bool committed = repo.TryWrite(dying, "b").ok();
    EXPECT_EQ(repo.ExpectListedBackupsAreWhole().size(), committed ? 2U : 1U) << crash;
    repo.Write("c");
    // What the crash left behind goes with the first deletion after its claim has expired.
    repo.runtime.Sleep(hours(1) + kClaimGrace);
    ASSERT_TRUE(repo.Delete(repo.ExpectListedBackupsAreWhole()).ok());
    EXPECT_THAT(repo.objects, IsEmpty()) << crash;
    if (count <= crash) break;
  }
}

TEST(Repository, AnAbandonedBackupReleasesItsClaimEvenIfItsFilesCannotBeListed) {
  Repository repo;
  const std::int64_t now = repo.runtime.UnixMillis();
  BackupWriter writer(repo.store, repo.runtime, kOrders, NewBackupId(now, repo.runtime.RandomId()),
                      now + 3'600'000);
  ASSERT_TRUE(writer.Begin(/*reuse=*/false).ok());
  ASSERT_TRUE(AddBuckets(writer, RecordsWith("a"), TwoBuckets(), 2, 10).ok());
  repo.store.SetHook([](std::string_view operation, const std::string&) {
    return operation == "List" ? ResourceExhausted("full") : OkStatus();
  });
  writer.Abandon(ResourceExhausted("full"));
  repo.store.SetHook(nullptr);
  EXPECT_EQ(repo.Delete({}).value().files, 2U);
  EXPECT_THAT(repo.objects, IsEmpty());
}

TEST(Repository, AFailureAtAnyStepOfADeletionLosesNoOtherBackup) {
  for (int failing = 0;; ++failing) {
    Repository repo;
    const Manifest first = repo.Write("a");
    const Manifest second = repo.Write("b");
    int count = 0;
    repo.store.SetHook(Before(&count, {{failing, [] { return Unavailable({}, "down"); }}}));
    const bool deleted = repo.Delete({first.id}).ok();
    repo.store.SetHook(nullptr);
    EXPECT_EQ(deleted, count <= failing);
    EXPECT_THAT(repo.ExpectListedBackupsAreWhole(), ::testing::Contains(second.id));
    if (deleted) break;
  }
}

// A gateway that restarts can answer "not found" for objects that exist.
TEST(Repository, ReadsThatWronglyFindNothingMakeNoDeletionLoseData) {
  // The reads are of two claims, a manifest and its index.
  for (int first = 0; first < 4; ++first) {
    Repository repo;
    repo.Write("a");
    const std::int64_t now = repo.runtime.UnixMillis();
    BackupWriter running(repo.store, repo.runtime, kOrders,
                         NewBackupId(now, repo.runtime.RandomId()), now + 3'600'000);
    ASSERT_TRUE(running.Begin(/*reuse=*/false).ok());
    ASSERT_TRUE(AddBuckets(running, RecordsWith("b"), TwoBuckets(), 2, 10).ok());
    const MemoryObjectStore::Objects before = repo.objects;
    repo.store.SetHook([first, reads = 0](std::string_view operation, const std::string&) mutable {
      return operation == "Get" && reads++ >= first ? NotFound("404") : OkStatus();
    });
    EXPECT_FALSE(repo.Delete({}).ok()) << first;
    EXPECT_EQ(repo.objects, before) << first;
  }
}

TEST(Repository, ReadsThatWronglyFindNothingDoNotFailABackup) {
  Repository repo;
  repo.store.SetHook([](std::string_view operation, const std::string&) {
    return operation == "Get" ? NotFound("404") : OkStatus();
  });
  const Result<Manifest> backup = repo.TryWrite(repo.store, "a");
  ASSERT_TRUE(backup.ok()) << backup.status().ToString();
  repo.store.SetHook(nullptr);
  EXPECT_THAT(repo.ExpectListedBackupsAreWhole(), ElementsAre(backup->id));
}

TEST(Repository, DeletingTheBaseAtAnyStepOfABackupDoesNotHarmIt) {
  for (int step = 0, count = 1; step < count; ++step) {
    Repository repo;
    const Manifest base = repo.Write("a");
    MemoryObjectStore client(repo.objects);
    count = 0;
    client.SetHook(Before(&count, {{step, [&] { return repo.Delete({base.id}).status(); }}}));
    const Result<Manifest> next = repo.TryWrite(client, "b");
    ASSERT_TRUE(next.ok()) << step << ": " << next.status().ToString();
    EXPECT_THAT(repo.ExpectListedBackupsAreWhole(), ElementsAre(next->id)) << step;
  }
}

// The deletion may have read the claims before the backup began, and the manifests after its base
// was removed by a second deletion. If the base is `unfinished`, no second one is needed.
void BeginAndEndABackupAtAnyStepsOfADeletion(hours clock_error, bool unfinished) {
  constexpr int kSteps = 20;
  for (int begin = 0; begin < kSteps; ++begin) {
    for (int end = begin + 1; end <= kSteps; ++end) {
      Repository repo;
      const Manifest base = repo.Write("a");
      if (unfinished) {
        repo.objects.erase(Layout(kOrders).ManifestOf(base.id));
        repo.objects[Layout(kOrders).ClaimOf(base.id)] = EncodeClaim({.reusable = {base.id}});
      }
      Manifest next = repo.Template();
      next.id = NewBackupId(next.started_millis, repo.runtime.RandomId());
      BackupWriter writer(repo.store, repo.runtime, kOrders, next.id,
                          next.started_millis + 3'600'000);
      std::optional<Index> index;
      const auto start = [&] {
        EXPECT_TRUE(writer.Begin(/*reuse=*/true).ok());
        index.emplace(AddBuckets(writer, RecordsWith("b"), TwoBuckets(), 2, 10).value());
        return unfinished ? OkStatus() : repo.Delete({base.id}).status();
      };
      const auto commit = [&] { return writer.Commit(next, index.value()).status(); };
      MemoryObjectStore deleter(repo.objects);
      int count = 0;
      deleter.SetHook(Before(&count, {{begin, start}, {end, commit}}));
      FakeRuntime clock;
      clock.SetClockError(clock_error);
      if (const Status deleted = DeleteBackups(deleter, clock, kOrders, {}).status();
          !deleted.ok()) {
        ASSERT_NE(clock_error.count(), 0) << deleted.ToString();
        ASSERT_THAT(deleted.message(), HasSubstr("its claim"));
      }
      if (count <= begin) break;
      ASSERT_LT(begin + 1, kSteps) << "a deletion has more steps than this test covers";
      ASSERT_TRUE(count > end || commit().ok());
      EXPECT_THAT(repo.ExpectListedBackupsAreWhole(), ElementsAre(next.id)) << begin << " " << end;
    }
  }
}

TEST(Repository, ABackupThatBeginsAndEndsAtAnyStepsOfADeletionIsNotHarmed) {
  BeginAndEndABackupAtAnyStepsOfADeletion(hours(0), /*unfinished=*/false);
  BeginAndEndABackupAtAnyStepsOfADeletion(hours(0), /*unfinished=*/true);
}

TEST(Repository, ADeletionWithASlowClockHarmsNoBackupThatBeginsMeanwhile) {
  BeginAndEndABackupAtAnyStepsOfADeletion(hours(-3), /*unfinished=*/false);
  BeginAndEndABackupAtAnyStepsOfADeletion(hours(-3), /*unfinished=*/true);
}

TEST(Repository, ADeletionWithASlowClockKeepsABackupThatIsPutOnHoldMeanwhile) {
  Repository repo;
  const Manifest backup = repo.Write("a");
  FakeRuntime behind;
  behind.SetClockError(hours(-3));
  MemoryObjectStore deleter(repo.objects);
  std::string previous;
  deleter.SetHook([&](std::string_view, const std::string& path) {
    if (std::exchange(previous, path) != Layout(kOrders).Tags()) return OkStatus();
    return HoldBackup(repo.store, repo.runtime, kOrders, backup.id);
  });
  EXPECT_THAT(DeleteBackups(deleter, behind, kOrders, {backup.id}).status().message(),
              HasSubstr("Check the clocks"));
  EXPECT_THAT(repo.ExpectListedBackupsAreWhole(), ElementsAre(backup.id));
}

TEST(Repository, AKilledDeletionDelaysOneBackupAndDoesNotPreventReuse) {
  Repository repo;
  const Manifest first = repo.Write("a");
  const std::string claim = Layout(kOrders).ClaimOf(NewBackupId(0, 1));
  repo.objects[claim] = EncodeClaim({.deleting = true});
  EXPECT_EQ(repo.PathOfBucket(repo.Write("b"), 0), repo.PathOfBucket(first, 0));
  EXPECT_FALSE(repo.objects.contains(claim));
}

// The backup has checked its claim for the last time, and is killed once its manifest has arrived.
TEST(Repository, ADeletionWithAFastClockWaitsForAManifestInFlight) {
  Repository repo;
  const Manifest backup = repo.Write("a");
  auto in_flight = repo.objects.extract(Layout(kOrders).ManifestOf(backup.id));
  repo.objects[Layout(kOrders).ClaimOf(backup.id)] =
      EncodeClaim({.deadline_millis = repo.runtime.UnixMillis(), .backups = {backup.id}});
  FakeRuntime ahead;
  ahead.SetClockError(hours(3));
  const SteadyTime arrival = ahead.Now() + std::chrono::seconds(10);
  MemoryObjectStore deleter(repo.objects);
  deleter.SetHook([&](std::string_view, const std::string&) {
    if (ahead.Now() >= arrival) repo.objects.emplace(in_flight.key(), in_flight.mapped());
    return OkStatus();
  });
  EXPECT_EQ(DeleteBackups(deleter, ahead, kOrders, {}).value().files, 0U);
  EXPECT_THAT(repo.ExpectListedBackupsAreWhole(), ElementsAre(backup.id));
}

TEST(Repository, AReaderThatADeletionWithAFastClockOvertakesFailsAndSkipsNothing) {
  int failures = 0;
  for (int step = 0, count = 1; step < count; ++step) {
    Repository repo;
    const Manifest backup = repo.Write("a");
    FakeRuntime ahead;
    ahead.SetClockError(2 * BackupUse::kLease);
    const auto remove = [&] {
      return DeleteBackups(repo.store, ahead, kOrders, {backup.id}).status();
    };
    MemoryObjectStore client(repo.objects);
    count = 0;
    client.SetHook(Before(&count, {{step, remove}}));
    int files = 0;
    const Result<Gaps> read =
        BackupReader(client, repo.runtime, backup)
            .Read(PlaceSet::All(), /*skip_damaged=*/true, [&files](const std::string&) {
              ++files;
              return OkStatus();
            });
    if (read.ok()) {
      EXPECT_EQ(files, 2) << step;
      continue;
    }
    EXPECT_THAT(read.status().ToString(),
                ::testing::ContainsRegex("^NOT_FOUND.*(has just been deleted|no longer has)"));
    ++failures;
  }
  EXPECT_GT(failures, 0);
}

TEST(Repository, ADeletionWithAFastClockAtAnyStepOfABackupLeavesItWholeOrUnlisted) {
  int failures = 0;
  for (int step = 0, count = 1; step < count; ++step) {
    Repository repo;
    FakeRuntime ahead;
    ahead.Sleep(hours(3));
    MemoryObjectStore client(repo.objects);
    count = 0;
    client.SetHook(Before(
        &count, {{step, [&] { return DeleteBackups(repo.store, ahead, kOrders, {}).status(); }}}));
    const Status written = repo.TryWrite(client, "a").status();
    EXPECT_EQ(repo.ExpectListedBackupsAreWhole().size(), written.ok() ? 1U : 0U) << step;
    if (written.ok()) continue;
    EXPECT_THAT(written.message(), HasSubstr("clocks"));
    ++failures;
  }
  EXPECT_GT(failures, 0);
}

TEST(Repository, AnUnreadableBackupKeepsAllDataUntilItIsDeleted) {
  Repository repo;
  const Manifest first = repo.Write("a");
  const Manifest second = repo.Write("b");
  const std::string shared = repo.PathOfBucket(first, 0);
  const std::string foreign = Layout(kOrders).DataOf(first.id) + "/notes.txt";
  repo.objects[foreign] = "not ours";
  repo.objects[Layout(kOrders).ManifestOf(second.id)].resize(100);
  EXPECT_FALSE(FindBackup(repo.store, repo.runtime, {}).value().manifest.ok());
  EXPECT_THAT(repo.Delete({first.id}).status().message(),
              ::testing::AllOf(HasSubstr(first.id + " is deleted"), HasSubstr(second.id)));
  EXPECT_TRUE(repo.objects.contains(shared));
  ASSERT_TRUE(repo.Delete({second.id}).ok());
  EXPECT_THAT(repo.objects, ElementsAre(::testing::Key(foreign)));
}

TEST(Repository, RetentionKeepsWhatEitherRuleKeepsAndLeavesOtherLabels) {
  Repository repo;
  repo.label = "manual";
  const std::string manual = repo.Write("m").id;
  repo.label = "schedule";
  std::vector<Manifest> made;
  for (const char* value : {"a", "b", "c", "d"}) made.push_back(repo.Write(value));
  const auto expired = [&](const Manifest& newest, const Retention& retention) {
    return ExpiredBackups(ListBackups(repo.store).value(), newest, retention);
  };
  EXPECT_THAT(expired(made[3], {}), IsEmpty());
  EXPECT_THAT(expired(made[3], {.keep_last = 2}), ElementsAre(made[1].id, made[0].id));
  EXPECT_THAT(expired(made[3], {.keep_last = 1, .keep_seconds = 150}), ElementsAre(made[0].id));
  EXPECT_THAT(expired(made[1], {.keep_last = 1}), ElementsAre(made[0].id));
  Manifest of_a_copy = made[3];
  of_a_copy.deployment = 9;
  EXPECT_THAT(expired(of_a_copy, {.keep_last = 1}), IsEmpty());
  repo.runtime.Sleep(hours(1000));
  ASSERT_TRUE(ApplyRetention(repo.store, repo.runtime, made[3], {.keep_seconds = 1}).ok());
  EXPECT_THAT(repo.ExpectListedBackupsAreWhole(), ElementsAre(manual, made[3].id));
}

TEST(Repository, APartialBackupDisplacesNothing) {
  Repository repo;
  const auto expired = [&repo](const Manifest& newest, const Retention& retention) {
    return ApplyRetention(repo.store, repo.runtime, newest, retention).value().backups;
  };
  const Manifest first = repo.Write("a");
  const Manifest partial = repo.WritePartial();
  EXPECT_THAT(expired(partial, {.keep_last = 1, .keep_seconds = 1}), IsEmpty());
  EXPECT_EQ(FindBackup(repo.store, repo.runtime, {}).value().id, first.id);
  EXPECT_EQ(FindBackup(repo.store, repo.runtime, {partial.id}).value().id, partial.id);
  EXPECT_THAT(expired(repo.Write("b"), {.keep_last = 2}), IsEmpty());
  EXPECT_EQ(repo.ExpectListedBackupsAreWhole().size(), 3U);
  EXPECT_THAT(expired(repo.Write("c"), {.keep_last = 2}), ElementsAre(partial.id, first.id));
}

TEST(Repository, TheIndexOfAPartialBackupLacksExactlyItsGaps) {
  Repository repo;
  Manifest manifest = repo.WritePartial();
  for (const Gaps& wrong : {Gaps{}, Gaps{0, {0, 1}}, Gaps{1, {1}}}) {
    manifest.gaps = wrong;
    EXPECT_EQ(ReadIndex(repo.store, manifest).status().code(), Code::kDataLoss);
  }
}

TEST(Repository, FindsTheNewestOnlyIfTheCollectionIsUnambiguous) {
  Repository repo;
  EXPECT_EQ(FindBackup(repo.store, repo.runtime, {}).status().code(), Code::kNotFound);
  const Manifest old = repo.Write("a");
  const Manifest newest = repo.Write("b");
  EXPECT_EQ(FindBackup(repo.store, repo.runtime, {}).value().id, newest.id);
  repo.collection = CollectionId(0xdef);
  const Manifest restored = repo.Write("c");
  EXPECT_EQ(FindBackup(repo.store, repo.runtime, {.source = "orders"}).status().code(),
            Code::kInvalidArgument);
  EXPECT_EQ(FindBackup(repo.store, repo.runtime, {.source = ToHex(0xabc)}).value().id, newest.id);
  EXPECT_EQ(FindBackup(repo.store, repo.runtime, {.backup = old.id}).value().collection, kOrders);
  EXPECT_EQ(FindBackup(repo.store, repo.runtime, {.backup = restored.id, .source = "other"})
                .status()
                .code(),
            Code::kNotFound);
  repo.deployment = 2;
  repo.Write("of a copy");
  EXPECT_THAT(FindBackup(repo.store, repo.runtime, {.source = ToHex(0xdef)}).status().message(),
              HasSubstr("copy"));
  EXPECT_EQ(FindBackup(repo.store, repo.runtime, {.backup = "../x"}).status().code(),
            Code::kInvalidArgument);
}

TEST(Repository, SaysWhatALocationHasInsteadOfTheWantedBackup) {
  Repository repo;
  const Manifest backup = repo.Write("a");
  EXPECT_THAT(FindBackup(repo.store, repo.runtime, {.source = "oders"}).status().message(),
              HasSubstr(backup.id + " of the collection orders"));
  repo.objects = {{"backups/" + backup.id + ".json", EncodeManifest(backup)}};
  EXPECT_THAT(FindBackup(repo.store, repo.runtime, {}).status().ToString(),
              ::testing::ContainsRegex("^NOT_FOUND.*The location is the parent"));
}

TEST(Repository, AnEncryptedCopyIsNeitherDamagedNorContinuedWithoutItsKey) {
  Repository repo;
  const Layout layout(kOrders);
  const std::string id = NewBackupId(repo.runtime.UnixMillis(), 1);
  repo.objects[layout.ManifestOf(id)] = "{\x93\xF1 random bytes";
  EXPECT_TRUE(repo.List().at(0).state.damaged);
  repo.objects[layout.DataOf(id) + "/" + std::string(80, 'a') + ".zst"] = "more of them";
  const MemoryObjectStore::Objects before = repo.objects;
  BackupWriter full(repo.store, repo.runtime, kOrders, NewBackupId(repo.runtime.UnixMillis(), 2),
                    0);
  for (const Status& failure :
       {ListBackups(repo.store).status(), repo.TryWrite(repo.store, "a").status(),
        full.Begin(/*reuse=*/false),
        FindBackup(repo.store, repo.runtime, {.source = "orders"}).status()}) {
    EXPECT_THAT(failure.ToString(), ::testing::ContainsRegex("^FAILED_PRE.*encrypted-v1-KEYID"));
  }
  EXPECT_EQ(repo.objects, before);

  repo.collection = CollectionId(0xdef);
  const Manifest other = repo.Write("a");
  EXPECT_EQ(FindBackup(repo.store, repo.runtime, {.source = "orders"}).value().id, other.id);
  EXPECT_FALSE(repo.List().at(0).state.damaged);
}

}  // namespace
}  // namespace etalon::backup
