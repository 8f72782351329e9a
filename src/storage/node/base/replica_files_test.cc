// A process is killed before a sync, and the power fails after the next one has started.
#include "storage/node/base/replica_files.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>

#include "engine/consensus/base.h"
#include "storage/node/testing/files_world.h"

namespace etalon::storage::testing {
namespace {

// What a power loss keeps depends on the seed.
constexpr std::uint64_t kPowerLossSeeds = 16;

void KillAndStart(FilesWorld& world) {
  world.process.reset();
  world.sim.Crash("n", sim::CrashKind::kProcess);
  world.process = std::make_unique<FilesProcess>(world.sim.Restart("n"));
  world.sim.RunFor(std::chrono::seconds(1));
}

TEST(ReplicaFiles, TheGenerationThatAStartFindsSurvivesAPowerLoss) {
  for (std::uint64_t seed = 1; seed <= kPowerLossSeeds; ++seed) {
    FilesWorld world(seed);
    const auto has_pointer = [&] { return world.sim.disk("n").Size("store/CURRENT").ok(); };
    world.process->bootstrap.Start(FilesWorld::TwoMembers(), true, world.Done());
    ASSERT_TRUE(world.sim.RunUntil(has_pointer, std::chrono::seconds(1)));
    KillAndStart(world);
    world.process.reset();
    world.sim.Crash("n");
    EXPECT_TRUE(has_pointer()) << seed;
  }
}

TEST(ReplicaFiles, ASnapshotBecomesCurrentOnlyOnceItsLogRecordIsDurable) {
  for (std::uint64_t seed = 1; seed <= kPowerLossSeeds; ++seed) {
    FilesWorld world(seed);
    consensus::Snapshot base = consensus::FirstBase({{MemberId(1)}, {}});
    base.name = "g-received";
    world.process->files.stores().CreateFresh(
        base.name, [&](const Result<store::Store*>& fresh) { (*fresh)->Checkpoint(world.Done()); });
    ASSERT_TRUE(world.Await().ok());
    ASSERT_TRUE(
        consensus::WriteBase(world.process->files.log(), base, base.term, world.Done()).ok());
    const auto written = [&] {
      const auto head = world.sim.disk("n").Read("log/" + log::SegmentName(1), 0, 4096);
      return head.ok() && head->find(base.name) != std::string::npos;
    };
    ASSERT_TRUE(world.sim.RunUntil(written, std::chrono::seconds(1)));
    KillAndStart(world);
    world.Restart();
    EXPECT_EQ(world.process->files.stores().CurrentName(), base.name) << seed;
    EXPECT_TRUE(world.process->files.log().recovered().snapshot.has_value()) << seed;
  }
}

// The generation that the log names is still there, as after a crash during its removal.
TEST(ReplicaFiles, TheLaterOfASnapshotAndARebuildBecomesCurrent) {
  for (const std::uint64_t rebuilt_at : {9, 10}) {
    FilesWorld world;
    store::StoreSet& stores = world.process->files.stores();
    const auto create = [&](const std::string& name) {
      stores.CreateFresh(
          name, [&](const Result<store::Store*>& fresh) { (*fresh)->Checkpoint(world.Done()); });
      world.sim.RunFor(std::chrono::seconds(1));
    };
    const std::string rebuilt = RebuiltGeneration(LogIndex(rebuilt_at), 1);
    create(rebuilt);
    stores.Activate(rebuilt, world.Done());
    ASSERT_TRUE(world.Await().ok());
    consensus::Snapshot base = consensus::FirstBase({{MemberId(1)}, {}});
    base.index = LogIndex(10);
    base.name = "g-received";
    create(base.name);
    ASSERT_TRUE(
        consensus::WriteBase(world.process->files.log(), base, base.term, world.Done()).ok());
    ASSERT_TRUE(world.Await().ok());
    world.Restart();
    EXPECT_EQ(world.process->files.stores().CurrentName(), rebuilt_at == 10 ? rebuilt : base.name);
  }
}

}  // namespace
}  // namespace etalon::storage::testing
