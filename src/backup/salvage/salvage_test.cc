#include "backup/salvage/salvage.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "backup/export/backup_export.h"
#include "backup/repository/catalog.h"
#include "backup/salvage/salvage_plan.h"
#include "backup/testing/fake_runtime.h"
#include "backup/testing/memory_object_store.h"
#include "common/crc32c.h"
#include "common/recovery_terms.h"
#include "engine/bucket/chunk_records.h"
#include "engine/store/keys.h"
#include "proto/wire.h"

namespace etalon::backup {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// Three replicas of a shard that owns the buckets 0 to 2 of 4. Each bucket has 100 records, whose
// values name the entry as of which they are read.
class SalvagedShard final : public Storages {
 public:
  struct Replica {
    LogEntryId last{1, 10};
    std::uint64_t applied = 5;
    std::vector<store::KeyRange> bad = {};
    v1::Integrity integrity = {};
    bool undecided = false;  // Its bad keys are exact once it has a result from another replica.
    int pages_left = -1;     // It stops responding at 0.
    int failing_reads = 0;
    bool has_state = true;
    bool has_request_ids = true;
    v1::BucketCounts buckets = {};  // After its last entry, which it has not applied.
  };

  static std::string Key(int record) {
    return store::DataKey(RoutingValue(record / 100), 4, SpaceId(1), std::to_string(1000 + record));
  }
  static store::KeyRange Block(int first, int last) { return {Key(first), Key(last) + '\0'}; }

  SalvagedShard() {
    for (int record = 0; record < 300; ++record) keys_.insert(Key(record));
  }

  // Returns the keys that are not exported, by number.
  std::vector<int> Export(const SelectionOptions& selection = {}) {
    std::set<int> absent;
    for (int record = 0; record < 300; ++record) absent.insert(record);
    values.clear();
    gaps = ExportSalvage(*this, runtime, "shard-1", selection, std::chrono::seconds(30),
                         [&](const v1::Record& record, bool /*has_ttl*/) {
                           EXPECT_EQ(absent.erase(std::stoi(record.key()) - 1000), 1U);
                           values.insert(record.value());
                           return OkStatus();
                         });
    return {absent.begin(), absent.end()};
  }

  std::vector<v1::ReplicaInfo> Seeds() override {
    std::vector<v1::ReplicaInfo> seeds(replicas.size());
    for (std::size_t i = 0; i < seeds.size(); ++i) seeds[i].set_name(Name(i));
    seeds.emplace_back().set_name("t-shard-11-9");
    return seeds;
  }

  Result<v1::InfoResponse> Info(const v1::ReplicaInfo& to, const v1::InfoRequest& /*request*/,
                                Duration /*timeout*/) override {
    const std::size_t number = to.name().back() - '0';
    if (replicas.at(number).pages_left == 0) return Unavailable(Reason::kNone, "it is down");
    v1::InfoResponse info;
    info.set_replica(to.name());
    info.set_member(number + 1);
    info.set_formed(true);
    *info.mutable_integrity() = replicas[number].integrity;
    for (std::size_t i = 0; i < replicas.size(); ++i) {
      v1::MemberInfo& member = *info.add_members();
      member.set_member(i + 1);
      member.set_name(Name(i));
    }
    return info;
  }

  Result<v1::SalvageResponse> Salvage(const v1::ReplicaInfo& to, const v1::SalvageRequest& request,
                                      Duration /*timeout*/) override {
    Replica& replica = replicas.at(to.name().back() - '0');
    if (replica.pages_left == 0) return Unavailable(Reason::kNone, "it is down");
    --replica.pages_left;
    if (!replica.has_state && !request.stored_only()) return DataLoss("no state");
    v1::SalvageResponse page;
    page.set_pinned_index(replica.applied);
    page.set_pinned_term(1);
    page.set_last_index(replica.last.index);
    page.set_last_term(replica.last.term);
    if (request.index() > replica.last.index || request.term() > replica.last.term)
      return FailedPrecondition(Reason::kLogTooShort, "its log is too short");
    if (request.with_state()) {
      if (!replica.has_request_ids) return DataLoss("no request IDs");
      *page.mutable_state() = State(!request.stored_only());
      *page.mutable_state()->mutable_buckets() = replica.buckets;
    }
    if (!request.find_results().empty()) page.set_payload("result of " + request.find_results(0));
    if (request.add_results() == "result of call" && std::exchange(replica.undecided, false)) {
      replica.bad.clear();
    }
    if (replica.undecided) page.add_undecided("call");
    if (!request.end().empty()) ReadRecords(replica, request, &page);
    page.set_crc(Crc32c(page.payload()));
    return page;
  }

  Result<v1::BucketsInfoResponse> BucketsInfo(const v1::ReplicaInfo&, const v1::BucketsInfoRequest&,
                                              Duration) override {
    return NoLeader();
  }
  Result<v1::FunctionSet> Functions(const v1::ReplicaInfo&, Duration) override {
    return NoLeader();
  }
  Result<v1::ReadIndexResponse> ReadIndex(const v1::ReplicaInfo&, const v1::ReadIndexRequest&,
                                          Duration) override {
    return NoLeader();
  }
  Result<v1::ReadBucketResponse> ReadBucket(const v1::ReplicaInfo&, const v1::ReadBucketRequest&,
                                            Duration) override {
    return NoLeader();
  }
  Result<v1::JournalResponse> ReadJournal(const v1::ReplicaInfo&, const v1::JournalRequest&,
                                          Duration) override {
    return NoLeader();
  }
  Result<v1::RestoreState> Restore(const v1::ReplicaInfo&, const v1::RestoreRequest&,
                                   Duration) override {
    return NoLeader();
  }

  std::vector<Replica> replicas{3};
  FakeRuntime runtime;
  Result<Gaps> gaps = Gaps();
  std::set<std::string> values;

 private:
  static Status NoLeader() { return Unavailable(Reason::kMissingMaster, "there is no leader"); }
  static std::string Name(std::size_t number) { return "t-shard-1-" + std::to_string(number); }

  static v1::SalvagedState State(bool with_buckets) {
    v1::SalvagedState state;
    if (with_buckets) state.add_owned()->set_last(2);
    v1::Topology& topology = *state.mutable_topology();
    topology.set_collection(7);
    topology.set_bucket_count(4);
    v1::Space& space = *topology.add_spaces();
    space.set_name("s");
    space.set_number(1);
    return state;
  }

  void ReadRecords(Replica& replica, const v1::SalvageRequest& request, v1::SalvageResponse* page) {
    std::string stop = replica.failing_reads-- > 0 ? request.begin() : request.end();
    for (const store::KeyRange& range : replica.bad) {
      if (range.end > request.begin()) stop = std::min(stop, range.begin);
    }
    page->set_next(request.begin());
    const std::string value = std::to_string(request.index());
    for (auto key = keys_.lower_bound(request.begin()); key != keys_.end() && *key < stop; ++key) {
      bucket::AppendChunkRecord({*key, value}, page->mutable_payload());
      page->set_next(*key + '\0');
      if (page->payload().size() >= (request.page_bytes() == 0 ? 500 : 1)) return;
    }
    page->set_last(stop == request.end());
    if (!page->last()) *page->mutable_unreadable() = ToProto(DataLoss("a bad block"));
  }

  std::set<std::string> keys_;
};

TEST(Salvage, LosesOnlyTheRecordsThatNoReplicaCanRead) {
  SalvagedShard shard;
  shard.replicas[0].bad = {SalvagedShard::Block(10, 19), SalvagedShard::Block(140, 152)};
  shard.replicas[1].bad = {SalvagedShard::Block(0, 14), SalvagedShard::Block(145, 299)};
  shard.replicas[2].bad = {SalvagedShard::Block(15, 99), SalvagedShard::Block(150, 160)};
  EXPECT_THAT(shard.Export(), ElementsAre(150, 151, 152));
  EXPECT_EQ(DescribeGaps(shard.gaps.value()), "1 bucket is incomplete (1)");

  EXPECT_EQ(shard.Export({.buckets = {"0", "2-3"}}).size(), 100U);
  EXPECT_FALSE(shard.gaps.value().partial());
}

TEST(Salvage, ContinuesAfterEachDamagedBlockOfTheOnlyReplica) {
  SalvagedShard shard;
  shard.replicas = {{.bad = {SalvagedShard::Block(0, 0), SalvagedShard::Block(20, 21),
                             SalvagedShard::Block(70, 70), SalvagedShard::Block(199, 200)}}};
  EXPECT_THAT(shard.Export(), ElementsAre(0, 20, 21, 70, 199, 200));
  EXPECT_THAT(shard.gaps.value().incomplete, ElementsAre(0, 1, 2));

  shard.replicas = {{.bad = {store::BucketRange({0, 0}, 4)}}};
  EXPECT_EQ(shard.Export().size(), 100U);
  EXPECT_THAT(shard.gaps.value().incomplete, ElementsAre(0));
}

TEST(Salvage, TakesRecordsFromAReplicaThatCannotSupplyTheState) {
  SalvagedShard shard;
  shard.replicas = {{.bad = {SalvagedShard::Block(10, 19)}}, {.has_request_ids = false}};
  EXPECT_THAT(shard.Export(), IsEmpty());
  EXPECT_FALSE(shard.gaps.value().partial());
}

TEST(Salvage, PassesTheOutcomesOfUndecidedCallsToAReplicaThatIsBehind) {
  SalvagedShard shard;
  for (auto& replica : shard.replicas) replica.bad = {SalvagedShard::Block(10, 11)};
  shard.replicas[1].undecided = true;
  EXPECT_THAT(shard.Export(), ElementsAre(10, 11)) << "no replica has applied more";
  ++shard.replicas[2].applied;
  EXPECT_THAT(shard.Export(), IsEmpty());
}

TEST(Salvage, RepeatsAFailedReadBeforeItSkipsAnything) {
  SalvagedShard shard;
  shard.replicas = {{.failing_reads = 1}};
  EXPECT_THAT(shard.Export(), IsEmpty());
  EXPECT_FALSE(shard.gaps.value().partial());
}

TEST(Salvage, FailsRatherThanSkipWhatAnUnresponsiveReplicaMayHave) {
  SalvagedShard shard;
  shard.replicas[0].bad = shard.replicas[1].bad = {SalvagedShard::Block(50, 59)};
  shard.replicas[2].pages_left = 2;
  shard.Export();
  EXPECT_EQ(shard.gaps.status().code(), Code::kUnavailable);
}

TEST(Salvage, ReadsAsOfTheLastEntryThatMayHaveBeenAcknowledged) {
  SalvagedShard shard;
  shard.replicas[0].last.index = 12;
  shard.replicas[1].last.index = 11;
  EXPECT_THAT(shard.Export(), IsEmpty());
  EXPECT_THAT(shard.values, ElementsAre("11")) << "only one of three replicas has entry 12";

  shard.replicas[0].applied = 12;
  shard.Export();
  EXPECT_THAT(shard.values, ElementsAre("12")) << "another replica has gone back in time";

  shard.replicas[0].applied = 5;
  shard.replicas[2].pages_left = 0;
  shard.Export();
  EXPECT_THAT(shard.values, ElementsAre("12")) << "the third replica may have it too";
  EXPECT_FALSE(shard.gaps.value().partial());

  shard.replicas[0].bad = {SalvagedShard::Block(5, 5)};
  EXPECT_THAT(shard.Export(), ElementsAre(5)) << "an older value would be a guess";
  EXPECT_THAT(shard.runtime.warnings().back(), HasSubstr("t-shard-1-1: its log is too short"));
}

TEST(Salvage, IgnoresTheHistoryThatAForcedRecoveryHasGivenUp) {
  SalvagedShard shard;
  shard.replicas[0].last = {kRecoveryTermGap + 1, 11};
  shard.replicas[1].last.index = shard.replicas[2].last.index = 20;
  shard.Export();
  EXPECT_THAT(shard.values, ElementsAre("11"));
}

TEST(Salvage, NamesAReplicaThatHasCommittedAnotherHistory) {
  SalvagedShard shard;
  shard.replicas[0].last = shard.replicas[1].last = {2, 8};
  shard.replicas[2].applied = 10;
  shard.Export();
  EXPECT_EQ(shard.gaps.value().outdated, "t-shard-1-2 has diverged");
}

TEST(Salvage, SaysWhenAMajorityMayHaveAcknowledgedLaterWrites) {
  SalvagedShard shard;
  shard.replicas[1].integrity.set_lost_log("a corrupt record");
  shard.Export();
  EXPECT_EQ(shard.gaps.value().outdated, "");
  shard.replicas[2].pages_left = 0;
  EXPECT_THAT(shard.Export(), IsEmpty());
  EXPECT_EQ(shard.gaps.value().outdated,
            "t-shard-1-1 has lost the end of its log (a corrupt record), t-shard-1-2 could not be "
            "read");
}

TEST(Salvage, AnOfflineDirectoryDoesNotProveThatNoLaterWriteExists) {
  SalvagedShard shard;
  shard.replicas[0].integrity.set_offline(true);
  shard.Export();
  EXPECT_EQ(shard.gaps.value().outdated, "") << "a majority is running";
  shard.replicas.resize(1);
  EXPECT_THAT(shard.Export(), IsEmpty());
  EXPECT_EQ(
      shard.gaps.value().outdated,
      "it is only as current as the directory of t-shard-1-0, whose log ends at entry 10 (all "
      "voters have shown their whole logs, so no write is missing unless a directory is an old "
      "copy)");
  shard.replicas[0].integrity.set_lost_log("a corrupt record");
  shard.Export();
  EXPECT_THAT(shard.gaps.value().outdated, ::testing::Not(HasSubstr("no write is missing")));
}

TEST(Salvage, SaysThatItLeavesOutBucketsThatAreNotServed) {
  SalvagedShard shard;
  shard.replicas.resize(1);
  shard.replicas[0].buckets.set_quarantined(2);
  shard.Export();
  EXPECT_THAT(shard.gaps.value().outdated, HasSubstr("2 quarantined and 0 incoming buckets"));
  shard.replicas[0].buckets.set_quarantined(0);
  shard.replicas[0].buckets.set_receiving(1);
  shard.Export();
  EXPECT_THAT(shard.gaps.value().outdated, HasSubstr("etalonctl release"));
}

TEST(Salvage, WithoutStateItTakesTheBucketsThatTheKeysOfAnOfflineReplicaShow) {
  SalvagedShard shard;
  shard.replicas = {{.has_state = false}};
  shard.Export();
  EXPECT_THAT(shard.gaps.status().message(), HasSubstr("etalon-storage --salvage"));
  shard.replicas[0].integrity.set_offline(true);
  EXPECT_THAT(shard.Export(), IsEmpty());
  EXPECT_THAT(shard.gaps.value().incomplete, ElementsAre(0, 1, 2));
  EXPECT_THAT(shard.gaps.value().outdated, HasSubstr("its last checkpoint"));
}

TEST(Salvage, ABackupNeedsIsolatedReplicasAndKeepsTheReadableRecordsOfIncompleteBuckets) {
  SalvagedShard shard;
  MemoryObjectStore::Objects objects;
  MemoryObjectStore store(objects);
  for (SalvagedShard::Replica& replica : shard.replicas) {
    EXPECT_THAT(BackUpSalvage(shard, store, shard.runtime, "shard-1", {}).status().message(),
                HasSubstr("etalonctl isolate shard-1"));
    replica.integrity.set_isolated(true);
    replica.bad = {SalvagedShard::Block(150, 152)};
  }
  const std::string id = BackUpSalvage(shard, store, shard.runtime, "shard-1", {}).value().id;
  const Manifest manifest = FindBackup(store, shard.runtime, {id}).value().manifest.value();
  EXPECT_THAT(EncodeManifest(manifest), HasSubstr("\"salvage\""));
  int records = 0;
  const Result<Gaps> gaps = ExportBackupRecords(store, shard.runtime, manifest, {},
                                                {.allow_partial = true}, [&](const v1::Record&) {
                                                  ++records;
                                                  return OkStatus();
                                                });
  EXPECT_EQ(records, 297);
  EXPECT_EQ(DescribeGaps(gaps.value()), "1 bucket is missing (3); 1 bucket is incomplete (1)");
  EXPECT_EQ(BackUpSalvage(shard, store, shard.runtime, "shard-2", {}).status().code(),
            Code::kNotFound);
}

}  // namespace
}  // namespace etalon::backup
