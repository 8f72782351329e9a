// The acceptance test of point-in-time recovery, in which the operator runs the archiver.
// tests/long/point-in-time-recovery runs its full form.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "tests/collection/archive_fixture.h"

namespace etalon::e2e {
namespace {

class RecoveryAcceptance : public ArchiveFixture {
 protected:
  static bool Full() {
    return std::getenv("ETALON_FULL_RECOVERY") != nullptr;  // NOLINT(concurrency-mt-unsafe)
  }
  static int IntervalSeconds() { return Full() ? 5 : 1; }
  static Ledger::Span Around(std::int64_t time) { return {time - 1000, time + 1000}; }

  void StartUnderLoad() {
    collection_ = std::make_unique<Collection>(
        Settings{.shards = 2,
                 .buckets = kBuckets,
                 .rebalance = true,
                 .more = fmt::format(
                     "  changes: {{retiredShardSeconds: 0}}\n"
                     "  backup: {{location: {{url: '{}'}}, continuous: {{intervalSeconds: {}}}}}\n",
                     location_[0], IntervalSeconds()),
                 .environment = {"LD_PRELOAD=" ETALON_WRONG_CLOCK_PRELOAD,
                                 "ETALON_CLOCK_ERROR=" + Path("clock"),
                                 "ASAN_OPTIONS=verify_asan_link_order=0"},
                 .live_routers = true});
    ASSERT_NO_FATAL_FAILURE(collection_->Start());
    ledger_ = std::make_unique<Ledger>(*collection_, Full() ? 16 : 8);
    AwaitArchived();
    Ctl({"put", "accounts", "dora", "k", "kept"});
    Ctl(At({"backup", "create"}, {"--require-base"}));
    early_ = AwaitArchived();
    oldest_base_ = Archive()["windows"][0].value("base", "");
  }

  void SetClocksAheadForAWhile() {
    std::ofstream next(Path("next"));
    next << 3 * 3600 << " " << collection_->routers().at(0).pid;
    for (const Process& storage : collection_->storages()) {
      if (storage.shard == "shard-0") next << " " << storage.pid;
    }
    next.close();
    std::filesystem::rename(Path("next"), Path("clock"));
    const std::int64_t start = WallMillis();
    collection_->Await("the leader's clock is ahead", [&] {
      auto info = collection_->AwaitInfo(collection_->Leader("shard-0").name);
      return (*info.mutable_gauges())["wall_clock_seconds"] * 1000 >
             static_cast<double>(start) + 1e7;
    });
    ledger_->AwaitProgress();
    const std::int64_t during = WallMillis();
    do {
      AwaitArchived();
    } while (Full() && WallMillis() < start + 8000 && !HasFailure());
    std::filesystem::remove(Path("clock"));
    ledger_->AwaitProgress();
    const std::int64_t after = AwaitArchived();
    // Dates from the wrong clocks must not move the state by hours.
    const Words target = {"--time", TimeText(during)};
    const Collection::Output output = collection_->Ctl(At({"export", "--from-backup"}, target));
    if (output.code == 0) {
      ledger_->ExpectState(ExportState(target), {early_, after});
    } else {
      EXPECT_EQ(output.code, 5) << output.text;
      EXPECT_THAT(output.text, ::testing::ContainsRegex("clock.*Z.*Z"));
    }
  }

  void KillALeaderAndTheArchiver(std::size_t turn) {
    std::vector<Process> leaders = collection_->storages();
    std::erase_if(leaders, [&](const Process& storage) {
      return !collection_->Info(storage.name).value_or(v1::InfoResponse()).leader();
    });
    if (!leaders.empty()) collection_->Signal(leaders[turn % leaders.size()], SIGKILL);
    controller::ProcessId archiver;
    collection_->Await("the archiver runs", [&] {
      archiver = controller::FindProcess({"backup", "archive", "--", location_[0]});
      return static_cast<bool>(archiver);
    });
    controller::SendSignal(archiver, SIGKILL);
  }

  void CheckPoint(const std::string& name) {
    std::int64_t begun = 0;
    Collection::Output output;
    collection_->Await("the point " + name, [&] {
      begun = WallMillis();
      output = collection_->Ctl(At({"backup", "point"}, {name, "--wait", "60"}));
      return output.code != 4;
    });
    const std::int64_t returned = WallMillis();
    ASSERT_EQ(output.code, 0) << output.text;
    SCOPED_TRACE(name);
    ledger_->ExpectState(ExportState({"--point", name}), {begun, returned});
  }

  void ScaleWithPoints(std::size_t shards) {
    collection_->Change([&](Settings* settings) { settings->shards = static_cast<int>(shards); });
    // The points are made side by side, because each takes up to two intervals.
    std::vector<std::jthread> points;
    const std::size_t count = Full() ? 10 : 2;
    for (std::size_t i = 0; i < count; ++i) {
      points.emplace_back([=, this] { CheckPoint(fmt::format("to-{}-{}", shards, i)); });
      if (i % 5 == 0) KillALeaderAndTheArchiver(i + shards);
      ledger_->AwaitProgress();
    }
    points.clear();
    collection_->Await(
        fmt::format("{} shards", shards),
        [&] {
          return collection_->storages().size() == 3 * shards && bench::IsReady(collection_->dir());
        },
        2 * kPatience);
    CheckPoint(fmt::format("at-{}", shards));
    EXPECT_EQ(Archive()["windows"].size(), 1U) << Archive();
  }

  void UndoAnErasure() {
    AwaitArchived();
    const std::int64_t time = WallMillis() - 2000;
    Ctl({"erase", "dora"});
    AwaitArchived();
    EXPECT_FALSE(ExportState({"--time", "latest"}).contains("dora"));
    Collection target(
        {.shards = 4,
         .replicas = 1,
         .routers = 1,
         .buckets = kBuckets,
         .more = fmt::format("  restoreFrom: {{location: {{url: '{}'}}, time: '{}'}}\n",
                             location_[0], TimeText(time))});
    ASSERT_NO_FATAL_FAILURE(target.Start());
    CustomerRecords records = ExportCustomers(target);
    EXPECT_EQ(records["dora"]["k"], "kept");
    ledger_->ExpectState(records, Around(time));
  }

  void RefillALostShard() {
    const std::string shard = collection_->ShardOf(ledger_->Customers().front());
    std::set<std::string> affected;
    for (const std::string& customer : ledger_->Customers()) {
      if (collection_->ShardOf(customer) == shard) affected.insert(customer);
    }
    const std::int64_t archived = AwaitArchived();
    const std::int64_t lost = WallMillis();
    for (const Process& storage : collection_->storages()) {
      if (storage.shard == shard) collection_->LoseDisk(storage);
    }
    ledger_->Stop();
    const std::int64_t stopped = WallMillis();
    const auto until_accepted = [&](const Words& command) {
      Collection::Output output;
      collection_->Await(command[0],
                         [&] { return (output = collection_->Ctl(command)).code == 0; });
      EXPECT_EQ(output.code, 0) << output.text;
      return output.text;
    };
    collection_->Await("the loss is noticed", [&] {
      return collection_->Conditions()["Available"].reason == "MajorityLost";
    });
    until_accepted({"abandon", shard, "--yes-lose-data"});
    collection_->Await("the replacement has its weight", [&] {
      const std::string shards = collection_->Ctl({"rebalancer", "-o", "json"}).text;
      return Times(shards, R"("weight": 1)") == (Full() ? 3 : 2);
    });
    EXPECT_THAT(until_accepted(At({"refill"}, {"--time", "latest", "--yes-lose-data"})),
                ::testing::HasSubstr("Archived changes were applied"));
    collection_->AwaitWhole();
    const CustomerRecords records = ExportCustomers(*collection_);
    const std::int64_t kept =
        Full() ? std::max(archived, lost - std::int64_t{2000} * IntervalSeconds()) : archived;
    ledger_->ExpectState(records, [&](const std::string& customer) {
      return Ledger::Span{affected.contains(customer) ? kept : stopped + 1, stopped};
    });

    AwaitArchived();
    EXPECT_GT(Archive()["windows"].back().value("firstMillis", lost), lost) << Archive();
    EXPECT_TRUE(ExportState({"--time", "latest"}) == records);
  }

  void LoseASegment(const Collection& target) {
    Ctl(At({"backup", "verify"}), 0, "The archive of changes is intact");
    Ctl({"put", "accounts", "dora", "k", "earlier"});
    const std::int64_t earlier = AwaitArchived();
    AwaitArchived();
    const auto old_segments = FilesOf(location_[0], "segments");
    Ctl({"put", "accounts", "dora", "k", "later"});
    const std::int64_t later = AwaitArchived();
    for (const std::filesystem::path& segment : FilesOf(location_[0], "segments")) {
      if (!old_segments.contains(segment)) std::filesystem::remove(segment);
    }
    Ctl(At({"backup", "verify"}), 1, "is missing");
    Ctl(At({"backup", "verify"}, {oldest_base_}), 0, "is intact");
    EXPECT_EQ(ExportState({"--time", TimeText(earlier)})["dora"]["k"], "earlier");
    const Collection::Output rejected = target.Ctl(At({"restore"}, {"--time", TimeText(later)}));
    EXPECT_EQ(rejected.code, 5) << rejected.text;
    EXPECT_EQ(target.Conditions()["Restored"].reason, "WaitingForUser");
  }

  bool HasUseTag() const {
    return std::ranges::any_of(
        FilesOf(location_[0], "tags"), [&](const std::filesystem::path& tag) {
          return Times(tag.filename(), oldest_base_) > 0 && Times(tag.filename(), "use") > 0;
        });
  }

  void DeleteDuringARestore(Collection& target) {
    const Words deletion = At({"backup", "create"}, {"--keep-changes-seconds", "1"});
    const auto segments = FilesOf(location_[0], "segments");
    const Words state = {"--time", TimeText(early_), "--backup", oldest_base_};
    BackgroundCtl restore(target, At({"restore"}, state));
    while (!HasUseTag() && restore.running()) continue;
    restore.Signal(SIGSTOP);
    EXPECT_THAT(Ctl(deletion), ::testing::Not(::testing::HasSubstr("warning")));
    restore.Signal(SIGCONT);
    ASSERT_EQ(restore.Wait(), 0);
    target.AwaitWhole();
    ledger_->ExpectState(ExportCustomers(target), Around(early_));

    Ctl(At({"backup", "hold"}, {oldest_base_}));
    // A deletion keeps one more seal until the new base's first seal has a successor.
    AwaitArchived();
    AwaitArchived();
    EXPECT_THAT(Ctl(deletion), ::testing::Not(::testing::HasSubstr("warning")));
    for (const std::filesystem::path& segment : segments) {
      EXPECT_FALSE(std::filesystem::exists(segment)) << segment;
    }
    Ctl(At({"export", "--from-backup"}, {"--time", TimeText(early_)}), 5);
    Ctl(At({"backup", "verify"}, {oldest_base_, "--archive"}), 0, "archive of changes is intact");
    AwaitArchived();
    EXPECT_EQ(ExportState({"--time", "latest"})["dora"]["k"], "later");
  }

  std::unique_ptr<Ledger> ledger_;
  std::int64_t early_ = 0;  // A time in the first window.
  std::string oldest_base_;
};

TEST_F(RecoveryAcceptance, StatesSurviveWrongClocksReshardingAndLosses) {
  ASSERT_NO_FATAL_FAILURE(StartUnderLoad());
  SetClocksAheadForAWhile();
  ScaleWithPoints(Full() ? 5 : 3);
  ScaleWithPoints(Full() ? 3 : 2);
  ASSERT_FALSE(HasFailure());
  ASSERT_NO_FATAL_FAILURE(UndoAnErasure());
  RefillALostShard();
  ASSERT_FALSE(HasFailure());
  const std::unique_ptr<Collection> target = StartRestoreTarget();
  LoseASegment(*target);
  DeleteDuringARestore(*target);
}

}  // namespace
}  // namespace etalon::e2e
