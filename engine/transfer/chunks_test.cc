#include "engine/transfer/chunks.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "engine/bucket/request_ids.h"
#include "engine/store/memory_store.h"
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
  // All chunks of a reader; the last one says that it is.
  std::vector<v1::ChunkPayload> Read(ChunkReader& reader, LogTime now = {}) {
    std::vector<v1::ChunkPayload> all;
    while (true) {
      auto piece = reader.Next(kChunkBytes, now);
      EXPECT_TRUE(piece.ok());
      if (!*piece) break;
      EXPECT_TRUE(all.emplace_back().ParseFromString((*piece)->payload));
      EXPECT_EQ((*piece)->records, static_cast<std::uint64_t>(all.back().records_size()));
    }
    EXPECT_TRUE(reader.exhausted());
    return all;
  }

  sim::Events events_;
  sim::SimDisk disk_;
  store::MemoryStoreFactory factory_;
  std::unique_ptr<store::Store> store_;
  bucket::RequestIds requests_;
};

TEST_F(Chunks, TheSnapshotOfExactlyTheBucketsOfTheSet) {
  for (std::uint64_t b = 0; b < 4; ++b) Put(b, "k", "of " + std::to_string(b));
  ChunkReader reader(store_->NewSnapshot(), requests_, RangesOf(0, {1, 3}, kBuckets));
  Put(1, "later", "x");
  const auto chunks = Read(reader);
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
  ChunkReader reader(store_->NewSnapshot(), requests_, RangesOf(0, {1}, kBuckets));
  const auto chunks = Read(reader);
  ASSERT_EQ(chunks.size(), 7u);
  for (int i = 0; i < 5; ++i) EXPECT_EQ(chunks[i].records_size(), 2);
  EXPECT_EQ(chunks[5].records_size(), 1);
  EXPECT_EQ(chunks[5].records(0).value().size(), 1u << 20);
  EXPECT_EQ(chunks[6].records(0).value(), "small");
}

TEST_F(Chunks, OfSmallRecordsAreBoundedByTheirNumber) {
  for (int i = 0; i <= kChunkRecords; ++i) Put(1, std::to_string(i), "");
  ChunkReader reader(store_->NewSnapshot(), requests_, RangesOf(0, {1}, kBuckets));
  const auto chunks = Read(reader);
  ASSERT_EQ(chunks.size(), 2u);
  EXPECT_EQ(chunks[0].records_size(), kChunkRecords);
  EXPECT_EQ(chunks[1].records_size(), 1);
}

TEST_F(Chunks, ARoundCarriesPresentValuesAndTombstones) {
  Put(1, "kept", "new");
  const std::string kept = store::DataKey(RoutingValue(1), kBuckets, kSpace, "kept");
  const std::string gone = store::DataKey(RoutingValue(1), kBuckets, kSpace, "gone");
  ChunkReader reader(store_->NewSnapshot(), requests_,
                     std::set<std::string, std::less<>>{kept, gone});
  const auto chunks = Read(reader);
  ASSERT_EQ(chunks.size(), 1u);
  std::map<std::string, v1::ChunkRecord> records;
  for (const auto& r : chunks[0].records()) records[r.key()] = r;
  EXPECT_EQ(records[kept].value(), "new");
  EXPECT_FALSE(records[kept].tombstone());
  EXPECT_TRUE(records[gone].tombstone());
}

bucket::RequestKey Request(std::uint64_t bucket, std::uint64_t sequence) {
  return {store::PlaceOf(RoutingValue(bucket), kBuckets), 7, sequence};
}

TEST_F(Chunks, ResultsOfRequestIdsCarryWhatIsLeftOfTheirLife) {
  Put(1, "k", "v");
  for (const std::uint64_t end : {400u, 1000u, 2500u}) {
    for (const std::uint64_t b : {1u, 2u, 3u}) requests_.Put(Request(b, end), LogTime(end), "r");
  }
  ChunkReader reader(store_->NewSnapshot(), requests_, RangesOf(0, {1, 3}, kBuckets));
  const auto chunks = Read(reader, LogTime(1000));
  ASSERT_EQ(chunks.size(), 1u);
  ASSERT_EQ(chunks[0].records_size(), 3) << "the dead stay behind";
  EXPECT_EQ(chunks[0].records(0).value(), "v");
  EXPECT_EQ(chunks[0].records(1).key(), bucket::StoreKey(Request(1, 2500)));
  EXPECT_EQ(chunks[0].records(1).value(), bucket::EncodeRequestValue(LogTime(2500), "r"));
  EXPECT_EQ(chunks[0].records(1).life_millis(), 2000u) << "in whole seconds";
  EXPECT_EQ(chunks[0].records(2).key(), bucket::StoreKey(Request(3, 2500)));
}

TEST_F(Chunks, NoResultIsLostBetweenTwo) {
  for (int i = 0; i <= kChunkRecords; ++i) requests_.Put(Request(1, i), LogTime(1), "");
  ChunkReader reader(store_->NewSnapshot(), requests_, RangesOf(0, {1}, kBuckets));
  const auto chunks = Read(reader);
  ASSERT_EQ(chunks.size(), 2u);
  ASSERT_EQ(chunks[1].records_size(), 1);
  EXPECT_EQ(chunks[1].records(0).key(), bucket::StoreKey(Request(1, kChunkRecords)));
}

TEST_F(Chunks, ARoundCarriesTheResultsThatItNames) {
  for (const std::uint64_t sequence : {1u, 2u}) requests_.Put(Request(1, sequence), LogTime(9), "");
  std::set<std::string, std::less<>> keys{bucket::StoreKey(Request(1, 2)),
                                          bucket::StoreKey(Request(1, 3))};
  ChunkReader reader(store_->NewSnapshot(), requests_, std::move(keys));
  const auto chunks = Read(reader);
  ASSERT_EQ(chunks.size(), 1u);
  ASSERT_EQ(chunks[0].records_size(), 2);
  EXPECT_EQ(chunks[0].records(0).key(), bucket::StoreKey(Request(1, 2)));
  EXPECT_FALSE(chunks[0].records(0).tombstone());
  EXPECT_TRUE(chunks[0].records(1).tombstone()) << "it is gone";
}

TEST_F(Chunks, LifeIsWhatIsLeftWhenTheChunkIsCut) {
  for (const std::uint64_t end : {9000u, 9001u, 9002u})
    requests_.Put(Request(1, end), LogTime(end), "");
  ChunkReader reader(store_->NewSnapshot(), requests_, RangesOf(0, {1}, kBuckets));
  const auto next = [&](std::uint64_t now) {
    v1::ChunkPayload payload;
    EXPECT_TRUE(payload.ParseFromString(reader.Next(1, LogTime(now)).value().value().payload));
    return payload.records(0);
  };
  EXPECT_EQ(next(0).life_millis(), 9000u);
  EXPECT_EQ(next(7001).life_millis(), 2000u);
  EXPECT_TRUE(next(9002).tombstone());
}

TEST_F(Chunks, NothingIsNoChunk) {
  ChunkReader reader(store_->NewSnapshot(), requests_, RangesOf(0, {1}, kBuckets));
  EXPECT_TRUE(Read(reader).empty());
}

TEST(RangesOf, NeighboursAreJoined) {
  EXPECT_EQ(RangesOf(0, {0, 1, 2, 3}, kBuckets).size(), 1u);
  EXPECT_EQ(RangesOf(0, {0, 2}, kBuckets).size(), 2u);
  // At level 1 the halves of bucket 1 are 1 and 5.
  EXPECT_EQ(RangesOf(1, {1, 5}, kBuckets), RangesOf(0, {1}, kBuckets));
}

}  // namespace
}  // namespace etalon::transfer
