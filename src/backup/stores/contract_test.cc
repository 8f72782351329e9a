// The contract of ObjectStore. The S3 instances use the real rclone and a real server.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "backup/stores/content_cipher.h"
#include "backup/stores/open_store.h"
#include "backup/stores/testing/s3_server.h"

namespace etalon::backup {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class StoreContract : public ::testing::TestWithParam<std::string> {
 protected:
  void SetUp() override {
    const std::string odd = "/-a b,c:d'e\"f*[g]{h}#%20+&=?\\/\xC3\xBC\xE4\xB8\xAD";
    std::string location = dir_.path() + odd + "/";
    if (GetParam().ends_with("S3")) {
      ASSERT_NO_FATAL_FAILURE(server_.emplace().Start());
      location = std::string("s3://") + S3Server::kBucket + odd;
    }
    S3Options options = server_ ? server_->options() : S3Options();
    if (Encrypted()) {
      options.encryption_key_file = dir_.path() + "/key";
      std::ofstream(options.encryption_key_file) << "yMnKy8zNzs/Q0dLT1NXW19jZ2tvc3d7f4OHi4+Tl5uc=";
    }
    auto store = OpenStore(location, options, /*create=*/true);
    ASSERT_EQ(store.status().ToString(), "OK");
    store_ = *std::move(store);
  }

  static bool Encrypted() { return GetParam().starts_with("Encrypted"); }

  // Returns "NAME/" for a directory and "NAME=SIZE" for an object.
  std::vector<std::string> Listed(const std::string& directory) {
    const auto objects = store_->List(directory);
    if (!objects.ok()) return {objects.status().ToString()};
    std::vector<std::string> lines;
    for (const ObjectInfo& object : *objects)
      lines.push_back(object.name +
                      (object.is_directory ? "/" : "=" + std::to_string(object.size)));
    return lines;
  }

  static std::string Shown(const Result<std::string>& bytes) {
    return bytes.ok() ? *bytes : std::string(CodeName(bytes.status().code()));
  }

  TempDir dir_;
  std::optional<S3Server> server_;
  std::unique_ptr<ObjectStore> store_;
};

TEST_P(StoreContract, PutsListsGetsAndDeletes) {
  EXPECT_THAT(Listed(""), IsEmpty());
  const std::string binary("\0\xFF\r\n", 4);
  ASSERT_EQ(store_->Put("a/b/ x;#*.json", "old").ToString(), "OK");
  ASSERT_EQ(store_->Put("a/b/ x;#*.json", binary).ToString(), "OK");
  ASSERT_EQ(store_->Put("a/empty", "").ToString(), "OK");
  EXPECT_THAT(Listed(""), ElementsAre("a/"));
  EXPECT_THAT(Listed("a"), ElementsAre("b/", "empty=0"));
  EXPECT_THAT(Listed("a/b"), ElementsAre(" x;#*.json=4"));
  EXPECT_THAT(Listed("a/missing"), IsEmpty());

  EXPECT_EQ(Shown(store_->Get("a/b/ x;#*.json", 4)), binary);
  EXPECT_EQ(Shown(store_->Get("a/b/ x;#*.json", 3)), "DATA_LOSS");
  EXPECT_EQ(Shown(store_->Get("a/empty", 0)), "");
  EXPECT_EQ(Shown(store_->Get("a/b", 9)), "NOT_FOUND");
  EXPECT_EQ(Shown(store_->Get("c/missing", 9)), "NOT_FOUND");

  EXPECT_EQ(store_->Delete({}).ToString(), "OK");
  EXPECT_EQ(store_->Delete({"c/missing"}).ToString(), "OK");
  EXPECT_EQ(store_->Delete({"a/b/ x;#*.json", "a/missing"}).ToString(), "OK");
  EXPECT_THAT(Listed("a"), ElementsAre("empty=0"));
  EXPECT_EQ(store_->Delete({"a/empty"}).ToString(), "OK");
  EXPECT_THAT(Listed(""), IsEmpty());
}

TEST_P(StoreContract, ATouchedObjectIsListedAndTakesNoSpace) {
  ASSERT_EQ(store_->Touch("a/touched").ToString(), "OK");
  EXPECT_THAT(Listed("a"), ElementsAre("touched=0"));
  for (const auto& entry : std::filesystem::recursive_directory_iterator(dir_.path())) {
    EXPECT_TRUE(entry.path().filename() != "touched" || entry.file_size() == 0);
  }
}

TEST_P(StoreContract, VisitsOnlyTheObjectsOfOneDirectory) {
  for (const char* path : {"a/ x;#*", "a/y", "a/nested/z", "ab/z"}) {
    ASSERT_EQ(store_->Put(path, "12").ToString(), "OK");
  }
  std::set<std::string> visited;
  const auto visit = [&visited](const ObjectInfo& object) {
    visited.insert(object.name + "=" + std::to_string(object.size));
    return OkStatus();
  };
  EXPECT_EQ(store_->ForEachObject("missing", visit).ToString(), "OK");
  EXPECT_EQ(store_->ForEachObject("a", visit).ToString(), "OK");
  EXPECT_THAT(visited, ElementsAre(" x;#*=2", "y=2"));
  const auto fail = [](const ObjectInfo&) { return ResourceExhausted("full"); };
  EXPECT_EQ(store_->ForEachObject("a", fail).code(), Code::kResourceExhausted);
}

TEST_P(StoreContract, AWriteWhoseSourceFailsKeepsThePreviousObject) {
  ASSERT_EQ(store_->Put("a/x", "old").ToString(), "OK");
  const Status written = store_->Write("a/x", [](const ByteSink& sink) {
    ETALON_RETURN_IF_ERROR(sink("half"));
    return ResourceExhausted("full");
  });
  EXPECT_EQ(written.code(), Code::kResourceExhausted);
  EXPECT_EQ(Shown(store_->Get("a/x", 9)), "old");
}

TEST_P(StoreContract, RejectsPathsThatLeaveTheRoot) {
  for (const char* path : {"", "/a", "a/", "../a", "a/../../b", "a//b", "./a", "a\nb", "\xFF"}) {
    SCOPED_TRACE(path);
    EXPECT_EQ(store_->Put(path, "x").code(), Code::kInvalidArgument);
    EXPECT_EQ(store_->Get(path, 1).status().code(), Code::kInvalidArgument);
    EXPECT_EQ(store_->Delete({path}).code(), Code::kInvalidArgument);
    const auto uploads = store_->StartUploads();
    EXPECT_EQ(uploads->Add(path, "x").code(), Code::kInvalidArgument);
    EXPECT_EQ(uploads->Add("valid", "x").code(), Code::kInvalidArgument);
    EXPECT_EQ(uploads->Finish().code(), Code::kInvalidArgument);
  }
  EXPECT_EQ(store_->List("..").status().code(), Code::kInvalidArgument);
}

TEST_P(StoreContract, TransfersMoreThanOneBatch) {
  constexpr std::size_t kObjects = 260;
  constexpr std::size_t kThreads = 3;
  const auto content = [](std::size_t i) {
    return std::string(i < 17 ? 4u << 20 : i, static_cast<char>(i)) + std::to_string(i);
  };
  std::vector<ObjectInfo> objects;
  std::vector<std::string> paths;
  for (std::size_t i = 0; i < kObjects; ++i) {
    paths.push_back("data/" + std::to_string(i % 2) + "/" + std::to_string(i));
    objects.push_back({paths.back(), content(i).size()});
  }
  const auto uploads = store_->StartUploads();
  std::vector<std::thread> threads;
  threads.reserve(kThreads);
  for (std::size_t first = 0; first < kThreads; ++first) {
    threads.emplace_back([&, first] {
      for (std::size_t i = first; i < kObjects; i += kThreads)
        EXPECT_EQ(uploads->Add(paths[i], content(i)).ToString(), "OK");
    });
  }
  for (std::thread& thread : threads) thread.join();
  ASSERT_EQ(uploads->Finish().ToString(), "OK");
  EXPECT_EQ(Listed("data/1").size(), kObjects / 2);

  const auto downloads = store_->StartDownloads(objects);
  for (std::size_t i = 0; i < kObjects; ++i)
    ASSERT_TRUE(Shown(downloads->Next()) == content(i)) << i;
  EXPECT_EQ(store_->Delete(paths).ToString(), "OK");
  EXPECT_THAT(Listed(""), IsEmpty());
}

TEST_P(StoreContract, DownloadsContinueAfterMissingAndOversizedObjects) {
  const auto uploads = store_->StartUploads();
  ASSERT_EQ(uploads->Add("d/small", "small").ToString(), "OK");
  ASSERT_EQ(uploads->Add("d/huge", std::string(12u << 20, 'x')).ToString(), "OK");
  ASSERT_EQ(uploads->Finish().ToString(), "OK");
  const auto downloads = store_->StartDownloads(
      {{"d/small", 5}, {"d/missing", 5}, {"d/huge", 5}, {"d/small", 4}, {"d/small", 6}});
  EXPECT_EQ(Shown(downloads->Next()), "small");
  EXPECT_EQ(Shown(downloads->Next()), "NOT_FOUND");
  const std::string stored = std::to_string(Encrypted() ? EncryptedSize(12582912) : 12582912);
  EXPECT_THAT(downloads->Next().status().ToString(), HasSubstr("d/huge has " + stored + " bytes"));
  EXPECT_EQ(Shown(downloads->Next()), "DATA_LOSS");
  EXPECT_EQ(Shown(downloads->Next()), "small");
  EXPECT_EQ(store_->StartUploads()->Finish().ToString(), "OK");
}

INSTANTIATE_TEST_SUITE_P(Directory, StoreContract,
                         ::testing::Values("Directory", "EncryptedDirectory"));
INSTANTIATE_TEST_SUITE_P(RealS3, StoreContract, ::testing::Values("S3", "EncryptedS3"));

}  // namespace
}  // namespace etalon::backup
