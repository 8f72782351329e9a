#include "backup/format/index.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "backup/format/data_files.h"
#include "backup/repository/catalog.h"
#include "backup/testing/backups.h"
#include "backup/testing/memory_object_store.h"
#include "security/crypto.h"

namespace etalon::backup {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

Result<Index> DecodeBuckets(const std::vector<BucketId>& ids) {
  std::string text;
  for (const BucketId id : ids) text += (text.empty() ? "" : "\n") + EncodeBucket({.bucket = id});
  return Index::Decode(SourceOf(text), 2, "name");
}

TEST(Index, MustCoverEveryRoutingValueOnce) {
  EXPECT_THAT(BucketsOf(DecodeBuckets({{1, 3}, {0, 0}, {1, 1}}).value()),
              ElementsAre(BucketCopy{.bucket = {0, 0}}, BucketCopy{.bucket = {1, 1}},
                          BucketCopy{.bucket = {1, 3}}));
  EXPECT_THAT(DecodeBuckets({{0, 0}, {1, 1}}).status().message(), HasSubstr("bucket 1 is missing"));
  EXPECT_THAT(DecodeBuckets({{0, 0}, {0, 1}, {1, 3}}).status().message(),
              HasSubstr("listed twice"));
  EXPECT_EQ(DecodeBuckets({}).status().message(), "the index name is invalid: bucket 0 is missing");
}

class StoredIndex : public ::testing::Test {
 protected:
  void Store(const ByteSource& text) {
    manifest_.index = WriteLargeFile(store_, layout_, manifest_.id, text, 0).value();
  }

  // Returns what it has stored.
  std::vector<BucketCopy> StoreBuckets(std::uint32_t count, std::uint64_t files) {
    manifest_.bucket_count = count;
    Index index(count);
    std::vector<BucketCopy> buckets;
    for (std::uint32_t number = 0; number < count; ++number) {
      BucketCopy& copy = buckets.emplace_back(BucketCopy{.bucket = {0, number}});
      while (copy.files.size() < files) {
        const std::string content = std::to_string(number * files + copy.files.size());
        copy.files.push_back({.backup = manifest_.id, .sha256 = security::Sha256Hex(content)});
      }
      EXPECT_TRUE(index.Add(copy).ok());
    }
    Store([&index](const ByteSink& sink) { return index.Encode(sink); });
    EXPECT_EQ(manifest_.index.bytes, index.encoded_bytes());
    return buckets;
  }

  std::string& Stored() { return objects_.at(layout_.PathOf(manifest_.index)); }
  std::string Fault() { return ReadIndex(store_, manifest_).status().message(); }

  Manifest manifest_{.id = NewBackupId(0, 1), .collection = CollectionId(7), .bucket_count = 1};
  const Layout layout_{manifest_.collection};
  MemoryObjectStore::Objects objects_;
  MemoryObjectStore store_{objects_};
};

TEST_F(StoredIndex, MayBeLargerThanEveryBuffer) {
  // Each line is longer than a block of Zstandard, and all of them exceed the table's cache.
  const std::vector<BucketCopy> buckets = StoreBuckets(10, 1000);
  EXPECT_TRUE(BucketsOf(ReadIndex(store_, manifest_).value()) == buckets);
  // It has the same format as a data file.
  EXPECT_EQ(Unpack(layout_, manifest_.index, Stored()).status().ToString(), "OK");
}

TEST_F(StoredIndex, DamageIsNamedAndNeverChangesItsMeaning) {
  const std::vector<BucketCopy> buckets = StoreBuckets(2, 2);
  const std::string whole = Stored();
  for (std::size_t i = 0; i < whole.size(); ++i) {
    Stored() = whole.substr(0, i);
    EXPECT_THAT(Fault(), HasSubstr("is truncated: it has"));
    Stored() = whole;
    Stored()[i] ^= 1;
    if (const Result<Index> index = ReadIndex(store_, manifest_); index.ok()) {
      EXPECT_EQ(BucketsOf(*index), buckets) << i;
    } else {
      EXPECT_THAT(index.status().message(), HasSubstr("its checksum does not match")) << i;
    }
  }
  Stored() = whole + "x";
  EXPECT_THAT(Fault(), HasSubstr("too large"));
  objects_.clear();
  EXPECT_THAT(Fault(), HasSubstr("is missing"));
}

TEST_F(StoredIndex, InvalidTextWithTheRightChecksumIsRejected) {
  Store(SourceOf("{\n"));
  EXPECT_THAT(Fault(), HasSubstr("is invalid: it is truncated or not JSON"));
}

}  // namespace
}  // namespace etalon::backup
