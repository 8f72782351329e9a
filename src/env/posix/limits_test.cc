#include "env/posix/limits.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <filesystem>
#include <fstream>
#include <map>

#include "env/posix/testing/temp_dir.h"

namespace etalon {
namespace {

CgroupLimits LimitsWith(const std::string& groups, std::map<std::string, std::string> files) {
  const TempDir root;
  files["../../../proc/self/cgroup"] = groups;
  for (const auto& [name, text] : files) {
    const auto path =
        (std::filesystem::path(root.path()) / "sys/fs/cgroup" / name).lexically_normal();
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << '\n';
  }
  return ReadCgroupLimits(root.path());
}

TEST(CgroupLimitsTest, Version2TakesTheLowestLimitOfAllAncestors) {
  const CgroupLimits limits = LimitsWith("0::/pods/a:b/c", {{"pods/memory.max", "3000"},
                                                            {"pods/cpu.max", "max 100000"},
                                                            {"pods/a:b/memory.high", "2000"},
                                                            {"pods/a:b/cpu.max", "50000 100000"},
                                                            {"pods/a:b/c/memory.max", "max"},
                                                            {"pods/other/memory.max", "1"}});
  EXPECT_EQ(limits.memory_bytes, 2000U);
  EXPECT_EQ(limits.cores, 0.5);
  EXPECT_EQ(UsableCores(limits), 1);
}

TEST(CgroupLimitsTest, Version1InAContainerThatSeesThePathsOfItsHost) {
  const CgroupLimits limits = LimitsWith("4:memory:/docker/x\n2:cpu,cpuacct:/docker/x\n0::/",
                                         {{"memory/memory.limit_in_bytes", "4096"},
                                          {"cpu,cpuacct/cpu.cfs_quota_us", "250000"},
                                          {"cpu,cpuacct/cpu.cfs_period_us", "100000"}});
  EXPECT_EQ(limits.memory_bytes, 4096U);
  EXPECT_EQ(limits.cores, 2.5);
}

TEST(CgroupLimitsTest, Unlimited) {
  const CgroupLimits limits =
      LimitsWith("4:memory:/\n2:cpu:/", {{"memory/memory.limit_in_bytes", "9223372036854771712"},
                                         {"cpu/cpu.cfs_quota_us", "-1"},
                                         {"cpu/cpu.cfs_period_us", "100000"}});
  EXPECT_FALSE(limits.memory_bytes || limits.cores);
  EXPECT_FALSE(ReadCgroupLimits("/nonexistent").memory_bytes);
}

TEST(DescriptorLimitTest, IsRaisedToTheHardLimit) {
  rlimit limit{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &limit), 0);
  limit.rlim_cur = limit.rlim_max - 1;
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &limit), 0);
  EXPECT_EQ(RaiseDescriptorLimit(), limit.rlim_max);
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &limit), 0);
  EXPECT_EQ(limit.rlim_cur, limit.rlim_max);
}

}  // namespace
}  // namespace etalon
