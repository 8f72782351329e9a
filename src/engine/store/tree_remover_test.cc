#include "engine/store/tree_remover.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <string>
#include <utility>

#include "env/sim/world.h"

namespace etalon::store {
namespace {

class TreeRemoverTest : public ::testing::Test {
 protected:
  static constexpr std::size_t kFiles = 50;

  TreeRemoverTest() {
    DiskJob job{DiskOp::MakeDir("old/below")};
    for (std::size_t i = 0; i < kFiles; ++i) {
      job.push_back(DiskOp::Write("old/below/" + std::to_string(i), 0, "bytes"));
    }
    RunJob(std::move(job));
    remover_.Remove("old");
    EXPECT_TRUE(world_.RunUntil([&] { return Files() < kFiles; }, std::chrono::seconds(1)));
  }
  void RunJob(DiskJob job) {
    bool done = false;
    env_.disk.Submit(std::move(job), [&](const Status&) { done = true; });
    EXPECT_TRUE(world_.RunUntil([&] { return done; }, std::chrono::seconds(1)));
  }
  std::size_t Files() { return world_.disk("n").Files().size(); }

  sim::SimWorld world_{1};
  Env env_ = world_.AddNode("n");
  TreeRemover remover_{env_.disk};
};

TEST_F(TreeRemoverTest, AnotherJobWaitsForOneFileOnly) {
  RunJob({DiskOp::SyncDir("")});
  EXPECT_GE(Files(), kFiles - 2);
  world_.RunFor(std::chrono::seconds(1));
  EXPECT_TRUE(env_.disk.List("")->empty());
}

TEST_F(TreeRemoverTest, ACancelledDirectoryCanBeUsedAgain) {
  remover_.Cancel("old");
  RunJob({});
  const std::size_t left = Files();
  world_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(Files(), left);
}

}  // namespace
}  // namespace etalon::store
