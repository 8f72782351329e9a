#include "backup/export/selection.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "placement/hash.h"

namespace etalon::backup {
namespace {

Result<Selection> SelectOfFour(const SelectionOptions& options,
                               v1::KeyType type = v1::KEY_TYPE_STRING) {
  v1::ShardBy shard_by;
  shard_by.set_type(type);
  shard_by.set_hash(v1::HASH_CRC32);
  return Selection::Parse(options, shard_by, /*bucket_count=*/4);
}

// The routing values below 8 that a list of buckets selects, as digits.
std::string SelectedDigits(const std::string& list) {
  const Selection selection = SelectOfFour({.buckets = {list}}).value();
  std::string digits;
  v1::Record record;
  for (std::uint64_t value = 0; value < 8; ++value) {
    record.set_routing_value(value);
    if (selection.Contains(record)) digits += std::to_string(value);
  }
  return digits;
}

TEST(SelectionTest, TakesBucketsAsEtalonctlPrintsThem) {
  EXPECT_EQ(SelectedDigits("3,0-1"), "013457");
  EXPECT_EQ(SelectedDigits("0-1,7/1"), "017");
  EXPECT_EQ(SelectedDigits("0-1,7 at level 1"), "017");
  EXPECT_EQ(SelectedDigits("2/0, 5/1"), "256");
  EXPECT_THAT(SelectOfFour({.buckets = {"1,5/1", "0", "4/2"}}).value().ranges(),
              ::testing::ElementsAre(PlacesOf(BucketId{0, 0}, 4, 2)));
  for (const char* list :
       {"", "4", "1,", "2-1", "-1", "x", "1/", "/1", "8/1", "0/19", "0/200", "0/256"}) {
    EXPECT_EQ(SelectOfFour({.buckets = {list}}).status().code(), Code::kInvalidArgument) << list;
  }
}

TEST(SelectionTest, AKeySelectsKeylessRecordsButNoOtherKeyWithItsHash) {
  const Selection selection = SelectOfFour({.space = "s", .sharding_keys = {"plumless"}}).value();
  v1::Record record;
  record.set_space("s");
  EXPECT_FALSE(selection.Contains(record));
  record.set_routing_value(placement::Crc32Ieee("buckeroo"));
  EXPECT_TRUE(selection.Contains(record));
  record.set_string_key("buckeroo");
  EXPECT_FALSE(selection.Contains(record));
  record.set_string_key("plumless");
  EXPECT_TRUE(selection.Contains(record));
  record.set_space("other");
  EXPECT_FALSE(selection.Contains(record));
}

TEST(SelectionTest, AnInt64KeyIsANumber) {
  v1::Record record;
  record.set_int_key(-1);
  record.set_routing_value(placement::Crc32Ieee(std::string(8, '\xff')));
  EXPECT_TRUE(
      SelectOfFour({.sharding_keys = {"-01"}}, v1::KEY_TYPE_INT64).value().Contains(record));
  for (const char* key : {"", "1.0", "alice", "9223372036854775808"}) {
    EXPECT_THAT(SelectOfFour({.sharding_keys = {key}}, v1::KEY_TYPE_INT64).status().message(),
                ::testing::HasSubstr("must be an integer"));
  }
}

}  // namespace
}  // namespace etalon::backup
