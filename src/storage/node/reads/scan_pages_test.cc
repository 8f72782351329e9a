#include "storage/node/reads/scan_pages.h"

#include <gmock/gmock.h>

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "engine/bucket/testing/keyed.h"
#include "storage/node/testing/call_world.h"

namespace etalon::storage {
namespace {

namespace keyed = testing::buckets;
using ::testing::ElementsAre;

class ScanPagesTest : public ::testing::Test {
 protected:
  void Write(const v1::Call& call) { ASSERT_TRUE(world_.Do(call).status.ok()); }
  void WriteKeyed(const std::string& sharding_key, const std::string& key) {
    Write(keyed::By(sharding_key, keyed::PutCall(0, key, "v")));
  }
  // Appends the records of one page as "sharding key/key", with "-" for no sharding key.
  v1::ScanResult ReadInto(const v1::Call& call, std::vector<std::string>* names) {
    const testing::Answer answer = world_.Do(call);
    EXPECT_TRUE(answer.status.ok()) << answer.status.ToString();
    v1::ScanResult page;
    EXPECT_TRUE(page.ParseFromString(answer.result));
    for (const v1::Record& record : page.records()) {
      names->push_back((record.has_string_key() ? record.string_key() : "-") + "/" + record.key());
    }
    return page;
  }
  // Reads one record a page. An empty `sharding_key` scans the hash of kPlumless without one.
  std::vector<std::string> ScanAll(const std::string& sharding_key, v1::ScanArgs args = {}) {
    args.set_limit(1);
    std::vector<std::string> names;
    do {
      const v1::Call call = testing::ScanCall(keyed::HashOf(keyed::kPlumless), args);
      args.set_cursor(
          ReadInto(sharding_key.empty() ? call : keyed::By(sharding_key, call), &names).cursor());
    } while (!args.cursor().empty());
    return names;
  }
  std::vector<std::string> Resume(std::uint64_t base_bucket, std::uint32_t limit,
                                  const std::function<void()>& between_pages) {
    std::vector<std::string> names;
    v1::ScanPosition next;
    next.set_routing_value(base_bucket);
    while (!next.done() && !HasFailure()) {
      v1::ScanArgs args;
      args.set_limit(limit);
      args.set_position(next.position());
      next = ReadInto(testing::ScanCall(next.routing_value(), args), &names).next();
      EXPECT_EQ(world_.calls.scans().refs(), 0U);
      between_pages();
    }
    return names;
  }
  void WriteMixed() {
    for (const char* key : {"a", "c"}) WriteKeyed(keyed::kPlumless, key);
    for (const char* key : {"a", "d"}) WriteKeyed(keyed::kBuckeroo, key);
    Write(keyed::PutCall(keyed::HashOf(keyed::kPlumless), "b", "v"));
  }

  testing::CallWorld world_{keyed::KeyedForm()};
};

TEST_F(ScanPagesTest, AShardingKeySeesItsOwnAndKeylessRecordsInKeyOrder) {
  WriteMixed();
  EXPECT_THAT(ScanAll(keyed::kPlumless), ElementsAre("plumless/a", "-/b", "plumless/c"));
  v1::ScanArgs args;
  args.set_space("orders");
  args.set_start("b");
  EXPECT_THAT(ScanAll(keyed::kBuckeroo, args), ElementsAre("-/b", "buckeroo/d"));
  args.set_end("d");
  EXPECT_THAT(ScanAll(keyed::kBuckeroo, args), ElementsAre("-/b"));
}

TEST_F(ScanPagesTest, ARoutingValueAndAWholeBucketShowEveryShardingKey) {
  WriteMixed();
  EXPECT_THAT(ScanAll(""),
              ElementsAre("buckeroo/a", "plumless/a", "-/b", "plumless/c", "buckeroo/d"));
  v1::ScanArgs args;
  args.set_whole_bucket(true);
  args.set_space("orders");
  EXPECT_THAT(ScanAll("", args),
              ElementsAre("buckeroo/a", "buckeroo/d", "plumless/a", "plumless/c", "-/b"));
  args.set_space("accounts");
  EXPECT_THAT(ScanAll("", args), ElementsAre());
}

TEST_F(ScanPagesTest, AStatelessScanReturnsEveryRecord) {
  WriteMixed();
  v1::ScanArgs args;
  args.set_stateless(true);
  EXPECT_EQ(ScanAll(keyed::kPlumless, args), ScanAll(keyed::kPlumless));
  EXPECT_EQ(ScanAll("", args), ScanAll(""));
  args.set_whole_bucket(true);
  EXPECT_THAT(ScanAll("", args), ::testing::UnorderedElementsAreArray(ScanAll("")));
}

TEST_F(ScanPagesTest, AStatelessScanDoesNotMissARecordThatGetsAShardingKey) {
  const std::uint64_t hash = keyed::HashOf(keyed::kPlumless);
  for (const bool whole_bucket : {false, true}) {
    for (const char* key : {"a", "b", "c"}) {
      Write(keyed::DeleteCall(hash, key));
      Write(keyed::PutCall(hash, key, "v"));
    }
    v1::ScanArgs args;
    args.set_stateless(true);
    args.set_whole_bucket(whole_bucket);
    args.set_limit(1);
    std::vector<std::string> first;
    args.set_cursor(ReadInto(testing::ScanCall(hash, args), &first).cursor());
    WriteKeyed(keyed::kPlumless, "c");
    EXPECT_THAT(ScanAll("", args), ElementsAre("-/b", "plumless/c"));
  }
}

TEST_F(ScanPagesTest, ACursorDoesNotServeAnotherShardingKey) {
  WriteMixed();
  v1::ScanArgs args;
  args.set_limit(1);
  std::vector<std::string> names;
  args.set_cursor(
      ReadInto(keyed::By(keyed::kPlumless, testing::ScanCall(0, args)), &names).cursor());
  EXPECT_EQ(world_.Do(keyed::By(keyed::kBuckeroo, testing::ScanCall(0, args))).status.reason(),
            Reason::kScanRestarted);
}

TEST_F(ScanPagesTest, AResumableScanReturnsEachRecordOnceWhileTheModulusDoubles) {
  WriteMixed();
  std::multiset<std::string> expected = {"buckeroo/a", "buckeroo/d", "plumless/a", "plumless/c",
                                         "-/b"};
  for (int i = 0; i < 60; ++i) {
    WriteKeyed(std::to_string(i / 2), std::to_string(i));
    expected.insert(std::to_string(i / 2) + "/" + std::to_string(i));
  }
  // The last routing value of all in store order.
  Write(keyed::PutCall((std::uint64_t{keyed::kBuckets} << 32) - 1, "last", "v"));
  expected.insert("-/last");
  for (const std::uint32_t limit : {3U, 1U, 1000U}) {
    std::multiset<std::string> found;
    for (std::uint32_t bucket = 0; bucket < keyed::kBuckets; ++bucket) {
      const std::vector<std::string> names = Resume(bucket, limit, [this] {
        const std::uint32_t level = world_.State().level();
        if (level < 3) world_.Control(keyed::RebaseCommand(level + 1));
      });
      found.insert(names.begin(), names.end());
    }
    EXPECT_EQ(found, expected) << "limit " << limit;
  }
}

TEST_F(ScanPagesTest, AResumableScanDoesNotMissARecordThatGetsAShardingKey) {
  const std::uint64_t hash = keyed::HashOf(keyed::kPlumless);
  for (const char* key : {"a", "b", "c"}) Write(keyed::PutCall(hash, key, "v"));
  EXPECT_THAT(Resume(hash % keyed::kBuckets, 1, [this] { WriteKeyed(keyed::kPlumless, "c"); }),
              ElementsAre("-/a", "-/b", "plumless/c"));
}

TEST_F(ScanPagesTest, AResumableScanReturnsKeylessRecordsFirst) {
  WriteMixed();
  EXPECT_THAT(Resume(keyed::HashOf(keyed::kPlumless) % keyed::kBuckets, 10, [] {}),
              ElementsAre("-/b", "buckeroo/a", "buckeroo/d", "plumless/a", "plumless/c"));
}

TEST_F(ScanPagesTest, AForeignPositionIsRejected) {
  v1::ScanArgs args;
  for (const std::string& position :
       {std::string("junk"), store::RecordPrefix(RoutingValue(2), keyed::kBuckets, std::nullopt)}) {
    args.set_position(position);
    EXPECT_EQ(world_.Do(testing::ScanCall(1, args)).status.code(), Code::kInvalidArgument);
  }
}

class ScanSpanTest : public ScanPagesTest {
 protected:
  // Each bucket of level 1 has one record, whose key is its number.
  void SetUp() override {
    for (std::uint32_t value = 0; value < 2 * keyed::kBuckets; ++value) {
      Write(keyed::PutCall(value, std::to_string(value), "v"));
    }
  }
  static v1::Call SpanCall(std::uint64_t value, std::uint64_t end_place) {
    v1::ScanArgs args;
    args.set_position(store::RecordPrefix(RoutingValue(value), keyed::kBuckets, std::nullopt));
    args.set_end_place(end_place);
    return testing::ScanCall(value, args);
  }
  std::vector<std::string> PageFrom(std::uint64_t value, std::uint64_t end_place = UINT64_MAX) {
    std::vector<std::string> names;
    next_ = ReadInto(SpanCall(value, end_place), &names).next();
    return names;
  }

  v1::ScanPosition next_;
};

TEST_F(ScanSpanTest, APageCoversAdjacentBucketsUpToItsEnd) {
  EXPECT_THAT(PageFrom(5), ElementsAre("-/5", "-/2", "-/6", "-/3", "-/7"));
  EXPECT_TRUE(next_.done() && !next_.position().empty());
  EXPECT_THAT(PageFrom(0, /*end_place=*/1), ElementsAre("-/0"));
  EXPECT_TRUE(next_.done());
}

TEST_F(ScanSpanTest, APageEndsBeforeABucketThatTheShardDoesNotServe) {
  world_.Control(keyed::RebaseCommand(1));
  world_.MoveAway(5);
  const std::uint64_t epoch = world_.State().FindRow(3).value().epoch.value();
  world_.Control(keyed::QuarantineCommand(3, epoch, epoch + 1, /*level=*/1));
  EXPECT_THAT(PageFrom(0), ElementsAre("-/0", "-/4", "-/1"));
  EXPECT_EQ(next_.routing_value(), 5U);
  EXPECT_THAT(PageFrom(2), ElementsAre("-/2", "-/6"));
  EXPECT_EQ(next_.routing_value(), 3U);
}

TEST_F(ScanSpanTest, APageCoversABoundedNumberOfBuckets) {
  static_assert(Scans::kMaxPageBuckets == 2U << 9U);
  for (std::uint32_t level = 1; level <= 9; ++level) world_.Control(keyed::RebaseCommand(level));
  EXPECT_THAT(PageFrom(0), ElementsAre("-/0", "-/4", "-/1", "-/5"));
  EXPECT_EQ(next_.routing_value(), 2U);
}

TEST_F(ScanSpanTest, AnEndNeedsAnEarlierPosition) {
  EXPECT_EQ(world_.Do(SpanCall(1, 1)).status.code(), Code::kInvalidArgument);
  v1::ScanArgs args;
  args.set_end_place(1);
  EXPECT_EQ(world_.Do(testing::ScanCall(0, args)).status.code(), Code::kInvalidArgument);
}

}  // namespace
}  // namespace etalon::storage
