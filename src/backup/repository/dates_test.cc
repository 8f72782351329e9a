// Locations with backups that were dated by a wrong clock, as version 0.3.0 writes them, and
// readers whose own clock is wrong.

#include "backup/repository/dates.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <vector>

#include "backup/repository/holds.h"
#include "backup/repository/storage_clock.h"
#include "backup/testing/repository.h"

namespace etalon::backup {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr std::chrono::milliseconds kDay = std::chrono::days(1);
constexpr std::chrono::milliseconds kWrongYear = std::chrono::days(365);
constexpr std::chrono::milliseconds kRightClock{0};
constexpr Retention kKeepMonth{.keep_seconds = std::int64_t{30} * 86400};

struct DatedRepository : Repository {
  // Makes a backup an hour later, on a machine whose clock has this error.
  Manifest Make(const std::string& value, std::chrono::milliseconds error = kRightClock) {
    runtime.Sleep(std::chrono::hours(1));
    if (writes) last_write_millis = runtime.UnixMillis();
    Manifest manifest = Template();
    manifest.latest_expiry_micros = static_cast<std::uint64_t>(last_write_millis) * 1000;
    if (error == kRightClock) manifest.clock_skew_millis = 0;
    runtime.SetClockError(error);
    manifest = WriteBackup(store, runtime, manifest, RecordsWith(value), TwoBuckets(), 10).value();
    runtime.SetClockError(kRightClock);
    return manifest;
  }
  std::string Newest(std::chrono::milliseconds error = kRightClock) {
    runtime.SetClockError(error);
    std::string id = FindBackup(store, runtime, {}).value().id;
    runtime.SetClockError(kRightClock);
    return id;
  }
  std::vector<std::string> Retain(const Manifest& newest, const Retention& retention) {
    return ApplyRetention(store, runtime, newest, retention).value().backups;
  }

  bool writes = true;
  std::int64_t last_write_millis = 0;  // It stays 0 without writes, as below data format 6.
};

TEST(WrongDate, TheNewestDataIsTheDefaultWhateverAnyClockShows) {
  for (const auto writer : {kWrongYear, -kWrongYear, kRightClock}) {
    for (const auto reader : {kWrongYear, 2 * kWrongYear, -kWrongYear, kRightClock}) {
      SCOPED_TRACE(std::to_string(writer.count()) + " " + std::to_string(reader.count()));
      DatedRepository repo;
      repo.Make("a");
      const Manifest odd = repo.Make("b", writer);
      EXPECT_EQ(repo.Newest(reader), odd.id);
      const Manifest later = repo.Make("c");
      EXPECT_EQ(repo.Newest(reader), later.id);
    }
  }
}

TEST(WrongDate, IsReportedOnlyIfItAffectsTheChoice) {
  DatedRepository repo;
  repo.Make("a", -kWrongYear);
  repo.Make("b");
  repo.Newest();
  EXPECT_THAT(repo.runtime.warnings(), IsEmpty());
  const Manifest ahead = repo.Make("c", kWrongYear);
  repo.Make("d");
  repo.Newest();
  EXPECT_THAT(repo.runtime.warnings(), ElementsAre(HasSubstr(ahead.id)));
}

TEST(WrongDate, ABackupFromTheFutureIsNotTheDefaultWithoutProofOfNewerData) {
  for (const bool first_format : {false, true}) {
    DatedRepository repo;
    repo.writes = !first_format;
    const Manifest right = repo.Make("a");
    repo.writes = false;
    const Manifest ahead = repo.Make("a", kWrongYear);
    EXPECT_EQ(repo.Newest(), right.id);
    EXPECT_EQ(FindBackup(repo.store, repo.runtime, {ahead.id}).value().id, ahead.id);
    EXPECT_THAT(repo.Expire(repo.Make("a"), 2), ElementsAre(ahead.id));
  }
}

TEST(WrongDate, ABackupExpiresTogetherWithTheNextOne) {
  for (const auto error : {kWrongYear, -kWrongYear}) {
    DatedRepository repo;
    const Manifest odd = repo.Make("a", error);
    const Manifest next = repo.Make("b");
    repo.runtime.Sleep(kDay * 29 / 2);
    repo.Make("between");
    repo.runtime.Sleep(kDay * 29 / 2);
    EXPECT_THAT(repo.Retain(repo.Make("c"), kKeepMonth), IsEmpty());
    repo.runtime.Sleep(std::chrono::days(1));
    EXPECT_THAT(repo.Retain(repo.Make("d"), kKeepMonth), ElementsAre(next.id, odd.id));
  }
}

TEST(WrongDate, AnOldBackupFromTheFutureTakesNoPlaceOfANewerOne) {
  DatedRepository repo;
  const Manifest ahead = repo.Make("a", kWrongYear);
  repo.Make("b");
  EXPECT_THAT(repo.Expire(repo.Make("c"), 2), ElementsAre(ahead.id));
}

TEST(WrongDate, TheNextBackupReusesTheNewestData) {
  DatedRepository repo;
  repo.Make("a", kWrongYear);
  const Manifest base = repo.Make("b");
  EXPECT_EQ(repo.PathOfBucket(repo.Make("b"), 1), repo.PathOfBucket(base, 1));
}

TEST(WrongDate, ARepeatedRequestForSuchABackupDeletesNothingYoung) {
  DatedRepository repo;
  repo.Make("a");
  Manifest ahead = repo.Make("b", kWrongYear);
  ahead.clock_skew_millis = 0;
  repo.Make("c");
  EXPECT_THAT(repo.Retain(ahead, kKeepMonth), IsEmpty());
}

TEST(WrongClock, DeletesNothingYoungIfTheStoragesReportNoClock) {
  for (const auto error : {kWrongYear, -kWrongYear}) {
    DatedRepository repo;
    repo.Make("old");
    repo.runtime.Sleep(20 * kDay);
    const Manifest young = repo.Make("young");
    repo.runtime.Sleep(20 * kDay);
    const Manifest newest = repo.Make("new", error);
    repo.runtime.SetClockError(error);
    repo.Retain(newest, kKeepMonth);
    EXPECT_EQ(repo.List().size(), error == kWrongYear ? 2U : 3U);
    EXPECT_TRUE(FindBackup(repo.store, repo.runtime, {young.id}).ok());
  }
}

// A jump of every clock cannot be told from an outage, so the test just lets the time pass.
TEST(WrongClock, OnAllMachinesExpiresBackupsOnlyAtTheUsualPace) {
  for (const auto jump : {10 * kDay, kWrongYear}) {
    DatedRepository repo;
    const auto make_daily = [&repo] {
      repo.runtime.Sleep(kDay);
      return repo.Make("value");
    };
    // Its distance from the others must not make a jump look usual.
    const Manifest held = repo.Make("held");
    ASSERT_TRUE(HoldBackup(repo.store, repo.runtime, held.collection, held.id).ok());
    repo.runtime.Sleep(2 * kWrongYear);
    std::vector<Manifest> history;
    history.reserve(29);
    for (int day = 0; day < 29; ++day) history.push_back(make_daily());
    ASSERT_THAT(repo.Retain(history.back(), kKeepMonth), IsEmpty());

    repo.runtime.Sleep(jump);
    for (const Manifest& oldest : history) {
      ASSERT_THAT(repo.Retain(make_daily(), kKeepMonth), ElementsAre(oldest.id));
    }
  }
}

TEST(WrongClock, OnAllMachinesSparesTheOnlyEarlierBackup) {
  DatedRepository repo;
  const Manifest first = repo.Make("a");
  repo.runtime.Sleep(kWrongYear);
  EXPECT_THAT(repo.Retain(repo.Make("b"), kKeepMonth), IsEmpty());
  // With a second such pause, this is the schedule.
  repo.runtime.Sleep(kWrongYear);
  EXPECT_THAT(repo.Retain(repo.Make("c"), kKeepMonth), ElementsAre(first.id));
}

TEST(WrongClock, ADeletionLeavesTheProtectionOfOtherBackups) {
  for (const auto error : {kWrongYear, -kWrongYear}) {
    DatedRepository repo;
    const Manifest used = repo.Make("a");
    const Manifest unwanted = repo.Make("b");
    BackupUse use(repo.store, repo.runtime, used, 1);
    ASSERT_TRUE(use.Begin().ok());
    repo.runtime.SetClockError(error);
    EXPECT_THAT(repo.Delete({unwanted.id}).value().backups, ElementsAre(unwanted.id));
    repo.runtime.SetClockError(kRightClock);
    EXPECT_THAT(repo.Expire(repo.Make("c"), 1), IsEmpty());
    EXPECT_EQ(repo.ExpectListedBackupsAreWhole().size(), 2U);
  }
}

TEST(StorageClock, FollowsMostStoragesAndAllowsForASlowResponse) {
  // The storages' clocks are these many minutes ahead of the host's when it sends the requests.
  const auto skew_minutes = [](std::initializer_list<int> ahead, int delay_minutes = 0) {
    FakeRuntime host;
    const std::int64_t requested = host.UnixMillis();
    std::vector<v1::InfoResponse> responses(1);  // This one is of version 0.3.0.
    for (const int minutes : ahead) {
      (*responses.emplace_back().mutable_gauges())["wall_clock_seconds"] =
          static_cast<double>(requested) / 1000 + 60.0 * minutes;
    }
    host.Sleep(std::chrono::minutes(delay_minutes));
    StorageClock clock(host);
    clock.Compare(responses, requested);
    EXPECT_EQ(clock.skew_millis().has_value(), ahead.size() > 0);
    return (host.UnixMillis() - clock.UnixMillis()) / 60'000;
  };
  EXPECT_EQ(skew_minutes({}), 0);
  EXPECT_EQ(skew_minutes({5, 5, -5}), 0);
  EXPECT_EQ(skew_minutes({0, 600, 0}), 0);
  EXPECT_EQ(skew_minutes({0}, /*delay_minutes=*/600), 0);
  EXPECT_EQ(skew_minutes({6}), -6);
  EXPECT_EQ(skew_minutes({-600, 0, -600}), 600);
  EXPECT_EQ(skew_minutes({0, -600}), 600);
}

}  // namespace
}  // namespace etalon::backup
