#include "backup/stores/directory_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <string>

#include "backup/stores/files.h"
#include "backup/stores/open_store.h"
#include "env/posix/testing/temp_dir.h"

namespace etalon::backup {
namespace {

namespace fs = std::filesystem;

TEST(DirectoryStore, OnlyCreateMakesTheRoot) {
  const TempDir dir;
  const std::string root = dir.path() + "/a/b";
  EXPECT_EQ(OpenDirectoryStore(root, false).status().code(), Code::kNotFound);
  EXPECT_TRUE(fs::is_empty(dir.path()));
  const auto store = OpenDirectoryStore(root, true);
  ASSERT_TRUE(store.ok());

  // This is how a volume looks after it has been unmounted.
  fs::remove(root);
  EXPECT_EQ((*store)->List("").status().code(), Code::kNotFound);
  EXPECT_EQ((*store)->List("c").status().code(), Code::kNotFound);
  EXPECT_EQ((*store)->Put("c/d", "x").code(), Code::kNotFound);
  EXPECT_FALSE(fs::exists(root));

  std::ofstream(root) << "a file";
  EXPECT_EQ(OpenDirectoryStore(root, true).status().code(), Code::kInvalidArgument);
}

TEST(DirectoryStore, RootWritesAsTheOwnerOfACollection) {
  const TempDir dir;
  const std::string root = dir.path() + "/root";
  const auto store = OpenDirectoryStore(root, true).value();
  fs::create_directory(root + "/c");
  if (::chown(root.c_str(), 1234, 1234) != 0) GTEST_SKIP() << "this needs root";
  ASSERT_EQ(::chown((root + "/c").c_str(), 1234, 1234), 0);
  ASSERT_TRUE(store->Put("c/tags/t", "x").ok());
  for (const auto& entry : fs::recursive_directory_iterator(root)) {
    struct stat info {};
    ASSERT_EQ(::stat(entry.path().c_str(), &info), 0);
    EXPECT_EQ(info.st_uid, 1234U) << entry;
  }
}

TEST(DirectoryStore, ABadSectorIsDamage) {
  EXPECT_EQ(ReadFailure(EIO, "f").code(), Code::kDataLoss);
  EXPECT_NE(ReadFailure(ESTALE, "f").code(), Code::kDataLoss);
}

TEST(DirectoryStore, OnlyTheOwnerHasAccess) {
  const TempDir dir;
  const auto store = OpenDirectoryStore(dir.path() + "/root", true);
  ASSERT_TRUE((*store)->Put("a/b", "x").ok());
  ASSERT_TRUE((*store)->StartUploads()->Add("c/d", "x").ok());
  for (const auto& entry : fs::recursive_directory_iterator(dir.path()))
    EXPECT_EQ(entry.status().permissions() & ~fs::perms::owner_all, fs::perms::none) << entry;
}

TEST(DirectoryStore, HidesThePartialFileOfACrashAndDeletesItOnceItIsOld) {
  const TempDir dir;
  const auto store = OpenDirectoryStore(dir.path(), false);
  ASSERT_TRUE((*store)->Put("a/b", "x").ok());
  const std::string partial = dir.path() + "/a/.etalon-partial-1";
  std::ofstream(partial) << "half";
  EXPECT_EQ((*store)->List("a")->size(), 1U);
  ASSERT_TRUE((*store)->Delete({"a/b"}).ok());
  ASSERT_TRUE(fs::exists(partial));
  fs::last_write_time(partial, fs::last_write_time(partial) - std::chrono::hours(2));
  ASSERT_TRUE((*OpenDirectoryStore(dir.path(), false))->Delete({"a/b"}).ok());
  EXPECT_TRUE(fs::is_empty(dir.path()));
}

TEST(DirectoryStore, DoesNotWaitForANamedPipe) {
  const TempDir dir;
  ASSERT_EQ(::mkfifo((dir.path() + "/pipe").c_str(), 0600), 0);
  EXPECT_EQ((*OpenDirectoryStore(dir.path(), false))->Get("pipe", 9).status().code(),
            Code::kDataLoss);
}

TEST(DirectoryStoreDeathTest, AFailedWriteKeepsTheOldObject) {
  const TempDir dir;
  const auto store = OpenDirectoryStore(dir.path(), false);
  ASSERT_TRUE((*store)->Put("a", "old").ok());
  const auto put_beyond_limit = [&] {
    std::signal(SIGXFSZ, SIG_IGN);
    const rlimit limit{4096, 4096};
    ::setrlimit(RLIMIT_FSIZE, &limit);
    std::fputs((*store)->Put("a", std::string(9000, 'x')).ToString().c_str(), stderr);
    ::_exit(0);
  };
  EXPECT_EXIT(put_beyond_limit(), ::testing::ExitedWithCode(0), "cannot write .*File too large");
  EXPECT_EQ(*(*store)->Get("a", 9), "old");
  fs::remove(dir.path() + "/a");
  EXPECT_TRUE(fs::is_empty(dir.path()));
}

TEST(DirectoryStoreDeathTest, AMissingPermissionIsNotAnEmptyDirectory) {
  const TempDir dir;
  const auto store = OpenDirectoryStore(dir.path(), false);
  fs::permissions(dir.path(), fs::perms::none);
  const auto use_without_privileges = [&] {
    if (::geteuid() == 0 && ::seteuid(65534) != 0) ::_exit(1);
    for (const Status& status : {(*store)->List("a").status(), (*store)->Get("a", 1).status(),
                                 (*store)->Put("a/b", "x"), (*store)->Delete({"a"})}) {
      std::fputs(status.ToString().c_str(), stderr);
      if (status.code() != Code::kPermissionDenied) ::_exit(1);
    }
    ::_exit(0);
  };
  EXPECT_EXIT(use_without_privileges(), ::testing::ExitedWithCode(0), "Permission denied .as user");
  fs::permissions(dir.path(), fs::perms::owner_all);
}

TEST(OpenStore, AMistypedUrlIsNoDirectory) {
  for (const char* location : {"", "s3:/b/p", "s3:b", "S3://b/p", "gs://b", "https://host/b"})
    EXPECT_EQ(OpenStore(location, {}, false).status().code(), Code::kInvalidArgument) << location;
  EXPECT_THAT(OpenStore("bucket/prefix", {.region = "eu-west-1"}, false).status().message(),
              ::testing::HasSubstr("does not start with s3://"));
}

}  // namespace
}  // namespace etalon::backup
