// Everything that copies or returns a range of the store gives complete data or an error when a
// table is damaged or unreadable.
#include <optional>
#include <string>
#include <utility>

#include "engine/bucket/checksum.h"
#include "engine/bucket/forward_journal.h"
#include "engine/bucket/meta_codec.h"
#include "engine/bucket/testing/shard.h"
#include "engine/store/keys.h"
#include "engine/store/testing/layered_store.h"
#include "engine/transfer/chunks.h"
#include "storage/node/reads/scans.h"
#include "storage/node/snapshots/snapshot_io.h"

namespace etalon::storage {
namespace {

class DamagedTableTest : public ::testing::Test {
 protected:
  using Output = store::LayeredStore::Output;
  static constexpr std::uint32_t kBucketCount = bucket::testing::kBuckets;
  static constexpr std::size_t kPieceBytes = 2000;

  DamagedTableTest() { layered_.WriteWithoutCheckpoint(); }

  // The buckets get equal shares of the keys.
  static std::string KeyOf(int number) {
    const std::uint64_t bucket =
        static_cast<std::uint64_t>(number) * kBucketCount / store::LayeredStore::kKeys;
    return store::DataKey(RoutingValue(bucket), kBucketCount, SpaceId(1),
                          std::to_string(1000 + number));
  }

  // The pieces contain every value of the store.
  void ExpectAllValues(const Output& pieces) const {
    std::string all;
    for (const std::string& piece : pieces) all += piece;
    for (const auto& [key, value] : layered_.model()) EXPECT_NE(all.find(value), std::string::npos);
  }

  // Reads all pages of each bucket. A bucket has the records of one routing value.
  Status Scan(const v1::ScanArgs& first, Output& out) {
    Scans scans(Random(1), 1);
    for (std::uint32_t number = 0; number < kBucketCount; ++number) {
      v1::Call call;
      call.set_routing_value(number);
      v1::ScanArgs args = first;
      args.set_limit(17);
      for (bool more = true; more;) {
        ETALON_ASSIGN_OR_RETURN(const auto read,
                                scans.Plan(call, args, *shard_.sm, layered_.store()));
        ETALON_ASSIGN_OR_RETURN(auto records, read.Run(store::ReadMode::kBlocking));
        const v1::ScanResult page = scans.Complete(read, std::move(records), *shard_.sm, {});
        out.push_back(page.SerializeAsString());
        args.set_cursor(page.cursor());
        if (args.has_position()) args.set_position(page.next().position());
        more = args.has_position() ? !page.next().done() : !page.cursor().empty();
      }
    }
    return OkStatus();
  }

  bucket::testing::Shard shard_;
  store::LayeredStore layered_{KeyOf};
};

TEST_F(DamagedTableTest, Transfer) {
  ExpectAllValues(layered_.ExpectCompleteOrError([this](Output& out) -> Status {
    const auto ranges = transfer::RangesOf(0, {0, 1, 2, 3}, kBucketCount);
    for (std::string from; from < ranges.back().end;) {
      ETALON_ASSIGN_OR_RETURN(auto read,
                              transfer::ReadRanges(*layered_.store().NewSnapshot(), ranges, from,
                                                   {kPieceBytes, 4 * kPieceBytes}));
      for (transfer::Piece& piece : read.pieces) out.push_back(std::move(piece.payload));
      from = read.next;
    }
    return OkStatus();
  }));
}

TEST_F(DamagedTableTest, RaftSnapshot) {
  ExpectAllValues(layered_.ExpectCompleteOrError([this](Output& out) -> Status {
    const auto source = MakeSnapshotSource(layered_.store().NewSnapshot());
    for (;;) {
      ETALON_ASSIGN_OR_RETURN(auto chunk, source->NextChunk(kPieceBytes));
      if (!chunk) return OkStatus();
      out.push_back(*std::move(chunk));
    }
  }));
}

TEST_F(DamagedTableTest, ScanOfABucket) {
  v1::ScanArgs args;
  args.set_whole_bucket(true);
  ExpectAllValues(layered_.ExpectCompleteOrError([&](Output& out) { return Scan(args, out); }));
}

TEST_F(DamagedTableTest, ScanOfARoutingValue) {
  ExpectAllValues(layered_.ExpectCompleteOrError([this](Output& out) { return Scan({}, out); }));
}

TEST_F(DamagedTableTest, ResumableScan) {
  v1::ScanArgs args;
  args.set_position("");
  ExpectAllValues(layered_.ExpectCompleteOrError([&](Output& out) { return Scan(args, out); }));
}

TEST_F(DamagedTableTest, Checksum) {
  const Output sum = layered_.ExpectCompleteOrError([this](Output& out) -> Status {
    bucket::ChecksumRun run(layered_.store().NewSnapshot(), LogIndex(1), {});
    for (bool complete = false; !complete;) {
      ETALON_ASSIGN_OR_RETURN(complete, run.Read(kPieceBytes));
    }
    out = {std::to_string(run.response().records()), std::to_string(run.response().checksum())};
    return OkStatus();
  });
  EXPECT_EQ(sum.at(0), std::to_string(layered_.model().size()));
}

TEST(DamagedTable, JournalOfATransfer) {
  const TransferId id{ShardUid(1), Term(1), LogIndex(1)};
  const LogIndex last(store::LayeredStore::kKeys + 1);
  store::LayeredStore layered(
      [&](int number) { return bucket::ForwardKey(id, LogIndex(number + 1)); });
  const auto keys = layered.ExpectCompleteOrError([&](store::LayeredStore::Output& out) -> Status {
    for (LogIndex after; after < last;) {
      ETALON_ASSIGN_OR_RETURN(
          const auto slice,
          bucket::ForwardJournal::Read(*layered.store().NewSnapshot(), id, after, last, 2000));
      out.insert(out.end(), slice.keys.begin(), slice.keys.end());
      after = slice.up_to;
    }
    return OkStatus();
  });
  EXPECT_EQ(keys.size(), layered.model().size());
}

}  // namespace
}  // namespace etalon::storage
