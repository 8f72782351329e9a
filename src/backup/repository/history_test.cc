// Seeded histories of writes, backups, retention, holds, kills and damage in one location.

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "backup/export/backup_reader.h"
#include "backup/repository/holds.h"
#include "backup/testing/repository.h"
#include "common/random.h"
#include "engine/bucket/chunk_records.h"

namespace etalon::backup {
namespace {

// It is short, so that the rotation comes before most files are rewritten or verified.
constexpr std::chrono::milliseconds kHistoryRecheck = std::chrono::hours(12);

class LocationHistory {
 public:
  explicit LocationHistory(std::uint64_t seed) : random_(seed) {
    for (int i = 0; i < 20; ++i) Write();
  }

  void Step() {
    repo_.runtime.Sleep(random_.Between(std::chrono::seconds(1), std::chrono::hours(20)));
    if (random_.Chance(1, 2)) Write();
    if (random_.Chance(1, 6)) Damage();
    // One program fails once, is killed, or is overtaken by another one, at a random request.
    MemoryObjectStore client(repo_.objects);
    const std::uint64_t fault = random_.Below(3);
    client.SetHook([&, left = static_cast<int>(random_.Below(50))](std::string_view,
                                                                   const std::string&) mutable {
      const int step = left--;
      if (fault == 0 && step == 0) RunProgram(repo_.store);
      const bool fails = fault == 1 ? step == 0 : fault == 2 && step <= 0;
      return fails ? Unavailable({}, "down") : OkStatus();
    });
    RunProgram(client);
    std::set<std::string> lost = held_;
    for (const ListedBackup& backup : repo_.List()) {
      lost.erase(backup.id);
      Check(backup);
      // A hold that has failed may still have taken effect.
      if (!backup.state.held || held_.contains(backup.id)) continue;
      EXPECT_TRUE(ReleaseBackup(repo_.store, kOrders, backup.id).ok());
    }
    EXPECT_TRUE(lost.empty()) << "a backup on hold was deleted";
  }

  void ExpectNothingLeaks() {
    repo_.runtime.Sleep(std::chrono::days(2));
    std::vector<std::string> ids;
    for (const ListedBackup& backup : repo_.List()) {
      EXPECT_TRUE(ReleaseBackup(repo_.store, kOrders, ids.emplace_back(backup.id)).ok());
    }
    EXPECT_TRUE(repo_.Delete(ids).ok());
    EXPECT_TRUE(repo_.objects.empty());
  }

  int good_reads() const { return good_reads_; }
  int failed_reads() const { return failed_reads_; }

 private:
  std::int64_t Now() const { return repo_.runtime.UnixMillis(); }

  void Write() {
    const RoutingValue value(random_.Below(30));
    const std::string key = store::DataKey(value, 2, SpaceId(1), "");
    records_[key] = std::string(random_.Below(9), 'v');
    if (random_.Chance(1, 5)) records_.erase(key);
  }

  // Only the damage of such a file can spread. Returns "" if there is none.
  std::string AFileOfTheNewestBackup() {
    const Result<ListedBackup> newest = FindBackup(repo_.store, repo_.runtime, {});
    if (!newest.ok()) return "";
    const Result<Index> index = ReadIndex(repo_.store, *newest->manifest);
    if (!index.ok()) return "";
    const std::vector<DataFile> files = BucketsOf(*index).front().files;
    return files.empty() ? "" : Layout(kOrders).PathOf(files[random_.Below(files.size())]);
  }

  void Damage() {
    if (repo_.objects.empty()) return;
    auto it = repo_.objects.find(random_.Chance(2, 3) ? AFileOfTheNewestBackup() : "");
    if (it == repo_.objects.end()) {
      it = std::next(repo_.objects.begin(), static_cast<int>(random_.Below(repo_.objects.size())));
    }
    if (!it->first.ends_with(".zst") || !damaged_at_.emplace(it->first, Now()).second) return;
    it->second[0] ^= 1;
    if (random_.Chance(1, 4)) it->second.pop_back();
    if (random_.Chance(1, 4)) repo_.objects.erase(it);
  }

  void RunProgram(ObjectStore& client) {
    repo_.runtime.Sleep(std::chrono::seconds(1));
    const std::vector<ListedBackup> backups = ListBackups(repo_.store).value();
    if (backups.empty() || random_.Chance(1, 2)) return BackUp(client);
    const ListedBackup& backup = backups[random_.Below(backups.size())];
    if (random_.Chance(1, 2)) {
      (void)VerifyBackup(client, repo_.runtime, *backup.manifest);
    } else if (random_.Chance(1, 2)) {
      (void)DeleteBackups(client, repo_.runtime, kOrders, {backup.id});
    } else if (held_.erase(backup.id) > 0) {
      EXPECT_TRUE(ReleaseBackup(repo_.store, kOrders, backup.id).ok());
    } else if (held_.empty() && HoldBackup(client, repo_.runtime, kOrders, backup.id).ok()) {
      held_.insert(backup.id);
    }
  }

  void BackUp(ObjectStore& client) {
    repo_.packed = random_.Chance(3, 4);
    std::string& payload = payloads_[Now()];
    for (const auto& [key, value] : records_) bucket::AppendChunkRecord({key, value}, &payload);
    const auto made = WriteBackup(client, repo_.runtime, repo_.Template(), records_, TwoBuckets(),
                                  3, {.verify = random_.Chance(1, 4), .recheck = kHistoryRecheck});
    if (made.ok()) (void)ApplyRetention(client, repo_.runtime, *made, {.keep_last = 2});
  }

  // Returns whether the backup has a damaged file.
  bool CheckDamageTimes(const ListedBackup& backup) {
    const Layout layout(kOrders);
    const std::int64_t started = backup.manifest->started_millis;
    bool any = false;
    const auto check = [&](const DataFile& file) {
      const auto damaged = damaged_at_.find(layout.PathOf(file));
      if (damaged == damaged_at_.end()) return OkStatus();
      any = true;
      EXPECT_GT(damaged->second, started - kHistoryRecheck.count()) << "it was not read back";
      EXPECT_GT(damaged->second, backup.state.verified_millis) << "it passed a verification";
      if (!file.places.empty() && repo_.objects.contains(layout.DamageMarks().PathOf(file))) {
        EXPECT_TRUE(backup.state.damaged);
        EXPECT_GE(known_at_.emplace(damaged->first, Now()).first->second, started)
            << "it was known";
      }
      return OkStatus();
    };
    for (const DataFile& file : backup.manifest->IndexFiles()) (void)check(file);
    const Result<Index> index = ReadIndex(repo_.store, *backup.manifest);
    EXPECT_TRUE(!index.ok() || index->ForEachFile(check).ok());
    return any;
  }

  void Check(const ListedBackup& backup) {
    const bool damaged = CheckDamageTimes(backup);
    EXPECT_TRUE(damaged || !backup.state.damaged);
    // A reader marks the damage that it finds, so it gets a copy of the location.
    MemoryObjectStore::Objects objects = repo_.objects;
    MemoryObjectStore copy(objects);
    FakeRuntime runtime = repo_.runtime;
    std::string payload;
    const auto append = [&payload](const std::string& more) {
      payload += more;
      return OkStatus();
    };
    const Status read =
        BackupReader(copy, runtime, *backup.manifest).Read(PlaceSet::All(), false, append).status();
    if (read.ok()) {
      EXPECT_EQ(payload, payloads_.at(backup.manifest->started_millis));
      if (backup.state.good()) ++good_reads_;
    } else {
      EXPECT_TRUE(damaged && read.code() == Code::kDataLoss) << read.ToString();
      ++failed_reads_;
    }
  }

  Random random_;
  Repository repo_;
  Records records_;
  std::map<std::int64_t, std::string> payloads_;    // By the start of the backup.
  std::map<std::string, std::int64_t> damaged_at_;  // These two are by path.
  std::map<std::string, std::int64_t> known_at_;
  std::set<std::string> held_;
  int good_reads_ = 0;
  int failed_reads_ = 0;
};

// --gtest_random_seed and --gtest_repeat, with --gtest_shuffle, select other histories.
TEST(LocationHistory, AGoodBackupIsExactUnlessItWasDamagedAfterItsLastCheck) {
  const int seed = GTEST_FLAG_GET(shuffle) ? ::testing::UnitTest::GetInstance()->random_seed() : 1;
  LocationHistory history(static_cast<std::uint64_t>(seed));
  for (int step = 0; step < 300 && !HasFailure(); ++step) {
    SCOPED_TRACE("seed " + std::to_string(seed) + ", step " + std::to_string(step));
    history.Step();
  }
  history.ExpectNothingLeaks();
  EXPECT_GT(history.good_reads(), 100);
  EXPECT_GT(history.failed_reads(), 100);
}

}  // namespace
}  // namespace etalon::backup
