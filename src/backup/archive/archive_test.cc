#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/archive/archiver.h"
#include "backup/archive/change_retention.h"
#include "backup/archive/find_state.h"
#include "backup/archive/points.h"
#include "backup/archive/seal_chain.h"
#include "backup/archive/windows.h"
#include "backup/format/replay_plan.h"
#include "backup/journal/journal_reader.h"
#include "backup/repository/holds.h"
#include "backup/testing/journaled_shards.h"
#include "backup/testing/repository.h"
#include "common/zoned_time/zoned_time.h"

namespace etalon::backup {
namespace {

using std::chrono::seconds;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// Runs actions at their times, while the code under test sleeps.
class ScriptedRuntime final : public FakeRuntime {
 public:
  void At(int second, std::function<void()> action) {
    actions_.emplace(SteadyTime() + seconds(second), std::move(action));
  }
  void StopAt(int second) { stop_ = SteadyTime() + seconds(second); }
  void Sleep(Duration duration) override {
    const SteadyTime end = Now() + duration;
    while (!actions_.empty() && actions_.begin()->first <= end) {
      const auto next = actions_.extract(actions_.begin());
      FakeRuntime::Sleep(std::max<Duration>(next.key() - Now(), {}));
      next.mapped()();
    }
    FakeRuntime::Sleep(std::max<Duration>(end - Now(), {}));
  }
  Status Interrupted() const override {
    return Now() < stop_ ? OkStatus() : Status(Code::kCancelled, Reason::kNone, "stopped");
  }

 private:
  std::multimap<SteadyTime, std::function<void()>> actions_;
  SteadyTime stop_ = SteadyTime::max();
};

// The archiver seals every 10 s, and a base is made in second 1.
class ArchiveTest : public ::testing::Test {
 protected:
  ArchiveTest() { BackUpAt(1); }

  static std::int64_t Time(double second) {
    return FakeRuntime::kStartMillis + static_cast<std::int64_t>(second * 1000);
  }
  static Selector At(double second) {
    return {.target = RecoveryTarget{RecoveryTarget::Kind::kTime, Time(second)}};
  }
  static Selector Latest() { return {.target = RecoveryTarget()}; }
  static Selector Named(const std::string& point) {
    return {.target = RecoveryTarget{RecoveryTarget::Kind::kPoint, 0, point}};
  }

  void WriteAt(int second, std::uint64_t shard, const std::string& key, int clock_error = 0) {
    runtime_.At(second, [=, this] {
      cluster_.Append(shard, Time(second + clock_error)).add_events()->add_changes()->set_key(key);
    });
  }
  void MoveAt(int second, std::uint64_t from, std::uint64_t to) {
    runtime_.At(second, [=, this] {
      v1::JournalMarker& marker = *cluster_.Append(to, Time(second)).mutable_marker();
      marker.set_kind(v1::JournalMarker::ARRIVED);
      *marker.mutable_peer() = cluster_.Head(from);
    });
  }
  v1::WatchPosition CutNow() {
    ShardFinder finder(cluster_);
    EXPECT_TRUE(finder.AskSeeds().ok());
    return TakeCut(cluster_, finder, runtime_, seconds(1)).value();
  }
  void BackUp(const v1::WatchPosition& from) {
    Manifest manifest{.label = "manual",
                      .collection = kOrders,
                      .started_millis = runtime_.UnixMillis(),
                      .bucket_count = 2};
    manifest.spaces.assign(cluster_.topology.spaces().begin(), cluster_.topology.spaces().end());
    manifest.functions = cluster_.functions;
    manifest.cuts = {from, CutNow()};
    bases_.push_back(
        WriteBackup(admin_, runtime_, manifest, RecordsWith("v"), TwoBuckets(), 10).value());
  }
  void BackUpAt(int second) {
    runtime_.At(second, [this] { BackUp(CutNow()); });
  }
  void ArchiveUntil(int second) {
    runtime_.StopAt(second);
    EXPECT_EQ(RunArchiver(
                  cluster_, [this] { return &store_; }, runtime_, options_)
                  .code(),
              Code::kCancelled);
    runtime_.StopAt(1 << 30);
  }

  Result<Manifest> Find(const Selector& selector) {
    ETALON_ASSIGN_OR_RETURN(const ListedBackup found, FindState(admin_, runtime_, selector));
    return found.manifest;
  }
  // The keys that a replay writes, in order, or else the error message.
  std::vector<std::string> Replayed(const Selector& selector) {
    const Result<Manifest> state = Find(selector);
    if (!state.ok()) return {state.status().message()};
    std::vector<std::string> keys;
    const Status read = ReadSegments(
        admin_, runtime_, state->replay->segments, [&](ShardUid shard, v1::JournalEntry& entry) {
          if (!entry.has_marker() && state->replay->Includes(shard, entry.history().last_index())) {
            keys.push_back(entry.events(0).changes(0).key());
          }
          return OkStatus();
        });
    return read.ok() ? keys : std::vector{read.message()};
  }
  ArchiveSummary Summary(SegmentCheck check = SegmentCheck::kSizes) {
    return SummarizeArchives(admin_, runtime_, ListBackups(admin_).value(), check).value().at(0);
  }
  std::vector<std::string> Paths(std::string_view part) const {
    std::vector<std::string> paths;
    for (const auto& [path, content] : objects_) {
      if (path.find(part) != std::string::npos) paths.push_back(path);
    }
    return paths;
  }
  static auto Says(const std::string& text) { return ElementsAre(HasSubstr(text)); }

  MemoryObjectStore::Objects objects_;
  MemoryObjectStore store_{objects_};  // The archiver's client.
  MemoryObjectStore admin_{objects_};
  ScriptedRuntime runtime_;
  JournaledShards cluster_;
  ArchiveOptions options_{.interval = seconds(10)};
  std::vector<Manifest> bases_;
};

TEST_F(ArchiveTest, ATimeHasTheChangesUpToIt) {
  WriteAt(5, 1, "a");
  WriteAt(12, 2, "b");
  WriteAt(14, 1, "c");
  WriteAt(25, 2, "d");
  ArchiveUntil(35);
  EXPECT_THAT(Replayed(At(11)), ElementsAre("a"));
  EXPECT_THAT(Replayed(At(13)), ElementsAre("a", "b"));
  EXPECT_THAT(Replayed(At(20)), ElementsAre("a", "b", "c"));
  EXPECT_THAT(Replayed(Latest()), ElementsAre("a", "b", "c", "d"));
  EXPECT_THAT(Find(Latest())->replay->behind, IsEmpty());
  EXPECT_EQ(cluster_.report.archived_millis(), Time(30));
  EXPECT_EQ(cluster_.report.problem(), "");
  EXPECT_FALSE(cluster_.report.needs_base());
}

TEST_F(ArchiveTest, ATimeOutsideTheWindowNamesTheNearestOne) {
  WriteAt(0, 1, "before the base", 1);
  ArchiveUntil(35);
  EXPECT_THAT(Replayed(At(0.5)), Says("nearest valid time is " + FormatUtcTime(Time(10))));
  EXPECT_THAT(Replayed(At(-5)), Says("nearest valid time is " + FormatUtcTime(Time(10))));
  EXPECT_THAT(Replayed(At(31)), Says("nearest valid time is " + FormatUtcTime(Time(30))));
}

TEST_F(ArchiveTest, ABaseIsChosenOnlyIfItEndsBeforeTheTarget) {
  v1::WatchPosition from;
  runtime_.At(21, [&] { from = CutNow(); });
  WriteAt(22, 1, "a");
  WriteAt(34, 1, "b");
  runtime_.At(35, [&] { BackUp(from); });
  ArchiveUntil(55);
  EXPECT_EQ(Find(At(33))->id, bases_[0].id);
  EXPECT_EQ(Find(At(36))->id, bases_[1].id);
  EXPECT_THAT(Replayed(At(36)), ElementsAre("a", "b"));
}

TEST_F(ArchiveTest, WrongDatesAreBoundedByTheSeals) {
  WriteAt(12, 1, "ahead", 3 * 3600);
  WriteAt(23, 1, "right");
  WriteAt(32, 2, "behind", -3600);
  ArchiveUntil(45);
  EXPECT_THAT(Replayed(At(15)), Says(FormatUtcTime(Time(10)) + " and " + FormatUtcTime(Time(20))));
  EXPECT_THAT(Replayed(At(20)), ElementsAre("ahead"));
  EXPECT_THAT(Replayed(At(25)), ElementsAre("ahead", "right"));
  EXPECT_THAT(Replayed(At(31)), Says("clocks were wrong"));
}

TEST_F(ArchiveTest, AShardStopsAtAnArrivalWhoseSourceHasStopped) {
  WriteAt(12, 1, "old", 4);
  MoveAt(13, 1, 2);
  WriteAt(14, 2, "new");
  ArchiveUntil(25);
  EXPECT_THAT(Replayed(At(15)), IsEmpty());
  EXPECT_EQ(Find(At(15))->replay->reached_millis.at("shard-2"), Time(13));
  EXPECT_THAT(Replayed(At(17)), ElementsAre("old", "new"));
}

TEST_F(ArchiveTest, AnUnreadableShardDelaysOnlyItselfAndItsTargets) {
  cluster_.AddShard(3);
  WriteAt(12, 2, "old");
  runtime_.At(12, [this] { cluster_.shards[2].down = true; });
  MoveAt(12, 2, 1);
  WriteAt(13, 1, "new");
  WriteAt(14, 3, "other");
  ArchiveUntil(39);
  EXPECT_THAT(Replayed(Latest()), ElementsAre("other"));
  EXPECT_THAT(Find(Latest())->replay->behind, ElementsAre("shard-1", "shard-2"));
  EXPECT_THAT(cluster_.report.problem(), HasSubstr("shard-1, shard-2: shard-2: it is down"));
  EXPECT_EQ(cluster_.report.archived_millis(), Time(10));
  EXPECT_THAT(Replayed(At(15)), Says("outside"));
  cluster_.shards[2].down = false;
  ArchiveUntil(60);
  EXPECT_THAT(Replayed(At(15)), ElementsAre("other", "old", "new"));
}

TEST_F(ArchiveTest, AShardThatIsBeingAddedIsEmptyOnlyUntilItIsInitialized) {
  runtime_.At(12, [this] {
    cluster_.AddShard(3);
    cluster_.topology.mutable_shards(2)->set_state(v1::SHARD_CREATING);
    cluster_.shards[3].unformed = true;
    BackUp(CutNow());
  });
  runtime_.At(32, [this] { cluster_.shards[3] = {.entries = {}, .down = true}; });
  MoveAt(32, 1, 3);
  WriteAt(33, 3, "a");
  ArchiveUntil(55);
  EXPECT_EQ(cluster_.report.archived_millis(), Time(30));
  EXPECT_THAT(Replayed(At(35)), Says("outside"));
  ShardFinder finder(cluster_);
  ASSERT_TRUE(finder.AskSeeds().ok());
  EXPECT_EQ(TakeCut(cluster_, finder, runtime_, seconds(5)).status().code(), Code::kUnavailable);
}

TEST_F(ArchiveTest, ARetiredShardIsConfirmedOnlyAfterAFurtherSeal) {
  WriteAt(12, 2, "old");
  MoveAt(13, 2, 1);
  runtime_.At(13, [this] { cluster_.shards[2].retired = true; });
  runtime_.At(25, [this] { EXPECT_EQ(cluster_.shards[2].confirmed, 0U); });
  runtime_.At(35, [this] {
    EXPECT_EQ(cluster_.shards[2].confirmed, 1U);
    cluster_.RemoveLastShard();
    cluster_.AddShard(3);
  });
  MoveAt(36, 1, 3);
  WriteAt(37, 3, "new");
  ArchiveUntil(55);
  EXPECT_THAT(Summary().windows, SizeIs(1));
  EXPECT_THAT(Replayed(At(36.5)), ElementsAre("old"));
  EXPECT_THAT(Replayed(At(38)), ElementsAre("old", "new"));
}

TEST_F(ArchiveTest, AfterAShardIsLostTheLatestStateStillHasItsChanges) {
  WriteAt(12, 2, "a");
  runtime_.At(14, [this] { cluster_.shards[2].down = true; });
  runtime_.At(33, [this] { cluster_.RemoveLastShard(); });
  ArchiveUntil(65);
  EXPECT_TRUE(cluster_.report.needs_base());
  EXPECT_THAT(Replayed(Latest()), ElementsAre("a"));
  EXPECT_THAT(runtime_.warnings(), Contains(HasSubstr("have no base")));
  WriteAt(68, 1, "before the next base");
  BackUpAt(70);
  ArchiveUntil(95);
  EXPECT_FALSE(cluster_.report.needs_base());
  EXPECT_THAT(Summary().windows, SizeIs(2));
  EXPECT_EQ(Find(Latest())->id, bases_[1].id);
  EXPECT_THAT(Replayed(At(50)), Says("nearest valid times are"));
}

TEST_F(ArchiveTest, AResetEndsTheWindowAfterTheChangesBeforeIt) {
  WriteAt(12, 1, "a");
  runtime_.At(13, [this] { cluster_.Append(1, Time(13)).mutable_marker(); });
  WriteAt(14, 1, "b");
  ArchiveUntil(45);
  EXPECT_THAT(Replayed(Latest()), ElementsAre("a"));
  EXPECT_THAT(Replayed(At(20)), Says("outside"));
  EXPECT_TRUE(cluster_.report.needs_base());
}

TEST_F(ArchiveTest, ABackupOfALostHistoryIsNoBase) {
  ArchiveUntil(15);
  cluster_.shards[1].digest = 8;
  cluster_.Append(1, Time(15));
  BackUp(CutNow());
  cluster_.shards[1] = {};
  WriteAt(16, 1, "kept");
  ArchiveUntil(45);
  EXPECT_EQ(Find(At(30))->id, bases_[0].id);
}

TEST_F(ArchiveTest, AWindowAfterARollbackNeedsItsOwnBase) {
  WriteAt(12, 1, "lost");
  BackUpAt(13);
  runtime_.At(25, [this] { cluster_.shards[1] = {.entries = {}, .digest = 8}; });
  ArchiveUntil(55);
  EXPECT_TRUE(cluster_.report.needs_base());
  EXPECT_THAT(CreatePoint(cluster_, admin_, runtime_, "p", seconds(60)).status().message(),
              HasSubstr("no backup has been made"));
}

TEST_F(ArchiveTest, TheLatestStateIsNotOlderThanABackup) {
  ArchiveUntil(15);
  BackUp(CutNow());
  cluster_.Append(1, Time(15));
  runtime_.Sleep(seconds(100));
  BackUp(CutNow());
  EXPECT_EQ(Find(Latest())->id, bases_.back().id);
  EXPECT_THAT(Replayed(Latest()), IsEmpty());
  const Manifest plain{
      .label = "manual", .collection = kOrders, .started_millis = Time(200), .bucket_count = 2};
  runtime_.Sleep(seconds(100));
  ASSERT_TRUE(WriteBackup(admin_, runtime_, plain, RecordsWith("v"), TwoBuckets(), 10).ok());
  EXPECT_THAT(Replayed(Latest()), Says(" is newer. Name that backup"));
}

TEST_F(ArchiveTest, ABackupWithAFutureDateIsNotTheLatestState) {
  runtime_.At(5, [this] {
    runtime_.SetClockError(std::chrono::hours(1));
    BackUp(CutNow());
    runtime_.SetClockError({});
  });
  WriteAt(12, 1, "a");
  ArchiveUntil(25);
  EXPECT_THAT(Replayed(Latest()), ElementsAre("a"));
}

TEST_F(ArchiveTest, AnOutageOfTheStoreLeavesNoGap) {
  for (const std::string failing : {"", ".seal", ".zst"}) {
    const int start =
        static_cast<int>(std::chrono::floor<seconds>(runtime_.Now().time_since_epoch()).count());
    store_.SetHook([&](std::string_view /*operation*/, const std::string& path) {
      const bool down =
          runtime_.UnixMillis() > Time(start + 15) && runtime_.UnixMillis() < Time(start + 80);
      return down && path.ends_with(failing) ? Unavailable(Reason::kNone, "no store") : OkStatus();
    });
    WriteAt(start + 17, 1, "a" + failing);
    WriteAt(start + 50, 1, "b" + failing);
    runtime_.At(start + 70,
                [this] { EXPECT_THAT(cluster_.report.problem(), HasSubstr("no store")); });
    ArchiveUntil(start + 120);
    EXPECT_EQ(Replayed(At(start + 40)).back(), "a" + failing);
    EXPECT_EQ(Replayed(Latest()).back(), "b" + failing);
  }
  EXPECT_THAT(Replayed(Latest()), SizeIs(6));
  EXPECT_EQ(Summary().segments, Paths("/segments/").size());
}

TEST_F(ArchiveTest, ABacklogIsSealedInParts) {
  ArchiveUntil(15);
  for (int second = 20; second < 40; ++second) WriteAt(second, 1, "k");
  runtime_.Sleep(seconds(60));
  options_.segment_bytes = 1;
  options_.segments_per_seal = 2;
  ArchiveUntil(110);
  EXPECT_THAT(Replayed(At(29.5)), SizeIs(10));
  EXPECT_THAT(Replayed(Latest()), SizeIs(20));
}

TEST_F(ArchiveTest, AnArchiverContinuesFromTheSealOfAnother) {
  WriteAt(12, 1, "a");
  // The second one runs while the first sleeps, with the entry in its buffer.
  runtime_.At(14, [this] {
    ArchiveUntil(17);
    runtime_.StopAt(60);
  });
  WriteAt(18, 1, "b");
  options_.segment_bytes = 1;
  ArchiveUntil(60);
  EXPECT_THAT(Replayed(Latest()), ElementsAre("a", "b"));
  EXPECT_EQ(Summary().segments, Paths("/segments/").size());
  EXPECT_EQ(Summary().seals, Paths("/seals/").size());
}

TEST_F(ArchiveTest, ADamagedHeadIsReplacedFromTheJournals) {
  WriteAt(12, 1, "a");
  ArchiveUntil(25);
  objects_[Paths("/seals/").back()].pop_back();
  EXPECT_THAT(Replayed(Latest()), Says("truncated"));
  ArchiveUntil(50);
  EXPECT_THAT(Replayed(Latest()), ElementsAre("a"));
  EXPECT_EQ(Summary().damaged_files, 0U);
}

TEST_F(ArchiveTest, DamageEndsTheWindow) {
  WriteAt(12, 1, "a");
  WriteAt(32, 1, "b");
  ArchiveUntil(65);
  const MemoryObjectStore::Objects intact = objects_;
  const std::string segment = Paths("/segments/").back();
  const std::string seal = Paths("/seals/").at(4);
  const std::vector<std::function<void()>> faults = {
      [&] { objects_.erase(segment); }, [&] { objects_[segment].pop_back(); },
      [&] { objects_[segment].back() ^= 1; }, [&] { objects_.erase(seal); },
      [&] { objects_[seal].clear(); }};
  for (const auto& fault : faults) {
    objects_ = intact;
    fault();
    EXPECT_THAT(Replayed(At(50)), Says("/changes/"));
    EXPECT_EQ(Summary(SegmentCheck::kContents).damaged_files, 1U);
    EXPECT_EQ(Summary().windows.at(0).last_millis, Time(30));
    EXPECT_THAT(Replayed(At(50)), Says("nearest valid time is " + FormatUtcTime(Time(30))));
    EXPECT_THAT(Replayed(Latest()), Says("last valid time is " + FormatUtcTime(Time(30))));
    EXPECT_THAT(Replayed(At(25)), ElementsAre("a"));
  }
}

TEST_F(ArchiveTest, VerificationUnmarksARepairedSegment) {
  WriteAt(12, 1, "a");
  ArchiveUntil(35);
  objects_[Paths("/segments/").back()].back() ^= 1;
  EXPECT_EQ(Summary(SegmentCheck::kContents).damaged_files, 1U);
  objects_[Paths("/segments/").back()].back() ^= 1;
  EXPECT_EQ(Summary().damaged_files, 1U);
  EXPECT_EQ(Summary(SegmentCheck::kContents).damaged_files, 0U);
  EXPECT_THAT(Replayed(Latest()), ElementsAre("a"));
}

TEST_F(ArchiveTest, APointHasExactlyTheEarlierWrites) {
  EXPECT_THAT(CreatePoint(cluster_, admin_, runtime_, "p", seconds(60)).status().message(),
              HasSubstr("has no archive"));
  WriteAt(12, 1, "before", 3600);
  ArchiveUntil(13);
  EXPECT_THAT(CreatePoint(cluster_, admin_, runtime_, "p", seconds(5)).status().message(),
              HasSubstr("has not sealed"));
  EXPECT_THAT(Summary().points, IsEmpty());
  WriteAt(25, 1, "after", -3600);
  runtime_.At(26, [this] { cluster_.AddShard(3); });
  WriteAt(26, 3, "on a new shard");
  runtime_.At(27, [this] { ArchiveUntil(45); });
  ASSERT_TRUE(CreatePoint(cluster_, admin_, runtime_, "p", seconds(60)).ok());
  EXPECT_THAT(Replayed(Named("p")), ElementsAre("before"));
  EXPECT_TRUE(Summary().points.at(0).restorable);
  EXPECT_EQ(CreatePoint(cluster_, admin_, runtime_, "p", seconds(60)).status().code(),
            Code::kAlreadyExists);
  EXPECT_EQ(CreatePoint(cluster_, admin_, runtime_, "../p", seconds(60)).status().code(),
            Code::kInvalidArgument);
  EXPECT_EQ(Find(Named("q")).status().code(), Code::kNotFound);
}

TEST_F(ArchiveTest, AStateHasTheSpacesAndFunctionsOfItsTime) {
  runtime_.At(12, [this] {
    cluster_.AddSpace("added", 2);
    cluster_.functions.set_version(1);
    cluster_.functions.add_modules()->set_name("m");
  });
  runtime_.At(32, [this] {
    cluster_.topology.mutable_spaces()->DeleteSubrange(0, 1);
    cluster_.topology.add_dropped_spaces()->set_number(1);
    cluster_.AddSpace("t", 3);
  });
  ArchiveUntil(55);
  const auto spaces = [this](double second) {
    std::vector<std::string> names;
    const Manifest state = Find(At(second)).value();
    names.reserve(state.spaces.size());
    for (const v1::Space& space : state.spaces) names.push_back(space.name());
    return names;
  };
  EXPECT_THAT(spaces(13), ElementsAre("s", "added"));
  EXPECT_THAT(spaces(31), Contains("s"));
  EXPECT_THAT(spaces(41), ElementsAre("added", "t"));
  EXPECT_THAT(Find(At(41))->replay->dropped_spaces, ElementsAre(SpaceId(1)));
  EXPECT_THAT(Find(At(11))->functions.modules(), IsEmpty());
  EXPECT_THAT(Find(At(41))->functions.modules(), SizeIs(1));
}

TEST_F(ArchiveTest, RetentionKeepsTheChangesOfYoungAndUsedBases) {
  for (int second = 5; second < 200; second += 10) WriteAt(second, 1, std::to_string(second));
  BackUpAt(71);
  BackUpAt(141);
  ArchiveUntil(205);
  const auto delete_older_than = [this](std::int64_t age) {
    return DeleteOldChanges(admin_, runtime_, bases_.back(), age).value();
  };
  delete_older_than(0);
  BackupUse use(admin_, runtime_, bases_[0], 1);
  ASSERT_TRUE(use.Begin().ok());
  delete_older_than(150);
  EXPECT_THAT(Replayed(At(20)), ElementsAre("5", "15"));
  use.End();
  ASSERT_TRUE(HoldBackup(admin_, runtime_, kOrders, bases_[0].id).ok());
  EXPECT_GT(delete_older_than(150), 0U);
  EXPECT_THAT(Replayed(At(20)), Says("outside"));
  EXPECT_THAT(Replayed(At(90)), ElementsAre("75", "85"));
  delete_older_than(1);
  EXPECT_THAT(Paths("/segments/"), SizeIs(6));
  EXPECT_THAT(Replayed(Latest()), SizeIs(6));
  EXPECT_EQ(Summary().damaged_files, 0U);
}

TEST_F(ArchiveTest, RetentionShortensTheArchiveOfAnIdleCollection) {
  WriteAt(5, 1, "erased");
  BackUpAt(101);
  ArchiveUntil(135);
  ASSERT_TRUE(DeleteOldChanges(admin_, runtime_, bases_.back(), 60).ok());
  EXPECT_THAT(Paths("/segments/"), IsEmpty());
  EXPECT_THAT(Paths("/seals/"), SizeIs(3));
  EXPECT_THAT(Replayed(At(115)), IsEmpty());
}

TEST_F(ArchiveTest, AJumpOfAllClocksExpiresNoChanges) {
  WriteAt(12, 1, "a");
  WriteAt(22, 1, "b");
  runtime_.At(25, [this] { runtime_.SetClockError(std::chrono::hours(24 * 365)); });
  BackUpAt(31);
  ArchiveUntil(55);
  ASSERT_TRUE(DeleteOldChanges(admin_, runtime_, bases_.back(), 86400).ok());
  EXPECT_THAT(Replayed(At(15)), ElementsAre("a"));
}

TEST_F(ArchiveTest, AnArchiveWithoutABaseIsDeletedAfterADay) {
  WriteAt(12, 1, "a");
  ArchiveUntil(35);
  ASSERT_TRUE(DeleteBackups(admin_, runtime_, kOrders, {bases_[0].id}).ok());
  cluster_.Append(1, Time(35));
  BackUp(CutNow());
  EXPECT_EQ(DeleteOldChanges(admin_, runtime_, bases_.back(), 1).value(), 0U);
  runtime_.Sleep(std::chrono::hours(25));
  BackUp(CutNow());
  ASSERT_TRUE(DeleteOldChanges(admin_, runtime_, bases_.back(), 1).ok());
  EXPECT_THAT(Paths("/changes/"), IsEmpty());
}

TEST(SealChainTest, FollowsTheHeadThroughForks) {
  const std::vector<ListedSeal> seals = {{{1, 10, 0}},  {{2, 20, 10}}, {{2, 21, 10}},
                                         {{3, 30, 20}}, {{4, 40, 30}}, {{6, 60, 50}}};
  std::vector<std::uint64_t> ids;
  for (const ListedSeal& seal : ChainOf(seals)) ids.push_back(seal.name.id);
  EXPECT_THAT(ids, ElementsAre(10, 20, 30, 40, 60));
  EXPECT_FALSE(SettlesPredecessor({3, 30, 20}, seals));
  EXPECT_TRUE(SettlesPredecessor({4, 40, 30}, seals));
  EXPECT_FALSE(SettlesPredecessor({4, 41, 30}, seals));
  EXPECT_FALSE(SettlesPredecessor({6, 60, 50}, seals));
}

TEST(SealChainTest, ListsTheNewestSealsAcrossDirectories) {
  MemoryObjectStore::Objects objects;
  MemoryObjectStore store(objects);
  const ArchiveLayout layout(kOrders, 0);
  for (const std::uint64_t number : {5, 1999, 2000})
    objects[layout.PathOf({number, number, number - 1})];
  objects[layout.Seals() + "/000000003/notes.txt"];
  const std::vector<ListedSeal> seals = ListNewestSeals(store, layout).value();
  ASSERT_THAT(seals, SizeIs(2));
  EXPECT_TRUE(SettlesPredecessor(seals.back().name, seals));
}

}  // namespace
}  // namespace etalon::backup
