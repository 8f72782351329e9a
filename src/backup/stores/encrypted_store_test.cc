#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <limits>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/stores/content_cipher.h"
#include "backup/stores/directory_store.h"
#include "backup/stores/encryption_key.h"
#include "backup/stores/open_store.h"
#include "env/posix/testing/temp_dir.h"
#include "security/crypto.h"

namespace etalon::backup {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class EncryptionTest : public ::testing::Test {
 protected:
  static constexpr const char* kKey = "yMnKy8zNzs/Q0dLT1NXW19jZ2tvc3d7f4OHi4+Tl5uc=";
  static constexpr const char* kOtherKey = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
  static constexpr std::uint64_t kAnySize = std::numeric_limits<std::uint64_t>::max();

  std::string KeyFile(const std::string& content) const {
    std::ofstream(keys_.path() + "/key") << content;
    return keys_.path() + "/key";
  }

  // An empty key means none.
  Result<std::unique_ptr<ObjectStore>> Open(const std::string& key) const {
    return OpenStore(dir_.path(), {.encryption_key_file = key.empty() ? "" : KeyFile(key)}, false);
  }

  void ExpectRejected(const std::string& key, const std::string& why) const {
    EXPECT_THAT(Open(key).status().ToString(),
                AllOf(StartsWith("FAILED_PRECONDITION"), HasSubstr(why)));
  }

  static std::string Content(ObjectStore& store, const std::string& path) {
    const Result<std::string> bytes = store.Get(path, kAnySize);
    return bytes.ok() ? *bytes : bytes.status().ToString();
  }

  TempDir keys_;
  TempDir dir_;
  const std::string tree_ = "encrypted-v1-d39410f315b1644e/";
  std::unique_ptr<ObjectStore> raw_ = *OpenDirectoryStore(dir_.path(), false);
  std::unique_ptr<ObjectStore> store_ = *Open(kKey);
};

// A separate program made these values from the description in the manual.
TEST_F(EncryptionTest, ReadsTheDocumentedFormat) {
  const std::string name = security::Sha256Hex("records") + ".zst";
  const std::string stored =
      tree_ +
      "d/9a28678ce0f9f9734766bc200cc5960dbf260e53898bb10d82a3e0123a941fa92968d84ff9edf07d.zst";
  const auto bytes =
      security::Base64Decode("1QHst4nLeAb0VbKJKgibnqJJtuU9de9hBJUxmAG6msjV0QCXmLGDhrBt39vMpXSD");
  ASSERT_TRUE(raw_->Put(stored, *bytes).ok());
  EXPECT_EQ(Content(*store_, "d/" + name), "records");
  EXPECT_EQ(store_->List("d")->at(0).name, name);
  EXPECT_EQ(EncryptedSize(65535), 24U + 65535 + 17);
  EXPECT_EQ(EncryptedSize(65536), 24U + 65536 + 17 + 17);

  ASSERT_TRUE(store_->Put("d/" + name, "records").ok());
  EXPECT_THAT(*raw_->Get(stored, kAnySize), AllOf(Not(*bytes), Not(HasSubstr("records"))));
  EXPECT_EQ(store_->StartUploads()->Adopt("d/" + name).ToString(), "OK");
  ASSERT_TRUE(store_->Delete({"d/" + name}).ok());
  EXPECT_EQ(store_->StartUploads()->Adopt("d/" + name).code(), Code::kNotFound);

  const std::string foreign = std::string(80, 'a') + ".zst";
  ASSERT_TRUE(raw_->Put(tree_ + "d/" + foreign, "x").ok());
  EXPECT_EQ(store_->List("d")->at(0).name, foreign);
}

TEST_F(EncryptionTest, KeepsContentAndSizeAroundMessageBoundaries) {
  for (const std::size_t size : {1U, 65535U, 65536U, 65537U, 131072U, 1100000U}) {
    SCOPED_TRACE(size);
    std::string content;
    while (content.size() < size) content += std::to_string(content.size());
    content.resize(size);
    const auto in_pieces = [&](const ByteSink& sink) {
      for (std::size_t at = 0; at < size; at += 999) {
        ETALON_RETURN_IF_ERROR(sink(std::string_view(content).substr(at, 999)));
      }
      return OkStatus();
    };
    ASSERT_TRUE(store_->Write("x", in_pieces).ok());
    EXPECT_TRUE(Content(*store_, "x") == content);
    EXPECT_EQ(store_->List("")->at(0).size, size);
    EXPECT_TRUE(store_->Get("x", size).ok());
    EXPECT_EQ(store_->Get("x", size - 1).status().code(), Code::kDataLoss);
  }
  const auto full = [](std::string_view) { return ResourceExhausted("full"); };
  EXPECT_EQ(store_->Read("x", kAnySize, full).code(), Code::kResourceExhausted);
}

TEST_F(EncryptionTest, TruncatedAlteredAndSwappedObjectsAreDataLoss) {
  constexpr std::size_t kSealed = 65536 + 17;
  const std::string content(131072, 'x');
  ASSERT_TRUE(store_->Put("a/x", content).ok());
  ASSERT_TRUE(store_->Put("b/x", content).ok());
  const std::string good = Content(*raw_, tree_ + "a/x");
  std::vector<std::string> damaged = {good + "x", content, Content(*raw_, tree_ + "b/x"),
                                      std::string(good).erase(24, kSealed)};
  for (const std::size_t at :
       std::vector<std::size_t>{0, 23, 24, 41, 24 + kSealed, good.size() - 17, good.size() - 1}) {
    damaged.push_back(good.substr(0, at));
    damaged.emplace_back(good)[at] ^= 1;
    EXPECT_LT(DecryptedSize(at), content.size());
  }
  for (const std::string& bytes : damaged) {
    std::ofstream(dir_.path() + "/" + tree_ + "a/x") << bytes;
    EXPECT_THAT(store_->Get("a/x", kAnySize).status().ToString(),
                AllOf(StartsWith("DATA_LOSS"), HasSubstr(tree_ + "a/x")));
    const auto downloads = store_->StartDownloads({{"a/x", kAnySize}, {"b/x", content.size()}});
    EXPECT_EQ(downloads->Next().status().code(), Code::kDataLoss);
    EXPECT_TRUE(downloads->Next().ok());
  }
}

TEST_F(EncryptionTest, AWrongOrMissingKeyIsNoDamage) {
  ASSERT_TRUE(store_->Put("00000000000000ab/x", "x").ok());
  ExpectRejected("", "no encryption key is given");
  ExpectRejected(kOtherKey, "encrypted with another key");
  EXPECT_THAT(OpenStore(dir_.path() + "/" + tree_, {}, false).status().message(),
              HasSubstr("use its parent"));
  std::filesystem::rename(dir_.path() + "/" + tree_,
                          dir_.path() + "/encrypted-v2-d39410f315b1644e");
  ExpectRejected(kKey, "newer etalonctl");
}

TEST_F(EncryptionTest, OnlyUnencryptedBackupsExcludeAKey) {
  for (const char* path : {"lost+found/x", "encrypted-volumes/x", "README"}) {
    ASSERT_TRUE(raw_->Put(path, "x").ok());
  }
  EXPECT_TRUE(Open(kKey).ok());
  ASSERT_TRUE(raw_->Put("00000000000000ab/x", "x").ok());
  ExpectRejected(kKey, "has unencrypted backups");
  EXPECT_TRUE(Open("").ok());
}

TEST_F(EncryptionTest, ACopyWithoutTheKeysDirectoryIsNotCalledUnencrypted) {
  const std::string path = "00000000000000ab/data/b/" + security::Sha256Hex("x") + ".zst";
  ASSERT_TRUE(store_->Put(path, "x").ok());
  const std::string inside = dir_.path() + "/" + tree_ + "00000000000000ab";
  const std::string outside = dir_.path() + "/00000000000000ab";
  std::filesystem::rename(inside, outside);
  std::filesystem::remove(dir_.path() + "/" + tree_);
  ExpectRejected(kKey, "lacks their directory encrypted-v1-d39410f315b1644e;");
  ExpectRejected(kOtherKey, "encrypted with another key");

  std::filesystem::create_directory(dir_.path() + "/" + tree_);
  std::filesystem::rename(outside, inside);
  EXPECT_EQ(Content(**Open(kKey), path), "x");
}

TEST_F(EncryptionTest, FirstBackupsMayRace) {
  const auto same = *Open(kKey);
  const auto other = *Open(kOtherKey);
  ASSERT_TRUE(store_->Put("00000000000000ab/x", "first").ok());
  ASSERT_TRUE(same->Put("00000000000000ab/y", "same").ok());
  ASSERT_TRUE(other->Put("00000000000000ab/x", "other").ok());
  ASSERT_TRUE(raw_->Put("00000000000000ab/x", "version 0.2.0").ok());
  EXPECT_EQ(Content(**Open(kKey), "00000000000000ab/x"), "first");
  EXPECT_EQ(Content(**Open(kKey), "00000000000000ab/y"), "same");
  EXPECT_EQ(Content(**Open(kOtherKey), "00000000000000ab/x"), "other");
  ExpectRejected("", "move them elsewhere");
}

TEST_F(EncryptionTest, ReadsKeysAsEditorsSaveThem) {
  const std::string key = kKey;
  std::string utf16 = "\xFF\xFE";
  for (const char c : key + "\r\n") utf16 += {c, '\0'};
  for (const std::string& saved : {key + "\n", "\n " + key + " \r\n\r\n", "\xEF\xBB\xBF" + key,
                                   utf16, std::string(key).insert(20, "\r\n")}) {
    const Result<EncryptionKey> read = ReadEncryptionKey(KeyFile(saved));
    ASSERT_EQ(read.status().ToString(), "OK");
    EXPECT_EQ(read->id, "d39410f315b1644e");
  }
}

TEST_F(EncryptionTest, RejectsBadKeysBeforeCreatingAnything) {
  const std::string key = kKey;
  const std::string location = dir_.path() + "/new";
  const auto expect_failure = [&](const std::string& file, const std::string& why) {
    EXPECT_THAT(
        OpenStore(location, {.encryption_key_file = file}, true).status().ToString(),
        AllOf(StartsWith("INVALID_ARGUMENT"), HasSubstr(why), Not(HasSubstr(key.substr(4, 8)))));
  };
  const std::map<std::string, std::string> causes = {
      {"", "is empty"},
      {" \r\n", "is empty"},
      {key.substr(0, 40), "has only 30 bytes"},
      {std::string(44, 'A'), "is not random"},
      {"a long sentence that somebody can remember is not a random key", "is not Base64"},
      {key + "\n" + kOtherKey, "is not Base64"},
      {"\xC3\xBC" + key.substr(2), "is not Base64"},
      {*security::Base64Decode(key), "is not Base64"},
      {std::string(5000, 'A'), "is larger"}};
  for (const auto& [saved, why] : causes) expect_failure(KeyFile(saved), why);
  expect_failure(keys_.path() + "/missing", "No such file");
  expect_failure(keys_.path(), "Is a directory");
  EXPECT_FALSE(std::filesystem::exists(location));
}

}  // namespace
}  // namespace etalon::backup
