// Buckets move as table files between shards on RocksDB while replicas of the target fail.
#include <gtest/gtest.h>
#include <signal.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include "tests/collection/bulk_records.h"
#include "tests/collection/machines.h"

namespace etalon::e2e {
namespace {

class TableMoveTest : public ::testing::Test {
 protected:
  // Only these are queried, because a query of a stopped replica takes seconds.
  using Replicas = std::vector<Process>;

  // The leader is last.
  Replicas ReplicasOf(int shard) {
    const Process leader = collection_.Leader(collection_.Shard(shard));
    Replicas replicas = collection_.storages();
    std::erase_if(replicas, [&](const Process& replica) {
      return replica.shard != leader.shard || replica.name == leader.name;
    });
    replicas.push_back(leader);
    return replicas;
  }
  v1::InfoResponse InfoOf(const Process& replica) const {
    return collection_.AwaitInfo(replica.name);
  }
  // Only a leader counts, and a restart resets its count.
  std::uint64_t TablesReceived(const Replicas& replicas) const {
    std::uint64_t tables = 0;
    for (const Process& replica : replicas) {
      tables += (*InfoOf(replica).mutable_counters())["transfers_in_tables"];
    }
    return tables;
  }

  // Writes 10 MiB into one bucket of the first shard, and 2 MiB into the other.
  void Fill() {
    constexpr std::size_t kPerMiB = kMiB / BulkRecords::kValueBytes;
    std::map<std::uint32_t, std::size_t> counts;
    for (int i = 0; customers_.size() < 12 * kPerMiB; ++i) {
      v1::Target key;
      key.set_string_key("customer-" + std::to_string(i));
      const auto route = collection_.router().Route(key, kCallDeadline);
      ASSERT_TRUE(route.ok()) << route.status().ToString();
      if (route->shard_name() != collection_.Shard(0)) continue;
      const auto bucket = static_cast<std::uint32_t>(route->bucket().number());
      if (++counts[bucket] == 1) buckets_.push_back(bucket);
      if (counts[bucket] > (bucket == buckets_.front() ? 10 : 2) * kPerMiB) continue;
      ASSERT_NO_FATAL_FAILURE(records_.Put(customers_.emplace_back(key.string_key())));
    }
  }
  void ChangeSomeRecords(std::size_t first) {
    for (std::size_t i = first; i + 1 < customers_.size(); i += 20) {
      records_.Put(customers_[i]);
      records_.Delete(customers_[i + 1]);
    }
  }
  // It connects anew, because the storage closes a connection that the test leaves idle.
  void StartMove(std::uint32_t bucket, const Replicas& from, const Replicas& to) {
    v1::SendRequest request;
    request.set_bucket(bucket);
    request.set_target(InfoOf(to.back()).shard());
    rpc::StorageClient leader(collection_.Leader(from.back().shard).address);
    const Status sent = leader.Send(request, kCallDeadline).status();
    ASSERT_TRUE(sent.ok()) << sent.ToString();
  }
  void StartMoves(const Replicas& from, const Replicas& to) {
    for (const std::uint32_t bucket : buckets_) StartMove(bucket, from, to);
  }
  bool AwaitBuckets(const Replicas& replicas, std::uint64_t active) const {
    return collection_.Await("the moves of " + replicas.back().shard + " are complete", [&] {
      return std::all_of(replicas.begin(), replicas.end(), [&](const Process& replica) {
        const v1::InfoResponse info = InfoOf(replica);
        return info.formed() && info.buckets().active() == active && info.transfers().empty();
      });
    });
  }

  std::vector<std::string> TableFilesOf(const Process& replica) const {
    std::vector<std::string> paths;
    std::error_code absent;
    for (const auto& file : std::filesystem::directory_iterator(
             collection_.DiskOf(replica.name) + "/tables", absent)) {
      paths.push_back(file.path());
    }
    return paths;
  }
  // Each is replaced by a copy, because the store has a hard link to the original.
  void DamageTableFiles(const Process& replica) const {
    for (const std::string& path : TableFilesOf(replica)) {
      std::string bytes = ReadText(path);
      if (bytes.empty() || !std::filesystem::remove(path)) continue;
      ++bytes[bytes.size() / 2];
      std::ofstream(path, std::ios::binary) << bytes;
    }
  }
  static void Checkpoint(const Process& replica) {
    const Status status = rpc::StorageClient(replica.address).Checkpoint(kCallDeadline);
    EXPECT_TRUE(status.ok()) << replica.name << ": " << status.ToString();
  }

  Machines machines_;
  // This is the lowest rate that allows tables. They have 1 MiB each.
  Collection collection_{Settings{.shards = 2, .routers = 1, .buckets = 4, .transfer_rate = "4Mi"}};
  BulkRecords records_{collection_};
  std::vector<std::string> customers_;
  std::vector<std::uint32_t> buckets_;  // The large one is first.
};

TEST_F(TableMoveTest, BucketsSurviveFailuresOfTheTargetAndReturn) {
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  ASSERT_NO_FATAL_FAILURE(Fill());
  const Replicas home = ReplicasOf(0);
  const Replicas target = ReplicasOf(1);
  const Process& absent = target.front();
  const Process& leader = target.back();
  const Replicas present(target.begin() + 1, target.end());

  collection_.Signal(absent, SIGSTOP);
  ASSERT_NO_FATAL_FAILURE(StartMove(buckets_.front(), home, present));
  // The source holds at most three tables, so the fourth follows an acknowledgement.
  ASSERT_TRUE(
      collection_.Await("a table is ingested", [&] { return TablesReceived(present) > 3; }));
  collection_.Signal(leader, SIGKILL);
  ChangeSomeRecords(0);
  ASSERT_TRUE(AwaitBuckets(present, 3));

  // The new leader may never have heard from the absent voter.
  const std::uint64_t tables = TablesReceived(present);
  ASSERT_NO_FATAL_FAILURE(StartMove(buckets_.back(), home, present));
  ASSERT_TRUE(AwaitBuckets(present, 4));
  EXPECT_GT(TablesReceived(present), tables) << "no table arrived after the leader was killed";
  records_.ExpectAllStored();

  collection_.Signal(absent, SIGCONT);
  ASSERT_TRUE(AwaitBuckets(target, 4) && AwaitBuckets(home, 0));
  collection_.ExpectReplicasEqual();
  EXPECT_EQ(Times(collection_.LogOf(absent.name), "snapshot_restored"), 0);

  ChangeSomeRecords(2);
  ASSERT_NO_FATAL_FAILURE(StartMoves(target, home));
  ASSERT_TRUE(AwaitBuckets(home, 2) && AwaitBuckets(target, 2));
  EXPECT_GT(TablesReceived(home), 0U);
  records_.ExpectAllStored();
  collection_.ExpectReplicasEqual();
}

TEST_F(TableMoveTest, AFollowerRecoversFromAFullDiskAndDamagedFilesAndNoneLeaks) {
  collection_.SetBinDir(machines_.bin_dir());
  ASSERT_NO_FATAL_FAILURE(collection_.Start());
  ASSERT_NO_FATAL_FAILURE(Fill());
  const Replicas target = ReplicasOf(1);
  const Process& full = target.front();
  const Replicas others(target.begin() + 1, target.end());

  Machines::SetFull(collection_.DiskOf(full.name), true);
  ASSERT_NO_FATAL_FAILURE(StartMoves(ReplicasOf(0), others));
  ASSERT_TRUE(AwaitBuckets(others, 4));
  ASSERT_GT(TablesReceived(others), 0U);
  for (const Process& replica : others) {
    Checkpoint(replica);
    DamageTableFiles(replica);
  }

  Machines::SetFull(collection_.DiskOf(full.name), false);
  ASSERT_TRUE(AwaitBuckets(target, 4));
  EXPECT_GT(Times(collection_.LogOf(full.name), "snapshot_restored"), 0);
  records_.ExpectAllStored();
  collection_.ExpectReplicasEqual();
  for (const Process& replica : target) {
    Checkpoint(replica);
    collection_.Await(replica.name + " removes its table files",
                      [&] { return TableFilesOf(replica).empty(); });
  }
}

}  // namespace
}  // namespace etalon::e2e
