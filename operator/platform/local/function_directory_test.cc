#include "operator/platform/local/function_directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "env/posix/testing/temp_dir.h"
#include "operator/platform/local/records.h"
#include "operator/platform/local/status_file.h"

namespace etalon::controller {
namespace {

using ::testing::HasSubstr;

class FunctionDirectoryTest : public ::testing::Test {
 protected:
  FunctionDirectoryTest() { std::filesystem::create_directory(lua_); }

  void Put(const std::string& name, const std::string& text) const {
    std::ofstream(lua_ / name, std::ios::binary) << text;
  }
  // "name=source;" for each module, or the error.
  std::string Current() const {
    const FunctionSource& source = *directory_.source();
    if (!source.reason.empty()) return source.reason + ": " + source.message;
    std::string out;
    for (const v1::FunctionModule& module : source.functions.modules())
      out += module.name() + "=" + module.source() + ";";
    return out;
  }
  std::string Settled() {
    directory_.Poll("lua");
    directory_.Poll("lua");
    return Current();
  }

  TempDir dir_;
  const std::filesystem::path lua_ = dir_.path() + "/lua";
  FunctionDirectory directory_{dir_.path() + "/orders.yaml"};
};

TEST_F(FunctionDirectoryTest, ReadsOnlyModules) {
  for (const char* name : {".hidden.lua", "#a.lua", "a.lua~", ".a.lua.swp", "README.md", ".lua"})
    Put(name, "ignored");
  std::filesystem::create_symlink("nowhere", lua_ / ".#a.lua");
  Put("a.lua", "\xff\r\n");
  Put("empty.lua", "");
  std::filesystem::create_symlink("README.md", lua_ / "link.lua");
  EXPECT_TRUE(directory_.Poll("lua"));
  EXPECT_EQ(Current(), "a=\xff\r\n;empty=;link=ignored;");
  EXPECT_FALSE(directory_.Poll("lua"));
  EXPECT_TRUE(directory_.Poll(lua_.string())) << "an absolute path";
  EXPECT_EQ(directory_.source()->functions.modules_size(), 3);
  EXPECT_TRUE(directory_.Poll(""));
  EXPECT_EQ(directory_.source(), nullptr);
}

TEST_F(FunctionDirectoryTest, AnEditCountsOnceItHasSettled) {
  Put("a.lua", "old");
  ASSERT_TRUE(directory_.Poll("lua"));
  for (const char* text : {"", "ne", "newer"}) {
    Put("a.lua", text);
    EXPECT_FALSE(directory_.Poll("lua")) << text;
    EXPECT_EQ(Current(), "a=old;");
  }
  EXPECT_TRUE(directory_.Poll("lua"));
  EXPECT_EQ(Current(), "a=newer;");
  std::filesystem::remove(lua_ / "a.lua");
  EXPECT_EQ(Settled(), "");
}

TEST_F(FunctionDirectoryTest, WhatCannotBeReadIsNamed) {
  ASSERT_EQ(::mkfifo((lua_ / "a.lua").c_str(), 0600), 0);
  EXPECT_EQ(Settled(), "SourceUnreadable: " + lua_.string() + "/a.lua is not a regular file");
  EXPECT_FALSE(directory_.Poll("lua")) << "the same error is no change";
  std::filesystem::remove(lua_ / "a.lua");
  std::filesystem::create_symlink("nowhere", lua_ / "a.lua");
  EXPECT_THAT(Settled(), HasSubstr("a.lua cannot be read: No such file"));
  std::filesystem::remove_all(lua_);
  EXPECT_EQ(Settled(), "SourceMissing: the directory " + lua_.string() + " does not exist");
  std::ofstream(lua_) << "a file";
  EXPECT_THAT(Settled(), HasSubstr("lua cannot be read: Not a directory"));
}

TEST_F(FunctionDirectoryTest, AHugeFileIsRejectedUnread) {
  Put("a.lua", "");
  std::filesystem::resize_file(lua_ / "a.lua", std::uintmax_t{1} << 36);
  EXPECT_THAT(Settled(), HasSubstr("SourceTooLarge: the modules have 68719476736 bytes"));
}

TEST_F(FunctionDirectoryTest, TheStatusTakesAFileNameThatIsNotUtf8) {
  std::filesystem::create_directory(lua_ / "\xff.lua");
  Report report;
  report.functions_version = 7;
  report.conditions.push_back({"FunctionsReady", ConditionStatus::kFalse, "", Settled(), {}});
  const std::string status = StatusJson(report, {});
  EXPECT_THAT(status, HasSubstr("\xef\xbf\xbd.lua is not a regular file"));
  EXPECT_THAT(status, HasSubstr("\"functionsVersion\": 7"));
}

TEST(LocalFunctionRecords, OnlyTheNewestSettingsWithModulesAreKept) {
  const TempDir dir;
  auto records = Records::Open(dir.path(), 1);
  ASSERT_TRUE(records.ok());
  v1::Settings settings;
  for (std::uint64_t version = 1; version <= 20; ++version) {
    settings.set_version(version);
    if (version == 2) settings.mutable_functions()->add_modules()->set_source("\xff");
    ASSERT_TRUE(records->AddSettings(settings).ok());
  }
  EXPECT_EQ(records->settings().size(), 6U);
  const auto reopened = Records::Open(dir.path(), 1);
  ASSERT_TRUE(reopened.ok());
  EXPECT_EQ(reopened->settings().size(), 6U);
  EXPECT_EQ(reopened->settings().at(20).functions().modules(0).source(), "\xff");
}

}  // namespace
}  // namespace etalon::controller
