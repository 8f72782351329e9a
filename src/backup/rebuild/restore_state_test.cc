#include "backup/rebuild/restore_state.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/format/layout.h"
#include "backup/repository/catalog.h"
#include "backup/testing/modeled_state.h"
#include "engine/bucket/chunk_records.h"
#include "proto/format.h"

namespace etalon::backup {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// A new collection of two shards with one replica each, which follows the rules of RestoreStep.
struct EmptyCollection final : Storages {
  explicit EmptyCollection(const Manifest& source) {
    topology.set_collection(0xdef);
    topology.set_version(1);
    topology.set_bucket_count(source.bucket_count);
    *topology.mutable_spaces() = {source.spaces.begin(), source.spaces.end()};
    for (std::uint32_t i = 0; i < states.size(); ++i) {
      v1::ShardInfo& shard = *topology.add_shards();
      shard.set_uid(i + 1);
      shard.add_replicas()->set_name(std::to_string(i + 1));
      shard.add_initial()->set_first(i * source.bucket_count / 2);
      shard.mutable_initial(0)->set_last((i + 1) * source.bucket_count / 2 - 1);
    }
  }

  std::vector<v1::ReplicaInfo> Seeds() override { return {topology.shards(0).replicas(0)}; }

  Result<v1::InfoResponse> Info(const v1::ReplicaInfo& replica, const v1::InfoRequest&,
                                Duration) override {
    v1::InfoResponse info;
    info.set_formed(true);
    info.set_leader(true);
    info.set_collection(topology.collection());
    info.set_shard(std::stoul(replica.name()));
    info.set_state_version(kMaxFormat);
    info.set_topology_version(topology.version());
    *info.mutable_topology() = topology;
    if (for_restore) *info.mutable_restore() = states.at(info.shard() - 1);
    return info;
  }

  Result<v1::RestoreState> Restore(const v1::ReplicaInfo&, const v1::RestoreRequest& request,
                                   Duration) override {
    if (const auto hook = steps++ == hook_step ? before_step : nullptr) {
      ETALON_RETURN_IF_ERROR(hook());
    }
    const v1::RestoreStep& step = request.step();
    v1::RestoreState& state = states.at(request.shard() - 1);
    if (!state.backup().empty() && state.backup() != step.backup()) {
      return FailedPrecondition(Reason::kNonEmpty, "this shard restores another backup");
    }
    state.set_backup(step.backup());
    v1::RestoreAmount& loaded = *state.mutable_loaded();
    if (step.has_begin()) {
      *state.mutable_total() = step.begin().total();
    } else if (step.load().first_file() == loaded.files()) {
      const auto parsed = bucket::ParseChunkRecords(step.load().payload());
      for (const bucket::ChunkRecord& record : *parsed) records.emplace(record.key, record.value);
      loaded.set_files(loaded.files() + step.load().files());
      loaded.set_records(loaded.records() + parsed->size());
    }
    state.set_phase(loaded.files() == state.total().files() ? v1::RestoreState::DONE
                                                            : v1::RestoreState::LOADING);
    return state;
  }

  static Status Unused() { return Internal("a restore does not make this call"); }
  Result<v1::BucketsInfoResponse> BucketsInfo(const v1::ReplicaInfo&, const v1::BucketsInfoRequest&,
                                              Duration) override {
    return Unused();
  }
  Result<v1::FunctionSet> Functions(const v1::ReplicaInfo&, Duration) override { return Unused(); }
  Result<v1::ReadIndexResponse> ReadIndex(const v1::ReplicaInfo&, const v1::ReadIndexRequest&,
                                          Duration) override {
    return Unused();
  }
  Result<v1::ReadBucketResponse> ReadBucket(const v1::ReplicaInfo&, const v1::ReadBucketRequest&,
                                            Duration) override {
    return Unused();
  }
  Result<v1::JournalResponse> ReadJournal(const v1::ReplicaInfo&, const v1::JournalRequest&,
                                          Duration) override {
    return Unused();
  }
  Result<v1::SalvageResponse> Salvage(const v1::ReplicaInfo&, const v1::SalvageRequest&,
                                      Duration) override {
    return Unused();
  }

  v1::Topology topology;
  bool for_restore = true;
  std::array<v1::RestoreState, 2> states;
  Records records;
  int steps = 0;
  int hook_step = -1;
  std::function<Status()> before_step;
};

// A base, and an archive whose changes touch all buckets but the last.
struct RestoreToTargetTest : ::testing::Test, ModeledState {
  RestoreToTargetTest() {
    for (std::uint64_t value = 0; value < 40; ++value) Apply({.routing_value = value});
    BackUp();
    manifest.cuts = {Position(), Position()};
    objects[Layout(manifest.collection).ManifestOf(manifest.id)] = EncodeManifest(manifest);
    collection.emplace(manifest);
    Seal();
    for (std::uint64_t value = 0; value + 1 < kBuckets; ++value) {
      Write({.routing_value = value, .space = kTtlSpace, .value = "new", .expires_at_millis = 1});
    }
    Write({.kind = v1::JournalChange::DELETE_RANGE, .routing_value = 7, .space = 0});
    Seal();
  }

  v1::WatchPosition Position() {
    v1::WatchPosition position;
    position.set_collection(manifest.collection.value());
    position.add_cursors()->set_shard(1);
    position.mutable_cursors(0)->mutable_history()->set_last_index(indexes[ShardUid(1)]);
    return position;
  }

  void Seal() {
    runtime.Sleep(std::chrono::seconds(30));
    const ArchiveLayout layout(manifest.collection, manifest.deployment);
    ++seals;
    const SealName name{.number = seals, .id = seals, .previous = seals - 1};
    *seal.mutable_from() = seal.has_to() ? seal.to() : Position();
    *seal.mutable_to() = Position();
    *seal.mutable_topology()->mutable_spaces() = collection->topology.spaces();
    seal.set_window(1);
    seal.set_sealed_millis(static_cast<std::uint64_t>(runtime.UnixMillis()));
    seal.clear_segments();
    if (!segment.runs().empty()) {
      objects[layout.SegmentOf(name, 0)] =
          EncodeSegment(std::exchange(segment, {}), seal.add_segments()).value();
    }
    objects[layout.PathOf(name)] = EncodeSeal(seal).value();
  }

  Result<Manifest> Restore() {
    return RestoreToTarget(*collection, store, *work, runtime, options);
  }

  void BeforeStep(int step, std::function<Status()> hook) {
    collection->hook_step = collection->steps + step;
    collection->before_step = std::move(hook);
  }

  void FailAtStep(int step) {
    BeforeStep(step, [] { return InvalidArgument("killed"); });
    ASSERT_THAT(Restore().status().message(), HasSubstr("killed"));
  }

  void PutIntoService() {
    collection->topology.set_complete(true);
    collection->topology.set_version(2);
  }

  std::vector<std::string> Rebuilt(const std::string& part = "") const {
    std::vector<std::string> paths;
    for (const auto& [path, content] : objects) {
      if (path.starts_with("rebuilt/0000000000000def/") && path.find(part) != std::string::npos) {
        paths.push_back(path);
      }
    }
    return paths;
  }

  std::optional<EmptyCollection> collection;
  ObjectStore* work = &store;
  RestoreOptions options{.selector = {.target = RecoveryTarget()}};
  std::uint64_t seals = 0;
  v1::Seal seal;
};

TEST_F(RestoreToTargetTest, RestoresTheStateLeavesNothingBehindAndCanBeRepeated) {
  const MemoryObjectStore::Objects before = objects;
  const Result<Manifest> restored = Restore();
  ASSERT_TRUE(restored.ok()) << restored.status().message();
  EXPECT_EQ(collection->records, Expected());
  EXPECT_EQ(restored->id, manifest.id);
  EXPECT_NE(restored->replay, nullptr);
  EXPECT_EQ(restored->records, model.size());
  EXPECT_FALSE(restored->already_restored);
  EXPECT_THAT(runtime.warnings(), IsEmpty());
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(objects, before);
    const Manifest again = Restore().value();
    EXPECT_TRUE(again.already_restored);
    EXPECT_EQ(again.records, model.size());
    PutIntoService();
  }
}

TEST_F(RestoreToTargetTest, AReadOnlySourceNeedsAWorkStore) {
  store.SetHook([](std::string_view operation, const std::string&) {
    if (operation == "Get" || operation == "List") return OkStatus();
    return Status(Code::kPermissionDenied, Reason::kNone, "read-only");
  });
  EXPECT_THAT(Restore().status().message(), HasSubstr("--work-location"));
  MemoryObjectStore::Objects scratch;
  MemoryObjectStore other(scratch);
  work = &other;
  ASSERT_TRUE(Restore().ok());
  EXPECT_EQ(collection->records, Expected());
  EXPECT_THAT(scratch, IsEmpty());
}

TEST_F(RestoreToTargetTest, RejectsAnUnsuitableCollectionBeforeItWritesAnything) {
  const MemoryObjectStore::Objects before = objects;
  const std::vector<std::pair<std::function<void()>, std::string>> cases = {
      {[this] { collection->topology.set_bucket_count(8); }, "bucketCount"},
      {[this] { collection->topology.mutable_spaces(0)->set_default_ttl_millis(1); }, "`ttl`"},
      {[this] { collection->for_restore = false; }, "only into a new collection"},
      {[this] { PutIntoService(); }, "only into a new collection"}};
  for (const auto& [spoil, text] : cases) {
    collection.emplace(manifest);
    spoil();
    EXPECT_THAT(Restore().status().message(), HasSubstr(text));
    EXPECT_EQ(objects, before);
  }
}

TEST_F(RestoreToTargetTest, ACollectionFromAnOrdinaryBackupIsNotTakenForRestored) {
  ASSERT_TRUE(RestoreToTarget(*collection, store, store, runtime, {}).ok());
  EXPECT_NE(collection->records, Expected());
  EXPECT_EQ(Restore().status().reason(), Reason::kNonEmpty);
}

TEST_F(RestoreToTargetTest, AResumedRestoreKeepsItsStateAndNoListingShowsIt) {
  FailAtStep(1);
  EXPECT_EQ(ListBackups(store)->size(), 1U);
  const Records begun = Expected();
  Write({.key = "later"});
  Seal();

  MemoryObjectStore::Objects nothing;
  MemoryObjectStore wrong(nothing);
  EXPECT_THAT(RestoreToTarget(*collection, store, wrong, runtime, options).status().message(),
              HasSubstr("first options"));
  ASSERT_TRUE(Restore().ok());
  EXPECT_EQ(collection->records, begun);
  EXPECT_THAT(runtime.warnings(), Contains(HasSubstr("continues with that state")));
  EXPECT_THAT(Rebuilt(), IsEmpty());
}

TEST_F(RestoreToTargetTest, AttemptsThatLoadNothingShareTheirDataFiles) {
  FailAtStep(0);
  const std::size_t files = Rebuilt("/data/").size();
  FailAtStep(0);
  EXPECT_EQ(Rebuilt("/data/").size(), files + 2) << "only the index and its copy are new";
}

// The other run either stops after its first step, or finishes.
TEST_F(RestoreToTargetTest, ARunThatIsOvertakenAtAnyMomentEndsWithOneWholeState) {
  for (const bool finishes : {false, true}) {
    for (int moment = 0, operations = 1; moment < operations; ++moment) {
      SCOPED_TRACE(moment);
      const MemoryObjectStore::Objects before = objects;
      collection.emplace(manifest);
      MemoryObjectStore other(objects);
      operations = 0;
      store.SetHook([&](std::string_view, const std::string&) {
        if (operations++ != moment) return OkStatus();
        if (!finishes) BeforeStep(1, [] { return InvalidArgument("killed"); });
        const Status outcome =
            RestoreToTarget(*collection, other, other, runtime, options).status();
        EXPECT_TRUE(outcome.ok() || !finishes) << outcome.message();
        collection->hook_step = -1;
        return OkStatus();
      });
      const Status restored = Restore().status();
      ASSERT_TRUE(restored.ok()) << restored.message();
      ASSERT_EQ(collection->records, Expected());
      ASSERT_EQ(objects, before);
    }
  }
}

TEST_F(RestoreToTargetTest, ARestoreCanBeRepeatedAfterAnyFailureOfTheStore) {
  for (int moment = 0, operations = 0; operations >= moment; ++moment) {
    SCOPED_TRACE(moment);
    collection.emplace(manifest);
    operations = 0;
    store.SetHook([&](std::string_view, const std::string&) {
      return operations++ < moment ? OkStatus() : Unavailable(Reason::kNone, "down");
    });
    const Status first = Restore().status();
    ASSERT_TRUE(first.ok() ? collection->records == Expected() : first.code() == Code::kUnavailable)
        << first.message();
    store.SetHook(nullptr);
    ASSERT_TRUE(Restore().ok());
    ASSERT_EQ(collection->records, Expected());
    ASSERT_THAT(Rebuilt(), IsEmpty());
  }
}

TEST_F(RestoreToTargetTest, ADamagedSegmentFailsBeforeAnythingIsLoaded) {
  objects.at(ArchiveLayout(manifest.collection, 0).SegmentOf({2, 2, 1}, 0)).back() ^= 1;
  options.skip_damaged = true;
  EXPECT_EQ(Restore().status().code(), Code::kDataLoss);
  EXPECT_EQ(collection->steps, 0);
}

TEST_F(RestoreToTargetTest, EveryCallNamesTheBucketsOfSkippedFiles) {
  const DataFile file = BucketsOf(ReadIndex(store, manifest).value())[0].files.back();
  objects.erase(Layout(manifest.collection).PathOf(file));
  Gaps skipped;
  skipped.AddDamaged(file.places.first_bucket(), file.places.last_bucket());
  EXPECT_THAT(Restore().status().message(), HasSubstr("--skip-damaged"));
  options.skip_damaged = true;
  EXPECT_EQ(Restore().value().gaps, skipped);
  EXPECT_EQ(collection->records.size(), model.size() - file.records);
  EXPECT_THAT(Rebuilt("/data/"), IsEmpty());
  PutIntoService();
  EXPECT_EQ(Restore().value().gaps, skipped);
}

TEST_F(RestoreToTargetTest, OnlyARebuildThatWasUnusedForADayIsDeleted) {
  objects["rebuilt/notes/readme"] = "not ours";
  const MemoryObjectStore::Objects before = objects;
  for (const int step : {1, 0}) {
    FailAtStep(step);
    const std::vector<std::string> needed = Rebuilt();
    runtime.Sleep(std::chrono::hours(23));
    ASSERT_TRUE(DeleteUnusedRebuilds(store, runtime).ok());
    ASSERT_EQ(Rebuilt(), needed);
  }
  runtime.Sleep(std::chrono::hours(2));
  ASSERT_TRUE(DeleteUnusedRebuilds(store, runtime).ok());
  EXPECT_EQ(objects, before);
}

TEST_F(RestoreToTargetTest, ARebuildInProgressIsNotDeleted) {
  MemoryObjectStore other(objects);
  store.SetHook(
      [&](std::string_view, const std::string&) { return DeleteUnusedRebuilds(other, runtime); });
  ASSERT_TRUE(Restore().ok());
  EXPECT_EQ(collection->records, Expected());
}

}  // namespace
}  // namespace etalon::backup
