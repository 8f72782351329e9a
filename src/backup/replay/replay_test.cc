#include "backup/replay/replay.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/export/backup_reader.h"
#include "backup/format/layout.h"
#include "backup/repository/catalog.h"
#include "backup/repository/tags.h"
#include "backup/testing/modeled_state.h"
#include "common/random.h"
#include "engine/bucket/chunk_records.h"

namespace etalon::backup {
namespace {

using Change = v1::JournalChange;

// It checks the promises of a sink too.
Replay::Sink CollectInto(Records* records) {
  return [records](const std::string& payload) {
    EXPECT_FALSE(payload.empty());
    EXPECT_LE(payload.size(), kMaxDataFileBytes);
    const auto parsed = bucket::ParseChunkRecords(payload);
    for (const bucket::ChunkRecord& record : parsed.value()) {
      EXPECT_TRUE(records->empty() || records->rbegin()->first < record.key);
      records->emplace(record.key, record.value);
    }
    return OkStatus();
  };
}

Result<Records> ReadPast(ModeledState& past, bool skip_damaged = false) {
  Records records;
  BackupReader reader(past.store, past.runtime, past.manifest);
  const Status read = reader.Read(PlaceSet::All(), skip_damaged, CollectInto(&records)).status();
  if (read.ok()) return records;
  EXPECT_THAT(records, ::testing::IsEmpty());
  return read;
}

PlaceSet PlacesOfBuckets(std::uint32_t first, std::uint32_t count) {
  PlaceSet places;
  places.Add(PlacesOf(BucketId{0, first}, ModeledState::kBuckets, count));
  return places;
}

TestChange RandomChange(Random& random, std::uint64_t routing_value) {
  const std::array<std::optional<std::string>, 4> owners = {std::nullopt, "", "a", "ab"};
  const std::array<std::string, 7> keys = {
      "", std::string(1, '\0'), "a", std::string("a\0", 2), "b", "\xff", "\xff\xff"};
  TestChange change{
      .routing_value = routing_value,
      .sharding_key = owners.at(random.Below(owners.size())),
      .space = static_cast<std::uint16_t>(random.Between(1, ModeledState::kLastSpace)),
      .key = keys.at(random.Below(keys.size()))};
  if (random.Chance(1, 6)) {
    change.kind = Change::DELETE_RANGE;
    change.value = keys.at(random.Below(keys.size()));
    if (random.Chance(1, 8)) change = {change.kind, routing_value, change.sharding_key, 0};
    return change;
  }
  change.removes_keyless = change.sharding_key && random.Chance(1, 3);
  if (random.Chance(1, 4)) {
    change.kind = random.Chance(1, 2) ? Change::DELETE : Change::EXPIRED;
    return change;
  }
  if (random.Chance(7, 8)) change.value = std::to_string(random.Next());
  if (change.space == ModeledState::kTtlSpace) change.expires_at_millis = random.Below(3);
  return change;
}

// The base has some of the archived changes already, and each shard's last ones are left out.
void WriteRandomHistory(Random& random, ModeledState* past) {
  const std::uint64_t values = random.Between(1, 14);
  for (int i = 0; i < 200; ++i) past->Apply(RandomChange(random, random.Below(values)));
  const std::uint64_t steps = random.Between(1, 300);
  const std::uint64_t backup_step = random.Below(steps);
  for (std::uint64_t step = 0; step < steps; ++step) {
    if (step == backup_step) past->BackUp(/*packed=*/random.Chance(1, 2));
    const std::uint64_t value = random.Below(values);
    const ShardUid shard(1 + value % 3);
    if (step > backup_step && random.Chance(1, 100)) {
      past->plan->last_indexes.emplace(shard, past->indexes[shard]);
    }
    std::vector<TestChange> changes(random.Between(1, 3));
    for (TestChange& change : changes) {
      change = RandomChange(random, value);
      if (!past->plan->last_indexes.contains(shard)) past->Apply(change);
    }
    past->Archive(changes, shard);
    if (random.Chance(1, 40)) past->EndSegment();
  }
  past->EndSegment();
  if (random.Chance(3, 4)) return;
  past->plan->dropped_spaces = {SpaceId(1)};
  past->manifest.spaces.erase(past->manifest.spaces.begin());
  std::erase_if(past->model, [](const auto& record) { return std::get<2>(record.first) == 1; });
}

TEST(ReplayTest, MatchesTheModelWhateverTheSizeOfTheRuns) {
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    ModeledState past;
    WriteRandomHistory(random, &past);
    ASSERT_EQ(ReadPast(past).value(), past.Expected());

    const OverlayLimits limits{.memory_bytes = std::size_t{1} << random.Between(7, 14),
                               .block_bytes = random.Between(1, 300),
                               .fan_in = random.Between(2, 5)};
    const auto replay = Replay::Load(past.store, past.runtime, past.manifest, PlacesOfBuckets(0, 5),
                                     OkStatus, limits)
                            .value();
    Manifest base = past.manifest;
    base.replay = nullptr;
    BackupReader reader(past.store, past.runtime, base);
    for (const PlaceSet& places : {PlacesOfBuckets(0, 5), PlacesOfBuckets(1, 2)}) {
      const auto read = [&](const Replay::Sink& sink) {
        return reader.Read(places, /*skip_damaged=*/false, sink).status();
      };
      Records records;
      ASSERT_TRUE(replay->Merge(places, read, CollectInto(&records)).ok());
      ASSERT_EQ(records, past.Expected(places));
    }
  }
}

TEST(ReplayTest, AnExpiredPutHidesTheValueThatItReplaced) {
  ModeledState past;
  past.Apply({.space = ModeledState::kTtlSpace, .value = "for ever"});
  past.BackUp();
  past.Write({.space = ModeledState::kTtlSpace, .value = "brief", .expires_at_millis = 1});
  past.EndSegment();
  EXPECT_THAT(ReadPast(past).value(), ::testing::ElementsAre(::testing::Pair(
                                          ::testing::_, store::EncodeExpiringValue({"brief", 1}))));
}

TEST(ReplayTest, HugeRecordsFitIntoThePayloads) {
  ModeledState past;
  const std::string huge(1U << 20U, 'x');
  past.Apply({.sharding_key = huge, .key = "0", .value = huge});
  past.BackUp();
  for (const char* key : {"1", "2", "3", "4"}) {
    past.Write({.sharding_key = huge, .key = key + huge, .value = huge});
  }
  past.Write({.kind = Change::DELETE_RANGE, .sharding_key = huge, .key = "2", .value = "3" + huge});
  past.EndSegment();
  ASSERT_EQ(past.model.size(), 4U);
  EXPECT_TRUE(ReadPast(past).value() == past.Expected());
}

TEST(ReplayTest, WithoutSegmentsItDropsSpacesOfTheBase) {
  ModeledState past;
  past.Apply({.space = 1});
  const Records kept = past.Expected();
  past.Apply({.space = 3});
  past.BackUp();
  past.plan->dropped_spaces = {SpaceId(3)};
  EXPECT_EQ(ReadPast(past).value(), kept);
}

TEST(ReplayTest, RejectsChangesThatItCannotInterpret) {
  const std::vector<std::pair<TestChange, Reason>> cases = {
      {{.space = 4}, Reason::kUnknownSpace},
      {{.space = 0}, Reason::kUnknownSpace},
      {{.space = 0xffff}, Reason::kCorrupt},
      {{.kind = static_cast<Change::Kind>(9)}, Reason::kNewerFormat}};
  for (const auto& [change, reason] : cases) {
    ModeledState past;
    past.Apply({});
    past.BackUp();
    past.Archive({change});
    past.EndSegment();
    EXPECT_EQ(ReadPast(past).status().reason(), reason);
    past.plan->last_indexes[ShardUid(1)] = 0;
    EXPECT_EQ(ReadPast(past).value(), past.Expected());
  }
}

// It has two records in each bucket: one from the base, and one from a segment of its own.
struct ReplayReaderTest : ::testing::Test, ModeledState {
  ReplayReaderTest() {
    for (std::uint64_t value = 0; value < kBuckets; ++value) Apply({.routing_value = value});
    BackUp(/*packed=*/false);
    for (std::uint64_t value = 0; value < kBuckets; ++value) {
      Write({.routing_value = value, .key = "new", .value = std::string(1000, 'v')});
      EndSegment();
    }
  }

  void OnSegment(const std::function<void()>& act) {
    store.SetHook([act](std::string_view /*operation*/, const std::string& path) {
      if (path.starts_with("segments/")) act();
      return OkStatus();
    });
  }
};

TEST_F(ReplayReaderTest, ADamagedSegmentFailsBeforeTheFirstRecordAndIsNeverSkipped) {
  const std::string& path = plan->segments.back().path;
  const std::string whole = objects.at(path);
  for (const std::string& damaged : {whole.substr(1), whole + "x", std::string()}) {
    objects[path] = damaged;
    if (damaged.empty()) objects.erase(path);
    const Status failure = ReadPast(*this, /*skip_damaged=*/true).status();
    EXPECT_EQ(failure.code(), Code::kDataLoss);
    EXPECT_THAT(failure.message(), ::testing::AllOf(::testing::HasSubstr(path),
                                                    ::testing::HasSubstr("earlier times")));
  }
}

TEST_F(ReplayReaderTest, ASkippedFileOfTheBaseKeepsTheChangesInItsBucket) {
  const DataFile file = BucketsOf(ReadIndex(store, manifest).value())[2].files[0];
  objects.erase(Layout(manifest.collection).PathOf(file));
  Apply({.kind = Change::DELETE, .routing_value = 2});
  Records records;
  BackupReader reader(store, runtime, manifest);
  EXPECT_EQ(reader.FindDamage(PlaceSet::All(), DamageSearch::kMarksAndSizes)->buckets,
            std::set<std::uint32_t>{2});
  EXPECT_EQ(reader.Read(PlaceSet::All(), /*skip_damaged=*/true, CollectInto(&records))->damaged,
            std::set<std::uint32_t>{2});
  EXPECT_EQ(records, Expected());
}

TEST_F(ReplayReaderTest, ReplaysAgainOnlyForOtherPlaces) {
  std::size_t downloads = 0;
  OnSegment([&downloads] { ++downloads; });
  BackupReader reader(store, runtime, manifest);
  for (const PlaceSet& places : {PlacesOfBuckets(1, 3), PlacesOfBuckets(2, 1), PlaceSet::All()}) {
    Records records;
    ASSERT_TRUE(reader.Read(places, /*skip_damaged=*/false, CollectInto(&records)).ok());
    EXPECT_EQ(records, Expected(places));
    const SizeBounds size = reader.SizeOf(places).value();
    EXPECT_GT(size.most, records.size() / 2 * 1000);
    EXPECT_LT(size.most, records.size() / 2 * 1100);
  }
  EXPECT_EQ(downloads, 2 * plan->segments.size());
}

TEST_F(ReplayReaderTest, ALongReplayKeepsItsBaseInUse) {
  OnSegment([this] {
    runtime.Sleep(std::chrono::hours(10));
    const std::vector<Tag> tags = ListTags(store, Layout(manifest.collection)).value();
    ASSERT_EQ(tags.size(), 1U);
    EXPECT_TRUE(tags[0].Protects(runtime.UnixMillis()));
  });
  EXPECT_EQ(ReadPast(*this).value(), Expected());
}

TEST_F(ReplayReaderTest, ReportsProgressAndCanBeInterrupted) {
  struct Impatient : FakeRuntime {
    void OnProgress(const Progress& progress) override { last = progress; }
    Status Interrupted() const override {
      return last.records < 3 ? OkStatus() : Status(Code::kCancelled, Reason::kNone, "stop");
    }
    Progress last;
  } impatient;
  EXPECT_EQ(BackupReader(store, impatient, manifest).LoadChanges(PlaceSet::All()).code(),
            Code::kCancelled);
  EXPECT_NEAR(impatient.last.fraction, 0.5, 0.01);
}

}  // namespace
}  // namespace etalon::backup
