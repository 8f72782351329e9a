// Snapshots that are copied as files: their interruptions, and when records are used instead.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/bucket/meta_codec.h"
#include "engine/store/testing/wrapped_store.h"
#include "sim/cluster/catch_up_fixture.h"

namespace etalon::sim {
namespace {

constexpr std::size_t kPaddingFiles = 20;
constexpr std::size_t kPaddingFileBytes = 50'000;

struct SlowWork {
  int header_reads_on_loop = 0;
  int header_reads_in_pool = 0;
  int closes_in_pool = 0;
  bool hold_checkpoints = false;
  std::vector<Task> held_checkpoints;
};

// Counts where one replica does the work that waits for the disk.
struct Watch {
  void OnRead(std::string_view key) const {
    if (key != bucket::HeaderKey()) return;
    ++(disk->in_read_job() ? work->header_reads_in_pool : work->header_reads_on_loop);
  }
  void OnClose() const { work->closes_in_pool += disk->in_read_job() ? 1 : 0; }

  const SimDisk* disk;
  SlowWork* work;
};

class WatchedSnapshot final : public store::Snapshot {
 public:
  WatchedSnapshot(std::unique_ptr<Snapshot> snapshot, Watch watch)
      : snapshot_(std::move(snapshot)), watch_(watch) {}

  Result<std::optional<std::string>> Get(std::string_view key) const override {
    watch_.OnRead(key);
    return snapshot_->Get(key);
  }
  std::unique_ptr<store::Iterator> NewIterator(std::string_view begin,
                                               std::string_view end) const override {
    return snapshot_->NewIterator(begin, end);
  }
  std::unique_ptr<store::Iterator> IterateReverse(std::string_view begin, std::string_view end,
                                                  store::ReadMode mode) const override {
    return snapshot_->IterateReverse(begin, end, mode);
  }

 private:
  const std::unique_ptr<Snapshot> snapshot_;
  const Watch watch_;
};

// Exports many files, as RocksDB does. The first of the additional ones is empty.
class PaddedStore final : public store::WrappedStore {
 public:
  PaddedStore(std::unique_ptr<Store> store, Disk& disk, Watch watch)
      : WrappedStore(std::move(store)), disk_(disk), watch_(watch) {}

  void Export(std::string_view dir, Done done) override {
    WrappedStore::Export(
        dir, [this, dir = std::string(dir), done = std::move(done)](const Status& status) mutable {
          if (!status.ok()) return done(status);
          DiskJob job;
          for (std::size_t i = 0; i < kPaddingFiles; ++i) {
            const std::string path = dir + "/pad" + std::to_string(i);
            job.push_back(DiskOp::Write(path, 0, std::string(i == 0 ? 0 : kPaddingFileBytes, 'p')));
            job.push_back(DiskOp::Sync(path));
          }
          job.push_back(DiskOp::SyncDir(dir));
          disk_.Submit(std::move(job), std::move(done));
        });
  }

  void Checkpoint(Done done) override {
    if (!watch_.work->hold_checkpoints) return WrappedStore::Checkpoint(std::move(done));
    watch_.work->held_checkpoints.emplace_back(
        [this, done = std::move(done)]() mutable { WrappedStore::Checkpoint(std::move(done)); });
  }

  std::unique_ptr<store::Snapshot> NewSnapshot() const override {
    return std::make_unique<WatchedSnapshot>(WrappedStore::NewSnapshot(), watch_);
  }
  Result<std::optional<std::string>> Get(std::string_view key) const override {
    watch_.OnRead(key);
    return WrappedStore::Get(key);
  }
  UniqueFunction<void()> Close() override {
    return [this] { watch_.OnClose(); };
  }

 private:
  Disk& disk_;
  const Watch watch_;
};

class PaddedStoreFactory final : public store::StoreFactory {
 public:
  PaddedStoreFactory(Disk& disk, Watch watch) : disk_(disk), watch_(watch), memory_(disk) {}
  Result<std::unique_ptr<store::Store>> Open(std::string_view dir, store::OpenMode mode) override {
    ETALON_ASSIGN_OR_RETURN(auto opened, memory_.Open(dir, mode));
    return std::unique_ptr<store::Store>(
        std::make_unique<PaddedStore>(std::move(opened), disk_, watch_));
  }

 private:
  Disk& disk_;
  const Watch watch_;
  store::MemoryStoreFactory memory_;
};

class FileSnapshotsTest : public CatchUpFixture {
 protected:
  FileSnapshotsTest() {
    options_.stores = [this](const NodeName& name, Disk& disk) {
      return std::make_unique<PaddedStoreFactory>(disk, Watch{&world_.disk(name), &work_[name]});
    };
    options_.node.log_segment_bytes = 16U << 10U;
    options_.node.checkpoint_bytes = 16U << 10U;
    options_.node.raft.log_bytes = 32U << 10U;  // And 16 times as much for an absent member.
    options_.node.raft.keep_log_for = std::chrono::minutes(15);
    options_.node.raft.snapshot.chunk_bytes = 1000;
    options_.node.check_store_file = [this](const std::string& path) {
      ++checked_;
      copies_.insert(std::string(ParentOf(path)));
      return verdict_;
    };
  }

  void FallBehind() {
    Form();
    behind_ = Follower();
    cluster_->Crash(behind_);
    WriteLog(700'000);
    world_.RunFor(std::chrono::seconds(2));
    sender_ = Leader();
  }
  void CopyHalf(Duration write_latency = std::chrono::milliseconds(10)) {
    FallBehind();
    world_.net().options().reorder = false;
    world_.disk(behind_).SetLatency(write_latency, 2 * write_latency);
    cluster_->Restart(behind_);
    ASSERT_TRUE(world_.RunUntil([&] { return checked_ > kPaddingFiles / 2; }, kPatience));
  }
  // It catches up, nothing is left over, and the state survives a loss of power.
  void ExpectRestored(bool from_files) {
    world_.disk(behind_).SetLatency(std::chrono::microseconds(20), std::chrono::microseconds(200));
    ASSERT_TRUE(CatchesUp(behind_));
    world_.RunFor(options_.node.raft.snapshot.give_up + std::chrono::seconds(1));
    EXPECT_EQ(CountFiles(behind_, "store/g-files.") != 0, from_files);
    EXPECT_EQ(CountFiles(behind_, "store/g-form/") + CountFiles(behind_, "incoming/"), 0U);
    for (const NodeName& name : cluster_->storages()) EXPECT_EQ(CountFiles(name, "g-export."), 0U);
    cluster_->Crash(behind_);
    cluster_->Restart(behind_);
    WriteLog(1);
    EXPECT_TRUE(CatchesUp(behind_));
    EXPECT_TRUE(cluster_->fatal().empty());
  }

  NodeName behind_;
  NodeName sender_;
  std::size_t checked_ = 0;
  std::set<std::string> copies_;
  Status verdict_;
  std::map<NodeName, SlowWork> work_;
};

TEST_F(FileSnapshotsTest, OneCopySufficesOnALossyNetwork) {
  FallBehind();
  world_.net().options().loss_permille = 50;
  world_.net().options().duplicate_permille = 50;
  cluster_->Restart(behind_);
  ASSERT_TRUE(CatchesUp(behind_));
  world_.net().options().loss_permille = 0;
  ExpectRestored(true);
  EXPECT_EQ(checked_, kPaddingFiles + 1);
}

TEST_F(FileSnapshotsTest, ALateManifestDoesNotDisturbASlowActivation) {
  FallBehind();
  world_.net().options().duplicate_permille = 1000;
  world_.net().options().late_permille = 1000;
  cluster_->Restart(behind_);
  ASSERT_TRUE(world_.RunUntil([&] { return checked_ > kPaddingFiles; }, kPatience));
  work_[behind_].hold_checkpoints = true;
  world_.net().options().duplicate_permille = 0;
  world_.RunFor(world_.net().options().late_max + 2 * options_.node.raft.snapshot.give_up);

  ASSERT_FALSE(work_[behind_].held_checkpoints.empty());
  work_[behind_].hold_checkpoints = false;
  for (Task& checkpoint : std::exchange(work_[behind_].held_checkpoints, {})) checkpoint();
  ExpectRestored(true);
  EXPECT_EQ(checked_, kPaddingFiles + 1);
}

TEST_F(FileSnapshotsTest, ACopyCountsAgainstTheBackgroundBudgetOfItsSender) {
  FallBehind();
  const auto& budget = ShardOf(sender_).background_budget();
  const std::uint64_t before = budget.spent_bytes();
  cluster_->Restart(behind_);
  ASSERT_TRUE(CatchesUp(behind_));
  EXPECT_GT(budget.spent_bytes() - before, kPaddingFiles * kPaddingFileBytes / 2);
}

TEST_F(FileSnapshotsTest, ACopyKeepsItsLogAndResumesAfterAPartition) {
  CopyHalf();
  world_.net().Isolate(behind_);
  WriteLog(1'000'000);
  world_.RunFor(std::chrono::seconds(30));
  world_.net().Join(behind_);
  ExpectRestored(true);
  EXPECT_EQ(checked_, kPaddingFiles + 1);
}

TEST_F(FileSnapshotsTest, ACopyResumesAfterTheReceiverLosesPower) {
  CopyHalf();
  cluster_->Crash(behind_);
  world_.RunFor(std::chrono::seconds(30));
  cluster_->Restart(behind_);
  ExpectRestored(true);
  EXPECT_EQ(copies_.size(), 1U);
  EXPECT_LE(checked_, kPaddingFiles + 4) << "only files that were in progress are copied again";
}

TEST_F(FileSnapshotsTest, ANewLeaderInstallsTheCopyOfTheFormerOne) {
  CopyHalf();
  v1::AdminRequest transfer;
  transfer.mutable_transfer_leader();
  cluster_->Admin(sender_, transfer, [](const v1::AdminResponse&) {});
  ASSERT_TRUE(world_.RunUntil([&] { return cluster_->LeaderOf(0).value_or(sender_) != sender_; },
                              kPatience));
  ASSERT_LT(checked_, kPaddingFiles);
  ExpectRestored(true);
  EXPECT_EQ(checked_, kPaddingFiles + 1);
}

TEST_F(FileSnapshotsTest, ACopyStartsAgainWhenItsSenderIsGone) {
  CopyHalf();
  cluster_->Crash(sender_);
  ASSERT_TRUE(world_.RunUntil([&] { return copies_.size() == 2; }, kPatience));
  cluster_->Restart(sender_);
  world_.RunFor(std::chrono::seconds(61));  // The release of its export did not reach it.
  ExpectRestored(true);
}

TEST_F(FileSnapshotsTest, ACopyResumesAfterItsSenderLosesPower) {
  CopyHalf();
  cluster_->Crash(sender_);
  world_.RunFor(std::chrono::seconds(1));
  cluster_->Restart(sender_);
  ExpectRestored(true);
  EXPECT_EQ(checked_, kPaddingFiles + 1);
}

TEST_F(FileSnapshotsTest, ALongCopyWaitsLongerForItsSender) {
  CopyHalf(std::chrono::milliseconds(100));
  cluster_->Crash(sender_);
  world_.RunFor(std::chrono::seconds(15));
  cluster_->Restart(sender_);
  ExpectRestored(true);
  EXPECT_EQ(checked_, kPaddingFiles + 1);
}

TEST_F(FileSnapshotsTest, AFollowerRejoinsAnIdleShardThoughItsAcknowledgementWasLost) {
  CopyHalf();
  const LogIndex last = ShardOf(sender_).state().applied_index();
  ASSERT_TRUE(world_.RunUntil([&] { return ShardOf(behind_).log().First() > last; }, kPatience));
  world_.net().CutOneWay(behind_, sender_);
  ASSERT_TRUE(CatchesUp(behind_));
  world_.RunFor(std::chrono::seconds(10));
  cluster_->Crash(behind_);
  world_.net().HealAll();
  cluster_->Restart(behind_);
  const MemberId member = cluster_->storage(behind_)->identity().member;
  const auto rejoined = [&] {
    return ShardOf(sender_).replica().GetProgress(member).value().matched >= last;
  };
  EXPECT_TRUE(world_.RunUntil(rejoined, kPatience));
}

TEST_F(FileSnapshotsTest, AnExportThatLostAFileIsNotServedAgain) {
  CopyHalf();
  const auto files = world_.disk(sender_).Files();
  const auto last =
      std::ranges::find_if(files, [](const std::string& path) { return path.ends_with("/pad9"); });
  ASSERT_NE(last, files.end());
  bool removed = false;
  world_.disk(sender_).Submit(
      {DiskOp::Remove(*last), DiskOp::SyncDir(std::string(ParentOf(*last)))},
      [&](const Status& status) { removed = status.ok(); });
  ASSERT_TRUE(world_.RunUntil([&] { return removed; }, kPatience));
  cluster_->Crash(sender_);
  cluster_->Restart(sender_);
  ExpectRestored(true);
  EXPECT_EQ(copies_.size(), 2U);
}

TEST_F(FileSnapshotsTest, TheReceiverLoadsTheNewStateAndClosesTheOldOneInTheReadPool) {
  CopyHalf();
  work_[behind_] = {};
  ASSERT_TRUE(CatchesUp(behind_));
  world_.RunFor(std::chrono::seconds(5));
  EXPECT_EQ(work_[behind_].header_reads_on_loop, 0);
  EXPECT_GT(work_[behind_].header_reads_in_pool, 0);
  EXPECT_EQ(work_[behind_].closes_in_pool, 1);
  ExpectRestored(true);
}

TEST_F(FileSnapshotsTest, TheReceiverMayLosePowerAtAnyStepOfTheInstallation) {
  for (int steps = 0; steps < 40 && !HasFailure(); steps += 3) {
    SCOPED_TRACE(steps);
    if (steps == 0) {
      FallBehind();
    } else {
      world_.RunFor(std::chrono::seconds(2));
      cluster_->Crash(behind_);
      WriteLog(700'000);
      world_.RunFor(std::chrono::seconds(2));
    }
    checked_ = 0;
    cluster_->Restart(behind_);
    ASSERT_TRUE(world_.RunUntil([&] { return checked_ > kPaddingFiles; }, kPatience));
    const std::uint64_t until = world_.disk(behind_).ops() + static_cast<std::uint64_t>(steps);
    world_.RunUntil([&] { return world_.disk(behind_).ops() >= until; }, std::chrono::seconds(2));
    cluster_->Crash(behind_);
    cluster_->Restart(behind_);
    ASSERT_TRUE(CatchesUp(behind_));
    EXPECT_TRUE(cluster_->fatal().empty());
  }
}

TEST_F(FileSnapshotsTest, NothingIsCopiedWithoutFreeSpaceAndTheLeaderSaysWhy) {
  FallBehind();
  SimDisk& disk = world_.disk(behind_);
  disk.SetCapacity(disk.used() + kPaddingFiles * kPaddingFileBytes / 2);
  cluster_->Restart(behind_);
  world_.RunFor(std::chrono::seconds(10));
  EXPECT_NE(
      ShardOf(Leader()).Facts().TextOf(AlertCode::kSnapshotBlocked).find(behind_ + " needs 2 MiB"),
      std::string::npos);
  EXPECT_EQ(checked_, 0U);
  EXPECT_EQ(CountFiles(sender_, "g-export."), 0U);
  disk.SetCapacity(SimDisk::kAmple);
  ExpectRestored(true);
  EXPECT_EQ(ShardOf(Leader()).Facts().TextOf(AlertCode::kSnapshotBlocked), "");
}

TEST_F(FileSnapshotsTest, ACorruptFileIsNotInstalled) {
  verdict_ = DataLoss("a block has a wrong checksum");
  FallBehind();
  cluster_->Restart(behind_);
  ExpectRestored(false);
}

TEST_F(FileSnapshotsTest, AnOlderPeerGetsRecords) {
  options_.format = options_.node.max_format = kShardingKeyFormat;
  Form();
  for (const NodeName& name : cluster_->storages()) {
    if (name != cluster_->StoragesOf(0)[0]) cluster_->Upgrade(name);
  }
  behind_ = cluster_->StoragesOf(0)[0];
  cluster_->Crash(behind_);
  WriteLog(700'000);
  cluster_->Restart(behind_);
  ExpectRestored(false);
  EXPECT_EQ(checked_, 0U);
}

}  // namespace
}  // namespace etalon::sim
