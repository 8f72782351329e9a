#include "operator/platform/local/manifest_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "env/posix/testing/temp_dir.h"
#include "operator/platform/local/files.h"
#include "operator/platform/local/records.h"

namespace etalon::controller {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::string Text(int shards, int buckets) {
  return "apiVersion: sharding.etalon.dev/v1alpha1\nkind: ShardedCollection\nmetadata: {name: "
         "orders}\nspec:\n"
         "  version: 0.2.0\n  shardBy: {field: f, type: Int64, hash: Murmur3}\n  shardNum: " +
         std::to_string(shards) + "\n  bucketCount: " + std::to_string(buckets) + "\n";
}

class ManifestFileTest : public ::testing::Test {
 protected:
  void Edit(const std::string& text) { ASSERT_TRUE(ReplaceFile(path_, text).ok()); }
  TempDir dir_;
  const std::string path_ = dir_.path() + "/m.yaml";
  ManifestFile file_{path_, dir_.path()};
};

TEST_F(ManifestFileTest, IsFollowed) {
  EXPECT_TRUE(file_.Poll());
  EXPECT_THAT(file_.errors(),
              ElementsAre(HasSubstr("m.yaml:1: the manifest cannot be read: No such file")));
  EXPECT_FALSE(file_.Poll());
  Edit(Text(2, 64));
  EXPECT_TRUE(file_.Poll());
  EXPECT_EQ(file_.spec()->shard_num, 2u);
  EXPECT_THAT(file_.errors(), IsEmpty());
  EXPECT_FALSE(file_.Poll());
  Edit(Text(3, 64));
  EXPECT_TRUE(file_.Poll());
  EXPECT_EQ(file_.spec()->shard_num, 3u);
}

TEST_F(ManifestFileTest, ABadOneLeavesTheOldOneInForce) {
  Edit(Text(2, 64));
  file_.Poll();
  Edit(Text(0, 64));
  EXPECT_TRUE(file_.Poll());
  EXPECT_EQ(file_.spec()->shard_num, 2u);
  EXPECT_THAT(file_.errors(), ElementsAre(HasSubstr(path_ + ":7: spec.shardNum")));
  Edit(Text(3, 128));
  EXPECT_TRUE(file_.Poll());
  EXPECT_EQ(file_.spec()->shard_num, 2u);
  EXPECT_THAT(file_.errors(), ElementsAre(HasSubstr("spec.bucketCount: is fixed")));
}

TEST_F(ManifestFileTest, WhatIsFixedIsRememberedOverARestart) {
  Edit(Text(2, 64));
  file_.Poll();
  Edit(Text(2, 128));
  ManifestFile again(path_, dir_.path());
  EXPECT_TRUE(again.Poll());
  EXPECT_EQ(again.spec()->bucket_count, 64u);
  EXPECT_THAT(again.errors(), ElementsAre(HasSubstr("spec.bucketCount: is fixed")));
}

TEST_F(ManifestFileTest, OneThatCannotBeReadIsSaidAndTheAcceptedOneIsInForce) {
  Edit(Text(2, 64));
  file_.Poll();
  std::filesystem::remove(path_);
  std::filesystem::create_directory(path_);
  ManifestFile again(path_, dir_.path());
  EXPECT_TRUE(again.Poll());
  EXPECT_EQ(again.spec()->shard_num, 2u);
  EXPECT_THAT(again.errors(), ElementsAre(HasSubstr("cannot be read")));
  EXPECT_FALSE(again.Poll());
  std::filesystem::remove(path_);
  Edit(Text(3, 64));
  EXPECT_TRUE(again.Poll());
  EXPECT_EQ(again.spec()->shard_num, 3u);
  EXPECT_THAT(again.errors(), IsEmpty());
}

TEST_F(ManifestFileTest, OneThatCannotBeKeptIsTriedAgain) {
  const std::string accepted = dir_.path() + "/accepted.yaml";
  std::filesystem::create_directories(accepted + "/in the way");
  Edit(Text(2, 64));
  EXPECT_TRUE(file_.Poll());
  EXPECT_FALSE(file_.spec().has_value());
  EXPECT_THAT(file_.errors(), ElementsAre(HasSubstr("cannot be saved")));
  EXPECT_FALSE(file_.Poll()) << "no news";
  std::filesystem::remove_all(accepted);
  EXPECT_TRUE(file_.Poll());
  EXPECT_EQ(file_.spec()->shard_num, 2u);
  EXPECT_THAT(file_.errors(), IsEmpty());
}

TEST_F(ManifestFileTest, ADryRunReportsTheSameErrorsAndWritesNothing) {
  Edit(Text(2, 64));
  EXPECT_THAT(CheckManifestFile(path_, dir_.path()), IsEmpty());
  EXPECT_FALSE(std::filesystem::exists(dir_.path() + "/accepted.yaml"));
  file_.Poll();
  Edit(Text(2, 128));
  file_.Poll();
  EXPECT_THAT(file_.errors(), ElementsAre(HasSubstr(path_ + ":8: spec.bucketCount")));
  EXPECT_EQ(CheckManifestFile(path_, dir_.path()), file_.errors());
  EXPECT_THAT(CheckManifestFile(path_, ""), IsEmpty());
  EXPECT_THAT(CheckManifestFile("/dev/zero", ""), ElementsAre(HasSubstr("is too large")));
}

TEST_F(ManifestFileTest, WhatAnEarlierReleaseAcceptedStaysInForceAndCanBeChanged) {
  const std::string typo = "  storage: {resources: {requets: {cpu: 0.5}}}\n";
  Edit(Text(2, 64) + typo);
  EXPECT_THAT(CheckManifestFile(path_, dir_.path()),
              ElementsAre(HasSubstr(path_ + ":9: spec.storage.resources.requets: unknown field")));
  ASSERT_TRUE(ReplaceFile(dir_.path() + "/accepted.yaml", Text(2, 64) + typo).ok());
  Edit(Text(3, 64) + typo);
  file_.Poll();
  EXPECT_THAT(file_.errors(), IsEmpty());
  EXPECT_EQ(file_.spec()->shard_num, 3u);
  std::vector<std::string> warnings;
  EXPECT_THAT(CheckManifestFile(path_, dir_.path(), &warnings), IsEmpty());
  EXPECT_THAT(warnings, ElementsAre(HasSubstr("no effect on the local platform: spec.storage"),
                                    HasSubstr("requets: unknown field")));
  EXPECT_EQ(WarningsOf(*file_.spec()), warnings);
}

TEST_F(ManifestFileTest, RestoreFromComesBackOnlyToARestoredCollection) {
  Edit(Text(2, 64));
  file_.Poll();
  Edit(Text(2, 64) + "  restoreFrom: {}\n");
  EXPECT_THAT(CheckManifestFile(path_, dir_.path()), ElementsAre(HasSubstr("only at creation")));
  ASSERT_TRUE(Records::Open(dir_.path(), 1)->AddRestored().ok());
  EXPECT_THAT(CheckManifestFile(path_, dir_.path()), IsEmpty());
}

TEST_F(ManifestFileTest, MoreShardsThanBucketsOnlyAfterCreation) {
  Edit(Text(5, 4));
  file_.Poll();
  EXPECT_FALSE(file_.spec().has_value());
  Edit(Text(4, 4));
  file_.Poll();
  Edit(Text(8, 4));
  file_.Poll();
  EXPECT_EQ(file_.spec()->shard_num, 8u);
}

}  // namespace
}  // namespace etalon::controller
