#include "engine/bucket/restore.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "engine/bucket/chunk_records.h"
#include "engine/bucket/testing/keyed.h"

namespace etalon::bucket::testing {
namespace {

v1::FormRequest FormForRestore() {
  v1::FormRequest form = TestForm(kA);
  form.mutable_topology()->set_complete(false);
  form.mutable_ranges(0)->set_last(2);
  form.set_format(kRestoreFormat);
  form.set_restore(true);
  return form;
}

// One record for each routing value.
std::string RestoredFile(const std::vector<std::uint64_t>& values, std::uint16_t space = 1) {
  std::string payload;
  for (const std::uint64_t value : values) {
    AppendChunkRecord({store::DataKey(RoutingValue(value), kBuckets, SpaceId(space), "k"), "old"},
                      &payload);
  }
  return payload;
}

// Announces one file for each record.
v1::Control BeginCommand(std::uint64_t files, const std::string& backup = "first") {
  v1::Control control;
  control.mutable_restore()->set_backup(backup);
  v1::RestoreBegin& begin = *control.mutable_restore()->mutable_begin();
  begin.mutable_total()->set_files(files);
  begin.mutable_total()->set_records(files);
  begin.mutable_total()->set_bytes(files * RestoredFile({0}).size());
  begin.mutable_schema()->add_spaces("orders");
  return control;
}

v1::Control LoadCommand(std::uint64_t first_file, const std::string& payload) {
  v1::Control control;
  control.mutable_restore()->set_backup("first");
  v1::RestoreLoad& load = *control.mutable_restore()->mutable_load();
  load.set_first_file(first_file);
  load.set_files(1);
  load.set_payload(payload);
  load.set_crc(Crc32c(payload));
  return control;
}

TEST(Restore, ServesNothingUntilEveryFileIsLoadedAndResumesAfterARestart) {
  Shard shard(FormForRestore());
  v1::Topology complete = TestTopology();
  complete.set_version(2);
  const auto expect_closed = [&] {
    EXPECT_EQ(shard.sm->CheckRead(RoutingValue(0), Epoch()).reason(),
              Reason::kCollectionIncomplete);
    EXPECT_EQ(shard.Do(PutCall(0, "k", "new")).status.reason(), Reason::kCollectionIncomplete);
    EXPECT_EQ(shard.Do(TopologyCommand(complete)).reason(), Reason::kCollectionIncomplete);
  };
  expect_closed();
  EXPECT_EQ(shard.Do(LoadCommand(0, RestoredFile({0}))).reason(), Reason::kTransferPending);
  ASSERT_TRUE(shard.Do(BeginCommand(2)).ok());
  EXPECT_EQ(shard.Do(LoadCommand(1, RestoredFile({1}))).reason(), Reason::kTransferPending);
  ASSERT_TRUE(shard.Do(LoadCommand(0, RestoredFile({0}))).ok());
  shard.Restart();
  expect_closed();
  ASSERT_TRUE(shard.Do(BeginCommand(2)).ok());
  EXPECT_EQ(shard.sm->restore().value().loaded().files(), 1U);
  EXPECT_EQ(shard.sm->restore_schema().spaces_size(), 1);
  ASSERT_TRUE(shard.Do(LoadCommand(1, RestoredFile({1}))).ok());
  EXPECT_TRUE(shard.Do(TopologyCommand(complete)).ok());
  EXPECT_EQ(shard.Get(0, "k"), "old");
  EXPECT_EQ(shard.Get(1, "k"), "old");
}

v1::Control RestoreTableCommand(std::uint64_t first_file, std::uint32_t bucket,
                                std::uint32_t space = 1) {
  v1::Control control;
  v1::RestoreTable& command = *control.mutable_restore_table();
  command = DescribeRestoreLoad(LoadCommand(first_file, RestoredFile({0})).restore(), 1);
  command.mutable_table()->add_keyless_buckets(bucket);
  command.add_spaces(space);
  return control;
}

TEST(Restore, TablesAreCheckedAndTheLastOneCountsOnlyAfterwards) {
  v1::FormRequest form = FormForRestore();
  form.set_format(kTableChunkFormat);
  Shard shard(form);
  ASSERT_TRUE(shard.Do(BeginCommand(2)).ok());
  EXPECT_EQ(shard.Do(RestoreTableCommand(0, 3)).code(), Code::kInvalidArgument);
  EXPECT_EQ(shard.Do(RestoreTableCommand(0, 0, 3)).reason(), Reason::kUnknownSpace);
  v1::Control last = RestoreTableCommand(1, 1);
  EXPECT_EQ(shard.Do(last).reason(), Reason::kTransferPending);
  EXPECT_TRUE(shard.store.tables.empty());

  for (const v1::Control& load : {RestoreTableCommand(0, 0), RestoreTableCommand(0, 0), last}) {
    ASSERT_TRUE(shard.Do(load).ok());
    EXPECT_EQ(shard.sm->restore().value().loaded().files(), 1U);
  }
  last.mutable_restore_table()->clear_table();
  ASSERT_TRUE(shard.Do(last).ok());
  EXPECT_EQ(shard.sm->restore().value().phase(), v1::RestoreState::DONE);
  EXPECT_TRUE(shard.Do(RestoreTableCommand(1, 1)).ok());
  EXPECT_EQ(shard.store.tables.size(), 2U);
}

TEST(Restore, Format5TakesNoTable) {
  Shard shard(FormForRestore());
  ASSERT_TRUE(shard.Do(BeginCommand(2)).ok());
  EXPECT_EQ(shard.Do(RestoreTableCommand(0, 0)).code(), Code::kInvalidArgument);
}

TEST(Restore, ALateStepNeverOverwritesANewWrite) {
  Shard shard(FormForRestore());
  ASSERT_TRUE(shard.Do(BeginCommand(1)).ok());
  ASSERT_TRUE(shard.Do(LoadCommand(0, RestoredFile({0}))).ok());
  ASSERT_TRUE(shard.Do(PutCall(0, "k", "new")).status.ok());
  EXPECT_TRUE(shard.Do(BeginCommand(2)).ok());
  EXPECT_TRUE(shard.Do(LoadCommand(0, RestoredFile({0}))).ok());
  EXPECT_TRUE(shard.Do(LoadCommand(1, RestoredFile({0}))).ok());
  EXPECT_EQ(shard.Get(0, "k"), "new");
}

TEST(Restore, RejectsTheRequestIdsThatTheBackupMayContain) {
  constexpr std::uint64_t kNow = 1'800'000'000'000;
  constexpr std::uint64_t kLimit = 1'200'000;
  // In the second case, the time of the backed-up collection was a day ahead.
  for (const std::uint64_t latest : {kNow + 600'000, kNow + 86'400'000}) {
    v1::FormRequest form = FormForRestore();
    form.set_format(kCollectionTimeFormat);
    Shard shard(form);
    shard.wall_millis = kNow;
    v1::Control begin = BeginCommand(0);
    begin.mutable_restore()->mutable_begin()->set_latest_expiry_micros(latest * 1000);
    ASSERT_TRUE(shard.Do(begin).ok());
    shard.Restart();
    EXPECT_EQ(UnixMillis(shard.sm->collection_time()), std::max(kNow, latest - kLimit));
    EXPECT_EQ(UnixMillis(shard.sm->LatestExpiry()), latest);
    for (const std::uint64_t expiry : {kNow, latest}) {
      const Status status = shard.Do(Expiring(PutCall(0, "k", "v"), 1, expiry)).status;
      EXPECT_EQ(status.reason(), Reason::kRequestExpired);
      EXPECT_EQ(status.hint().number, latest);
    }
    EXPECT_TRUE(shard.Do(Expiring(PutCall(0, "k", "v"), 1, latest + 600'000)).status.ok());
  }
}

TEST(Restore, Format5IgnoresTheLatestExpiryAsOlderProgramsDo) {
  Shard shard(FormForRestore());
  v1::Control begin = BeginCommand(0);
  begin.mutable_restore()->mutable_begin()->set_latest_expiry_micros(1);
  ASSERT_TRUE(shard.Do(begin).ok());
  EXPECT_EQ(shard.sm->expiry_floor(), UnixTime());
}

TEST(Restore, RejectsInvalidRecordsWithoutAnyEffect) {
  Shard shard(FormForRestore());
  ASSERT_TRUE(shard.Do(BeginCommand(2)).ok());
  v1::Control flipped = LoadCommand(0, RestoredFile({0}));
  flipped.mutable_restore()->mutable_load()->mutable_payload()->back() ^= 1;
  std::string metadata;
  AppendChunkRecord({store::MetaKey("state/header"), ""}, &metadata);
  for (const v1::Control& bad :
       {flipped, LoadCommand(0, metadata), LoadCommand(0, "\xff"),
        LoadCommand(0, RestoredFile({0, 3})), LoadCommand(0, RestoredFile({1, 0})),
        LoadCommand(0, RestoredFile({0, 0})), LoadCommand(0, RestoredFile({0}, 3))}) {
    EXPECT_EQ(shard.Do(bad).code(), Code::kInvalidArgument);
  }
  EXPECT_EQ(shard.Get(0, "k"), std::nullopt);
  ASSERT_TRUE(shard.Do(LoadCommand(0, RestoredFile({0}))).ok());
  EXPECT_EQ(shard.Do(LoadCommand(1, RestoredFile({1, 2}))).code(), Code::kInvalidArgument);
  EXPECT_EQ(shard.sm->restore().value().phase(), v1::RestoreState::LOADING);
}

v1::FormRequest FormForSkipping(std::uint32_t bucket_count = kBuckets) {
  v1::FormRequest form = FormForRestore();
  form.set_format(kPackedBackupFormat);
  form.mutable_topology()->set_bucket_count(bucket_count);
  return form;
}

v1::Control WithDamaged(v1::Control load, std::uint32_t first, std::uint32_t last) {
  v1::BucketRange& range = *load.mutable_restore()->mutable_load()->add_damaged();
  range.set_first(first);
  range.set_last(last);
  return load;
}

TEST(Restore, EndsWithoutDamagedFilesAndRemembersTheirBuckets) {
  Shard shard(FormForSkipping());
  ASSERT_TRUE(shard.Do(BeginCommand(3)).ok());
  EXPECT_EQ(shard.Do(WithDamaged(LoadCommand(0, ""), 1, 0)).code(), Code::kInvalidArgument);
  EXPECT_EQ(shard.Do(WithDamaged(LoadCommand(0, ""), 0, kBuckets)).code(), Code::kInvalidArgument);
  ASSERT_TRUE(shard.Do(WithDamaged(LoadCommand(0, ""), 0, 0)).ok());
  ASSERT_TRUE(shard.Do(WithDamaged(LoadCommand(1, ""), 1, 1)).ok());
  shard.Restart();
  ASSERT_TRUE(shard.Do(LoadCommand(2, RestoredFile({2}))).ok());
  const v1::RestoreState state = shard.sm->restore().value();
  EXPECT_EQ(state.phase(), v1::RestoreState::DONE);
  ASSERT_EQ(state.damaged_size(), 1);
  EXPECT_EQ(state.damaged(0).first(), 0U);
  EXPECT_EQ(state.damaged(0).last(), 1U);
  EXPECT_EQ(shard.Get(2, "k"), "old");
}

TEST(Restore, TheListOfDamagedBucketsIsBoundedAndOmitsNone) {
  Shard shard(FormForSkipping(3000));
  ASSERT_TRUE(shard.Do(BeginCommand(1)).ok());
  v1::Control load = LoadCommand(0, "");
  for (std::uint32_t b = 0; b < 3000; b += 2) load = WithDamaged(std::move(load), b, b);
  ASSERT_TRUE(shard.Do(load).ok());
  const v1::RestoreState state = shard.sm->restore().value();
  ASSERT_EQ(state.damaged_size(), 1024);
  EXPECT_EQ(state.damaged(1023).first(), 2046U);
  EXPECT_EQ(state.damaged(1023).last(), 2998U);
}

TEST(Restore, AnEstimatedTotalBindsOnlyTheNumberOfFiles) {
  for (const bool estimated : {false, true}) {
    Shard shard(FormForSkipping());
    v1::Control begin = BeginCommand(1);
    begin.mutable_restore()->mutable_begin()->set_estimated(estimated);
    ASSERT_TRUE(shard.Do(begin).ok());
    shard.Restart();
    v1::Control two_files = LoadCommand(0, RestoredFile({0}));
    two_files.mutable_restore()->mutable_load()->set_files(2);
    EXPECT_EQ(shard.Do(two_files).code(), Code::kInvalidArgument);
    EXPECT_EQ(shard.Do(LoadCommand(0, RestoredFile({0, 1}))).ok(), estimated);
    EXPECT_EQ(shard.sm->CheckRead(RoutingValue(0), Epoch()).ok(), estimated);
  }
}

TEST(Restore, NeedsANewShardOfFormatFiveAndOneBackup) {
  EXPECT_EQ(Shard().Do(BeginCommand(0)).reason(), Reason::kNonEmpty);
  v1::FormRequest older = FormForRestore();
  older.set_format(kFunctionsFormat);
  EXPECT_EQ(StateMachine::FormState(older).status().code(), Code::kInvalidArgument);
  Shard shard(FormForRestore());
  ASSERT_TRUE(shard.Do(BeginCommand(0)).ok());
  EXPECT_EQ(shard.sm->restore().value().phase(), v1::RestoreState::DONE);
  EXPECT_EQ(shard.Do(BeginCommand(0, "second")).reason(), Reason::kNonEmpty);
}

TEST(Restore, ASpaceWithATtlTakesOnlyValuesOfSuchASpace) {
  v1::FormRequest form = FormForRestore();
  form.set_format(kMutateFormat);
  form.mutable_topology()->mutable_spaces(0)->set_default_ttl_millis(0);
  const auto load = [](const std::string& value) {
    std::string payload;
    AppendChunkRecord({store::DataKey(RoutingValue(0), kBuckets, SpaceId(1), "k"), value},
                      &payload);
    return LoadCommand(0, payload);
  };
  const std::string stored = store::EncodeExpiringValue({"v", 1});
  v1::Control begin = BeginCommand(2);
  Shard of_plain_backup(form);
  ASSERT_TRUE(of_plain_backup.Do(begin).ok());
  EXPECT_EQ(of_plain_backup.Do(load(stored)).reason(), Reason::kInvalidCfg);
  EXPECT_EQ(of_plain_backup.Do(RestoreTableCommand(0, 0)).reason(), Reason::kInvalidCfg);

  *begin.mutable_restore()->mutable_begin()->mutable_schema()->add_ttl_spaces() =
      form.topology().spaces(0);
  Shard shard(form);
  ASSERT_TRUE(shard.Do(begin).ok());
  for (const char* value : {"", "short", "a longer text"}) {
    EXPECT_EQ(shard.Do(load(value)).code(), Code::kInvalidArgument) << value;
  }
  const std::string with_period = store::EncodeExpiringValue({"v", 1, 2});
  EXPECT_EQ(shard.Do(load(with_period)).code(), Code::kInvalidArgument);
  EXPECT_TRUE(shard.Do(load(stored)).ok());

  form.mutable_topology()->mutable_spaces(0)->clear_default_ttl_millis();
  Shard plain(form);
  ASSERT_TRUE(plain.Do(begin).ok());
  EXPECT_EQ(plain.Do(load(stored)).reason(), Reason::kInvalidCfg);
}

}  // namespace
}  // namespace etalon::bucket::testing
