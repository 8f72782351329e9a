#include "engine/bucket/table_chunks.h"

#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "engine/bucket/record_kinds.h"
#include "engine/bucket/testing/keyed.h"

namespace etalon::bucket::testing {
namespace {

// A shard that receives buckets 1 and 2, and a valid table for them.
struct TableTarget {
  explicit TableTarget(std::uint32_t format = kTableChunkFormat) : shard(KeyedForm(format, kB)) {
    EXPECT_TRUE(shard.Do(ReceivingCommand(id, 0, {{1, 1}, {2, 1}})).ok());
    table.set_id(7);
    table.set_first_key(store::DataKey(RoutingValue(1), kBuckets, SpaceId(1), "k", "customer"));
    table.set_last_key(KeyIn(2));
    table.set_records(10);
    table.set_bytes(1000);
    table.add_keyed_buckets(1);
    table.add_keyless_buckets(2);
  }

  static std::string KeyIn(std::uint64_t bucket) {
    return store::DataKey(RoutingValue(bucket), kBuckets, SpaceId(1), "k");
  }
  v1::Control Cut() { return Cut(table.SerializeAsString()); }
  v1::Control Cut(const std::string& payload, bool last = false) {
    v1::Control control = cutter.Cut(payload, {}, last);
    v1::Chunk& chunk = *control.mutable_chunk();
    chunk.set_table(true);
    chunk.mutable_position()->set_source_term(id.term.value());
    chunk.mutable_position()->set_watermark(table.last_key() + '\0');
    return control;
  }
  void ExpectRejected(const v1::Control& chunk, const std::string& why) {
    Incoming expected = shard.sm->incoming().at(id);
    expected.mismatch = true;
    shard.store.tables.clear();
    const Status status = shard.Do(chunk);
    EXPECT_EQ(status.code(), Code::kDataLoss) << why;
    EXPECT_THAT(status.message(), ::testing::HasSubstr(why));
    EXPECT_EQ(shard.sm->incoming().at(id), expected) << why;
    EXPECT_TRUE(shard.store.tables.empty()) << why;
  }

  const TransferId id{kA, Term(1), LogIndex(5)};
  Shard shard;
  ChunkCutter cutter{id};
  v1::TableFile table;
};

TEST(TableChunks, ATableIsAddedOnceAndCountsInTheTotals) {
  TableTarget target;
  const v1::Control chunk = target.Cut();
  for (int i = 0; i < 2; ++i) ASSERT_TRUE(target.shard.Do(chunk).ok());
  ASSERT_EQ(target.shard.store.tables.size(), 1U);
  EXPECT_EQ(target.shard.store.tables[0].path, TablePath(7));
  EXPECT_EQ(target.shard.store.tables[0].last_key, target.table.last_key());
  v1::Control last = target.cutter.Cut({}, /*last=*/true);
  last.mutable_chunk()->set_records(10);
  last.mutable_chunk()->set_bytes(1000);
  EXPECT_TRUE(target.shard.Do(last).ok());
  EXPECT_TRUE(target.shard.sm->incoming().at(target.id).prepared);
}

TEST(TableChunks, TheKindsOfItsRecordsAreStored) {
  TableTarget target;
  ASSERT_TRUE(target.shard.Do(target.Cut()).ok());
  RecordKinds kinds;
  ASSERT_TRUE(kinds.Load(*target.shard.store.NewSnapshot(), kBuckets).ok());
  for (std::uint32_t bucket = 0; bucket < kBuckets; ++bucket) {
    EXPECT_EQ(kinds.MayHold(bucket, RecordKind::kKeyed), bucket == 1) << bucket;
    EXPECT_EQ(kinds.MayHold(bucket, RecordKind::kKeyless), bucket == 2) << bucket;
  }
}

TEST(TableChunks, AWrongDescriptionIsRejected) {
  const auto expect = [](const std::string& why, void (*edit)(v1::TableFile&)) {
    TableTarget target;
    edit(target.table);
    target.ExpectRejected(target.Cut(), why);
  };
  expect("outside the buckets", [](auto& table) { table.set_first_key(TableTarget::KeyIn(0)); });
  expect("outside the buckets", [](auto& table) { table.set_last_key(TableTarget::KeyIn(3)); });
  expect("key", [](auto& table) { table.set_first_key(store::MetaKey("state")); });
  expect("key", [](auto& table) { table.clear_last_key(); });
  expect("unknown bucket", [](auto& table) { table.add_keyed_buckets(kBuckets); });
  expect("unknown bucket", [](auto& table) { table.add_keyless_buckets(kBuckets); });
  expect("not a valid table chunk", [](auto& table) { table.Clear(); });
}

TEST(TableChunks, AMalformedOrMisplacedChunkIsRejected) {
  TableTarget malformed;
  malformed.ExpectRejected(malformed.Cut("\xff"), "not a valid table chunk");
  TableTarget last;
  last.ExpectRejected(last.Cut(last.table.SerializeAsString(), true), "not a valid table chunk");
  TableTarget old(kTableChunkFormat - 1);
  old.ExpectRejected(old.Cut(), "does not allow tables");
  TableTarget beyond;
  v1::Control chunk = beyond.Cut();
  chunk.mutable_chunk()->mutable_position()->set_watermark(beyond.table.last_key());
  beyond.ExpectRejected(chunk, "beyond the watermark");
  TableTarget overlapping;
  ASSERT_TRUE(overlapping.shard.Do(overlapping.Cut()).ok());
  overlapping.table.set_first_key(overlapping.table.last_key());
  overlapping.ExpectRejected(overlapping.Cut(), "overlaps");
}

TEST(TableChunks, PeekFindsOnlyWellFormedTables) {
  TableTarget target;
  const auto peek = [&](const v1::Control& control, std::size_t missing_bytes = 0) {
    std::vector<std::string> bytes = {target.shard.Entry(control).SerializeAsString()};
    bytes[0].resize(bytes[0].size() - missing_bytes);
    return PeekChunk(target.shard.Entries(bytes)[0]);
  };
  EXPECT_EQ(peek(target.Cut()).value().transfer, target.id);
  EXPECT_EQ(peek(target.Cut()).value().table.value().id(), 7U);
  EXPECT_FALSE(peek(target.Cut("\xff")).value().table.has_value());
  EXPECT_TRUE(peek(target.cutter.Cut({}, /*last=*/true)).value().last);
  EXPECT_FALSE(peek(target.Cut(), 1).has_value());
  EXPECT_FALSE(peek(RaiseCommand()).has_value());
}

}  // namespace
}  // namespace etalon::bucket::testing
