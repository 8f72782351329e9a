#include "engine/transfer/chunks.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/bucket/request_ids.h"
#include "engine/store/memory/memory_store.h"
#include "engine/store/memory/memory_table_format.h"
#include "env/sim/disk.h"
#include "env/sim/events.h"
#include "etalon/v1/log.pb.h"

namespace etalon::transfer {
namespace {

constexpr std::uint32_t kBuckets = 4;
constexpr SpaceId kSpace{1};

class Chunks : public ::testing::Test {
 protected:
  Chunks() : disk_(events_, 1, Random(1)), factory_(disk_) {
    store_ = std::move(factory_.Open("store", store::OpenMode::kFresh)).value();
  }
  void Put(std::uint64_t bucket, const std::string& key, const std::string& value,
           SpaceId space = kSpace) {
    store::Batch batch;
    batch.Put(store::DataKey(RoutingValue(bucket), kBuckets, space, key), value);
    ASSERT_TRUE(store_->Write(std::move(batch)).ok());
  }
  static std::vector<v1::ChunkPayload> Parse(const std::vector<Piece>& pieces) {
    std::vector<v1::ChunkPayload> all;
    for (const Piece& piece : pieces) {
      EXPECT_TRUE(all.emplace_back().ParseFromString(piece.payload));
      EXPECT_EQ(piece.records, static_cast<std::uint64_t>(all.back().records_size()));
    }
    return all;
  }
  std::vector<v1::ChunkPayload> Read(const std::vector<std::uint32_t>& buckets) {
    const auto ranges = RangesOf(0, buckets, kBuckets);
    const RangeRead read = ReadRanges(*store_->NewSnapshot(), ranges, "", kAll).value();
    EXPECT_EQ(read.next, ranges.back().end);
    return Parse(read.pieces);
  }
  std::vector<v1::ChunkPayload> Results(const std::vector<std::string>& keys, LogTime now = {}) {
    return Parse(ReadResults(requests_, keys, kAll, now).pieces);
  }

  static constexpr ReadLimits kAll{kChunkBytes, 1 << 30};
  sim::Events events_;
  sim::SimDisk disk_;
  store::MemoryStoreFactory factory_;
  std::unique_ptr<store::Store> store_;
  bucket::RequestIds requests_;
};

TEST_F(Chunks, TheSnapshotOfExactlyTheBucketsOfTheSet) {
  for (std::uint64_t b = 0; b < 4; ++b) Put(b, "k", "of " + std::to_string(b));
  const auto chunks = Read({1, 3});
  ASSERT_EQ(chunks.size(), 1u);
  ASSERT_EQ(chunks[0].records_size(), 2);
  EXPECT_EQ(chunks[0].records(0).value(), "of 1");
  EXPECT_EQ(chunks[0].records(1).value(), "of 3");
}

TEST_F(Chunks, AreBoundedAndALargeRecordIsOneOfItsOwn) {
  for (int i = 0; i < 10; ++i)
    Put(1, "a" + std::to_string(i), std::string(kChunkBytes * 2 / 5, 'a'));
  Put(1, "b", std::string(1 << 20, 'b'));
  Put(1, "c", "small");
  const auto chunks = Read({1});
  ASSERT_EQ(chunks.size(), 7u);
  for (int i = 0; i < 5; ++i) EXPECT_EQ(chunks[i].records_size(), 2);
  EXPECT_EQ(chunks[5].records_size(), 1);
  EXPECT_EQ(chunks[5].records(0).value().size(), 1u << 20);
  EXPECT_EQ(chunks[6].records(0).value(), "small");
}

TEST_F(Chunks, OfSmallRecordsAreBoundedByTheirNumber) {
  for (int i = 0; i <= kChunkRecords; ++i) Put(1, std::to_string(i), "");
  const auto chunks = Read({1});
  ASSERT_EQ(chunks.size(), 2u);
  EXPECT_EQ(chunks[0].records_size(), kChunkRecords);
  EXPECT_EQ(chunks[1].records_size(), 1);
}

TEST_F(Chunks, RecordsOf100BytesFillMostOfAChunk) {
  for (int i = 0; i < 5000; ++i) Put(1, std::to_string(i), std::string(100, 'v'));
  EXPECT_GT(Read({1}).front().ByteSizeLong(), kChunkBytes * 3 / 4);
}

TEST_F(Chunks, EachPieceEndsWhereTheNextBegins) {
  std::vector<std::string> keys;
  for (const std::uint64_t bucket : {1u, 3u}) {
    for (const char* key : {"", "a", "b"}) {
      Put(bucket, key, "v");
      keys.push_back(store::DataKey(RoutingValue(bucket), kBuckets, kSpace, key));
    }
  }
  const auto ranges = RangesOf(0, {1, 3}, kBuckets);
  keys.push_back(ranges.back().end);
  for (const std::size_t total_bytes : {1u, 30u, 1000u}) {
    std::size_t count = 0;
    for (std::string from; from != ranges.back().end;) {
      const RangeRead read =
          ReadRanges(*store_->NewSnapshot(), ranges, from, {1, total_bytes}).value();
      const auto chunks = Parse(read.pieces);
      for (std::size_t i = 0; i < chunks.size(); ++i, ++count) {
        EXPECT_EQ(chunks[i].records(0).key(), keys.at(count));
        EXPECT_EQ(read.ends.at(i), keys.at(count + 1));
      }
      from = read.next;
    }
    EXPECT_EQ(count, 6u);
  }
}

TEST_F(Chunks, ASlowedBuildPausesAfterFewLargeRecordsOrManySmallOnes) {
  for (int i = 0; i < 300; ++i) Put(0, std::to_string(i), "small");
  for (int i = 0; i < 6; ++i) Put(1, std::to_string(i), std::string(40'000, 'v'));
  const auto records_at_pauses = [&](std::uint32_t bucket, std::uint64_t rate) {
    std::vector<std::uint64_t> records;
    const auto table = std::make_shared<OutgoingTable>();
    table->rate = rate;
    const TableOptions options{
        .format = store::NewMemoryTableFormat(),
        .min_bytes = 1,
        .pause = [&](std::uint64_t, std::uint64_t) { records.push_back(table->file.records()); }};
    const auto ranges = RangesOf(0, {bucket}, kBuckets);
    EXPECT_TRUE(ReadTable(*store_->NewSnapshot(), ranges, "", options, 1 << 20, table).ok());
    return records;
  };
  EXPECT_EQ(records_at_pauses(0, /*rate=*/1), (std::vector<std::uint64_t>{128, 256}));
  EXPECT_EQ(records_at_pauses(1, /*rate=*/1), (std::vector<std::uint64_t>{2, 4, 6}));
  EXPECT_TRUE(records_at_pauses(0, /*rate=*/0).empty());
}

TEST_F(Chunks, ARoundCarriesPresentValuesAndTombstones) {
  Put(1, "kept", "new");
  Put(1, "empty", "");
  std::vector<std::string> keys;
  for (const char* key : {"kept", "gone", "empty"}) {
    keys.push_back(store::DataKey(RoutingValue(1), kBuckets, kSpace, key));
  }
  const auto snapshot = store_->NewSnapshot();
  const auto chunks =
      Parse(ReadKeys(*snapshot, keys, kAll, store::ReadMode::kBlocking).value().pieces);
  ASSERT_EQ(chunks.size(), 1u);
  EXPECT_EQ(chunks[0].records(0).value(), "new");
  EXPECT_FALSE(chunks[0].records(0).tombstone());
  EXPECT_TRUE(chunks[0].records(1).tombstone());
  EXPECT_FALSE(chunks[0].records(2).tombstone());
  EXPECT_EQ(ReadKeys(*snapshot, keys, {1, 1}, store::ReadMode::kBlocking).value().keys, 1u);
}

bucket::RequestKey Request(std::uint64_t bucket, std::uint64_t sequence) {
  return {store::PlaceOf(RoutingValue(bucket), kBuckets), 7, sequence};
}

TEST_F(Chunks, ResultsOfRequestIdsCarryWhatIsLeftOfTheirLife) {
  for (const std::uint64_t end : {400u, 1000u, 2500u}) {
    for (const std::uint64_t b : {1u, 2u, 3u}) requests_.Put(Request(b, end), LogTime(end), "r");
  }
  const auto ranges = RangesOf(0, {1, 3}, kBuckets);
  const auto chunks = Results(ResultWalk(requests_, ranges).Next(LogTime(1000)), LogTime(1000));
  ASSERT_EQ(chunks.size(), 1u);
  ASSERT_EQ(chunks[0].records_size(), 2) << "the dead stay behind";
  EXPECT_EQ(chunks[0].records(0).key(), bucket::StoreKey(Request(1, 2500)));
  EXPECT_EQ(chunks[0].records(0).value(), bucket::EncodeRequestValue(LogTime(2500), "r"));
  EXPECT_EQ(chunks[0].records(0).life_millis(), 2000u) << "in whole seconds";
  EXPECT_EQ(chunks[0].records(1).key(), bucket::StoreKey(Request(3, 2500)));
}

TEST_F(Chunks, NoResultIsLostBetweenTwo) {
  for (int i = 0; i <= kBatchKeys; ++i) requests_.Put(Request(1, i), LogTime(1), "");
  const auto ranges = RangesOf(0, {1}, kBuckets);
  ResultWalk walk(requests_, ranges);
  EXPECT_EQ(walk.Next({}).size(), std::size_t{kBatchKeys});
  EXPECT_FALSE(walk.done());
  EXPECT_EQ(walk.Next({}), std::vector{bucket::StoreKey(Request(1, kBatchKeys))});
  EXPECT_TRUE(walk.done());
}

TEST_F(Chunks, LifeIsWhatIsLeftWhenTheChunkIsCut) {
  requests_.Put(Request(1, 1), LogTime(9000), "");
  const auto at = [&](std::uint64_t now) {
    return Results({bucket::StoreKey(Request(1, 1))}, LogTime(now)).at(0).records(0);
  };
  EXPECT_EQ(at(0).life_millis(), 9000u);
  EXPECT_EQ(at(7001).life_millis(), 2000u);
  EXPECT_TRUE(at(9000).tombstone());
}

TEST_F(Chunks, NothingIsNoChunk) { EXPECT_TRUE(Read({1}).empty()); }

TEST(RangesOf, NeighboursAreJoined) {
  EXPECT_EQ(RangesOf(0, {0, 1, 2, 3}, kBuckets).size(), 1u);
  EXPECT_EQ(RangesOf(0, {0, 2}, kBuckets).size(), 2u);
  // At level 1 the halves of bucket 1 are 1 and 5.
  EXPECT_EQ(RangesOf(1, {1, 5}, kBuckets), RangesOf(0, {1}, kBuckets));
}

}  // namespace
}  // namespace etalon::transfer
