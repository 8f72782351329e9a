#include "storage/node/membership/bootstrap.h"

#include <gtest/gtest.h>

#include <chrono>

#include "storage/node/testing/files_world.h"

namespace etalon::storage::testing {
namespace {

TEST(Bootstrap, IsDurableAndIdempotentForTheSameMembersInAnyOrder) {
  FilesWorld world;
  v1::FormRequest request = FilesWorld::TwoMembers();
  ASSERT_TRUE(world.Form(request).ok());
  EXPECT_TRUE(world.process->shard_runs);
  EXPECT_FALSE(world.process->bootstrap.running());
  world.Restart();
  EXPECT_EQ(world.StoredHeader().members_size(), 2);
  request.mutable_members()->SwapElements(0, 1);
  EXPECT_TRUE(world.Form(request).ok());
  request.mutable_members(0)->set_member(3);
  EXPECT_EQ(world.Form(request).reason(), Reason::kNonEmpty);
}

TEST(Bootstrap, ARejectedRequestLeavesTheDiskBlank) {
  FilesWorld world;
  v1::FormRequest foreign = FilesWorld::TwoMembers();
  foreign.set_shard(bucket::testing::kB.value());
  EXPECT_EQ(world.Form(foreign).reason(), Reason::kForeignDisk);
  v1::FormRequest other_disk = FilesWorld::TwoMembers();
  other_disk.mutable_members(0)->set_member(9);
  EXPECT_EQ(world.Form(other_disk).code(), Code::kInvalidArgument);
  world.process->bootstrap.Start(FilesWorld::TwoMembers(), false, world.Done());
  EXPECT_EQ(world.Await().reason(), Reason::kNonEmpty);
  EXPECT_TRUE(world.Form(FilesWorld::TwoMembers()).ok());
}

TEST(Bootstrap, APowerCutAtAnyPointLeavesNothingOrIsResumed) {
  int resumed = 0;
  bool finished = false;
  for (int events = 0; !finished; ++events) {
    ASSERT_LT(events, 1000);
    FilesWorld world;
    world.process->bootstrap.Start(FilesWorld::TwoMembers(), true, world.Done());
    int left = events;
    world.sim.RunUntil([&] { return world.finished() || left-- == 0; }, std::chrono::seconds(10));
    finished = world.finished();
    world.Restart();
    EXPECT_TRUE(world.process->shard_runs) << events;
    const bool stored = ReadWhole(world.process->env.disk, kFormFile).ok();
    EXPECT_EQ(world.StoredHeader().members_size(), stored ? 2 : 0) << events;
    if (stored && !finished) ++resumed;
  }
  EXPECT_GT(resumed, 2);
}

TEST(Bootstrap, AFailedSyncIsReportedAndFatal) {
  FilesWorld world;
  world.sim.RunFor(std::chrono::seconds(1));
  world.sim.disk("n").FailSync();
  EXPECT_EQ(world.Form(FilesWorld::TwoMembers()).code(), Code::kDataLoss);
  EXPECT_EQ(world.process->fatal.code(), Code::kDataLoss);
}

}  // namespace
}  // namespace etalon::storage::testing
