#include "operator/platform/local/directory_secret_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <thread>

#include "env/posix/testing/temp_dir.h"
#include "operator/platform/local/files.h"

namespace etalon::controller {
namespace {

class DirectorySecretStoreTest : public ::testing::Test {
 protected:
  Result<StoredSecret> Get(const std::string& name) {
    Result<StoredSecret> out = Internal("no callback");
    store_.Get(name, [&](Result<StoredSecret> got) { out = std::move(got); });
    return out;
  }
  Result<std::string> Put(const std::string& name, const security::Files& files,
                          const std::string& version) {
    Result<std::string> out = Internal("no callback");
    store_.Put(name, files, version, [&](Result<std::string> got) { out = std::move(got); });
    return out;
  }
  Status Delete(const std::string& name, const std::string& version) {
    Status out = Internal("no callback");
    store_.Delete(name, version, [&](Status got) { out = std::move(got); });
    return out;
  }

  const TempDir dir_;
  const std::string root_ = dir_.path() + "/secrets";
  DirectorySecretStore store_{root_};
};

TEST_F(DirectorySecretStoreTest, ReplacesAllFilesAndKeepsThemPrivate) {
  namespace fs = std::filesystem;
  EXPECT_EQ(Get("a").value(), StoredSecret());
  EXPECT_FALSE(fs::exists(root_));
  const std::string first = Put("a", {{"password", "old"}, {"empty", ""}}, "").value();
  const security::Files files = {{"tls.key", std::string("k\0y", 3)}, {"empty", ""}};
  const std::string second = Put("a", files, first).value();
  EXPECT_EQ(Get("a").value(), (StoredSecret{StoredSecret::kOurs, files, second}));

  EXPECT_EQ(fs::status(root_).permissions(), fs::perms::owner_all);
  for (const fs::directory_entry& entry : fs::recursive_directory_iterator(root_)) {
    EXPECT_NE(entry.path().filename(), "password");
    EXPECT_EQ(entry.status().permissions(), entry.is_directory()
                                                ? fs::perms::owner_all
                                                : fs::perms::owner_read | fs::perms::owner_write)
        << entry.path();
  }
  EXPECT_FALSE(Put("a", {}, first).ok());
  EXPECT_FALSE(Put("a", {}, "").ok());
  EXPECT_FALSE(Delete("a", first).ok());
  EXPECT_TRUE(Delete("a", second).ok());
  EXPECT_TRUE(Delete("a", second).ok());
  EXPECT_TRUE(fs::is_empty(root_));
}

TEST_F(DirectorySecretStoreTest, NeverChangesWhatItDidNotCreate) {
  ASSERT_TRUE(MakeDirs(root_ + "/theirs").ok());
  ASSERT_TRUE(ReplaceFile(root_ + "/theirs/ca.crt", "text").ok());
  const StoredSecret theirs = Get("theirs").value();
  EXPECT_EQ(theirs.owner, StoredSecret::kForeign);
  EXPECT_FALSE(Put("theirs", {}, theirs.version).ok());
  EXPECT_FALSE(Delete("theirs", theirs.version).ok());
  EXPECT_EQ(ReadFile(root_ + "/theirs/ca.crt").value(), "text");

  // What cannot be read is not reported as absent.
  ASSERT_TRUE(ReplaceFile(root_ + "/file", "text").ok());
  std::filesystem::create_symlink("unmounted", root_ + "/link");
  for (const char* name : {"file", "link"}) {
    EXPECT_FALSE(Get(name).ok());
    EXPECT_FALSE(Put(name, {}, "").ok());
  }
}

TEST_F(DirectorySecretStoreTest, RepairsEditsByHand) {
  const security::Files files = {{"ca.crt", "ca"}, {"tls.key", "key"}, {"tls.crt", "leaf"}};
  const std::string written = Put("a", files, "").value();
  ASSERT_TRUE(WritePrivateFile(root_ + "/a/ca.crt", "edited in place").ok());
  ASSERT_TRUE(ReplaceFile(root_ + "/a/tls.key", "replaced by an editor").ok());
  std::filesystem::remove(root_ + "/a/tls.crt");
  const StoredSecret edited = Get("a").value();
  EXPECT_NE(edited.version, written);
  ASSERT_TRUE(Put("a", files, edited.version).ok());
  EXPECT_EQ(security::ReadFiles(root_ + "/a").value(), files);
}

TEST_F(DirectorySecretStoreTest, ReadersSeeOneVersionAtATime) {
  const auto files = [](int number) {
    return security::Files{{"tls.crt", std::to_string(number)},
                           {"tls.key", std::to_string(number)}};
  };
  std::string version = Put("a", files(0), "").value();
  std::atomic<int> reads = 0;
  std::jthread reader([&](const std::stop_token& stop) {
    for (; !stop.stop_requested(); ++reads) {
      security::Files read = security::ReadFiles(root_ + "/a").value();
      EXPECT_NE(read["tls.crt"], "");
      EXPECT_EQ(read["tls.crt"], read["tls.key"]);
    }
  });
  for (int number = 1; number <= 30; ++number) {
    version = Put("a", files(number), version).value();
    const int before = reads;
    // A read only starts again a few times, so it must not overlap several changes.
    while (reads < before + 2) std::this_thread::yield();
  }
}

}  // namespace
}  // namespace etalon::controller
