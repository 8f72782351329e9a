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

}  // namespace
}  // namespace etalon::storage::testing
