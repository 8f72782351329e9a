#include <gtest/gtest.h>
#include <unistd.h>
#include <zlib.h>

#include <filesystem>
#include <string>

#include "ctl/platform.h"

namespace etalon::ctl {
namespace {

TEST(LocalPlatform, ReadsCompressedEndpoints) {
  const std::string dir = ::testing::TempDir() + "endpoints-" + std::to_string(::getpid());
  const std::string path = dir + "/endpoints.json";
  std::filesystem::create_directories(dir);
  gzFile file = gzopen(path.c_str(), "wb");
  ASSERT_NE(file, nullptr);
  gzputs(file, R"({"storages": [{"name": "orders-shard-0-0", "shard": "shard-0"}]})");
  ASSERT_EQ(gzclose(file), Z_OK);

  const auto platform = OpenLocalPlatform(dir);
  ASSERT_TRUE(platform.ok()) << platform.status().ToString();
  const Result<Processes> processes = (*platform)->ListProcesses();
  ASSERT_EQ(processes->replicas.size(), 1u);
  EXPECT_EQ(processes->replicas[0].name, "orders-shard-0-0");

  std::filesystem::resize_file(path, std::filesystem::file_size(path) - 4);
  EXPECT_EQ(OpenLocalPlatform(dir).status().code(), Code::kDataLoss);
  std::filesystem::remove_all(dir);
}

}  // namespace
}  // namespace etalon::ctl
