#include "bench/load/clone_directory.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "env/posix/testing/temp_dir.h"

namespace etalon::bench {
namespace {

TEST(CloneDirectory, SharesOnlyTableFiles) {
  namespace fs = std::filesystem;
  const TempDir dir;
  const fs::path from = dir.path() + "/from", to = dir.path() + "/to";
  fs::create_directories(from / "store");
  fs::permissions(from / "store", fs::perms::owner_all);
  fs::create_directory_symlink("store", from / "current");
  std::ofstream(from / "store/1.sst") << "table";
  std::ofstream(from / "1.seg") << "log";

  ASSERT_TRUE(CloneDirectory(from, to).ok());
  EXPECT_TRUE(fs::equivalent(from / "store/1.sst", to / "store/1.sst"));
  EXPECT_FALSE(fs::equivalent(from / "1.seg", to / "1.seg"));
  EXPECT_EQ(fs::file_size(to / "1.seg"), 3u);
  EXPECT_EQ(fs::read_symlink(to / "current").string(), "store");
  EXPECT_EQ(fs::status(to / "store").permissions(), fs::perms::owner_all);
}

TEST(CloneDirectory, FailsWithoutASource) {
  const TempDir dir;
  EXPECT_FALSE(CloneDirectory(dir.path() + "/missing", dir.path() + "/to").ok());
}

}  // namespace
}  // namespace etalon::bench
