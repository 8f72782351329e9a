#include "storage/node/reads/scans.h"

#include "storage/node/testing/call_world.h"

namespace etalon::storage {
namespace {

using std::chrono::seconds;
using testing::CallWorld;
using testing::KeysOf;
using testing::ScanCall;
using testing::buckets::PutCall;
using testing::buckets::RebaseCommand;
using testing::buckets::StepCommand;
using testing::buckets::WithId;

using Keys = std::vector<std::string>;

v1::ScanArgs Orders(std::uint32_t limit = 0, std::string cursor = "") {
  v1::ScanArgs args;
  args.set_space("orders");
  args.set_limit(limit);
  args.set_cursor(std::move(cursor));
  return args;
}
v1::ScanArgs WholeBucket() {
  v1::ScanArgs args;
  args.set_whole_bucket(true);
  return args;
}

class ScansTest : public ::testing::Test {
 protected:
  void Put(std::uint64_t value, const std::string& key, const std::string& data = "v") {
    ASSERT_TRUE(w.Do(PutCall(value, key, data)).status.ok());
  }
  // A page that must come.
  v1::ScanResult Page(std::uint64_t value, const v1::ScanArgs& args) {
    const auto answer = w.Do(ScanCall(value, args));
    EXPECT_TRUE(answer.status.ok()) << answer.status.ToString();
    v1::ScanResult page;
    EXPECT_TRUE(page.ParseFromString(answer.result));
    return page;
  }
  Status Refusal(std::uint64_t value, const v1::ScanArgs& args) {
    return w.Do(ScanCall(value, args)).status;
  }

  CallWorld w;
};

TEST_F(ScansTest, PagesGoOnUntilTheEnd) {
  for (const char* key : {"c", "a", "e", "b", "d"}) Put(1, key);
  Put(5, "other value");  // of the same bucket
  auto page = Page(1, Orders(2));
  EXPECT_EQ(KeysOf(page), (Keys{"a", "b"}));
  EXPECT_EQ(w.calls.scans().refs(), 1u);
  EXPECT_EQ(w.calls.scans().RefsOf(1), 1u);
  page = Page(1, Orders(2, page.cursor()));
  EXPECT_EQ(KeysOf(page), (Keys{"c", "d"}));
  page = Page(1, Orders(2, page.cursor()));
  EXPECT_EQ(KeysOf(page), (Keys{"e"}));
  EXPECT_TRUE(page.cursor().empty());
  EXPECT_EQ(w.calls.scans().refs(), 0u) << "the reference goes with the last page";
}

TEST_F(ScansTest, APageThatIsAllHoldsNoReference) {
  Put(1, "a");
  EXPECT_TRUE(Page(1, Orders(1)).cursor().empty());
  EXPECT_EQ(w.calls.scans().refs(), 0u);
}

TEST_F(ScansTest, APageIsBoundedInBytesAndALargeRecordIsAPageOfItsOwn) {
  const std::string half(kScanPageBytes / 2 - 100, 'x');
  for (const char* key : {"a", "b", "c"}) Put(1, key, half);
  Put(1, "d", std::string(kScanPageBytes, 'x'));
  std::vector<Keys> pages;
  std::string cursor;
  do {
    const auto page = Page(1, Orders(0, cursor));
    pages.push_back(KeysOf(page));
    cursor = page.cursor();
  } while (!cursor.empty());
  EXPECT_EQ(pages, (std::vector<Keys>{{"a", "b"}, {"c"}, {"d"}}));
}

TEST_F(ScansTest, AllPagesAreOfOneSnapshot) {
  for (const char* key : {"a", "b", "c"}) Put(1, key, "old");
  auto page = Page(1, Orders(1));
  Put(1, "aa", "new");
  Put(1, "b", "new");
  ASSERT_TRUE(w.Do(testing::buckets::DeleteCall(1, "c")).status.ok());
  page = Page(1, Orders(10, page.cursor()));
  ASSERT_EQ(KeysOf(page), (Keys{"b", "c"}));
  EXPECT_EQ(page.records(0).value(), "old");
  EXPECT_EQ(KeysOf(Page(1, Orders())), (Keys{"a", "aa", "b"})) << "a new scan sees what is";
}

TEST_F(ScansTest, StartsAndEndsAtKeys) {
  for (const char* key : {"a", "b", "c", "d"}) Put(1, key);
  auto args = Orders();
  args.set_start("b");
  args.set_end("d");
  EXPECT_EQ(KeysOf(Page(1, args)), (Keys{"b", "c"}));
}

TEST_F(ScansTest, AWholeBucketHasTheRecordsOfAllItsKeysAndNothingElse) {
  ASSERT_TRUE(w.Do(WithId(PutCall(1, "a", "v"), 3, 4)).status.ok());
  Put(5, "b");
  Put(2, "another bucket");
  const auto page = Page(1, WholeBucket());
  EXPECT_EQ(KeysOf(page), (Keys{"a", "b"})) << "without the results of request IDs";
  EXPECT_EQ(page.records(1).routing_value(), 5u);
  EXPECT_EQ(page.records(1).space(), "orders");
}

// Every thousandth key has a record in the space that is looked for, and the result of a request
// ID.
TEST_F(ScansTest, AWholeBucketIsSearchedForASpaceInBoundedSteps) {
  v1::PutArgs rare;
  rare.set_space("accounts");
  rare.set_key("rare");
  for (std::uint64_t i = 0; i <= kMaxScanSkips; ++i) {  // one more than a page passes
    Put(1 + 4 * i, "common");
    if (i % 1000 != 0) continue;
    v1::Call call = PutCall(1 + 4 * i, "", "");
    call.set_args(rare.SerializeAsString());
    ASSERT_TRUE(w.Do(WithId(call, 3, i + 1)).status.ok());
  }
  v1::ScanArgs args = WholeBucket();
  args.set_space("accounts");
  Keys found;
  int pages = 0;
  do {
    const auto page = Page(1, args);
    for (const std::string& key : KeysOf(page)) found.push_back(key);
    args.set_cursor(page.cursor());
    ++pages;
  } while (!args.cursor().empty());
  EXPECT_EQ(found, (Keys{"rare", "rare", "rare"}));
  EXPECT_EQ(pages, 2);
}

TEST_F(ScansTest, ACursorDoesNotLeadToAnotherSpace) {
  for (const char* key : {"a", "b", "c"}) Put(1, key);
  for (v1::ScanArgs first : {Orders(), WholeBucket()}) {
    first.set_limit(1);
    v1::ScanArgs next = Orders(1, Page(1, first).cursor());
    next.set_space("accounts");
    EXPECT_EQ(Refusal(1, next).code(), Code::kInvalidArgument);
    next.clear_space();
    EXPECT_EQ(KeysOf(Page(1, next)), (Keys{"b"}));
  }
}

TEST_F(ScansTest, ACursorDoesNotRevealTheKeyOfASkippedRecord) {
  for (std::uint64_t i = 0; i <= kMaxScanSkips; ++i) Put(1 + 4 * i, "confidential");
  v1::ScanArgs args = WholeBucket();
  args.set_space("accounts");
  const std::string cursor = Page(1, args).cursor();
  ASSERT_FALSE(cursor.empty());
  EXPECT_EQ(cursor.find("confidential"), std::string::npos);
}

TEST_F(ScansTest, AWholeBucketOfAHigherLevelIsAPartOfOurs) {
  Put(1, "low");
  Put(5, "high");  // 4 buckets: 5 is bucket 1 of level 0, bucket 5 of level 1
  for (const std::uint64_t value : {1u, 5u}) {
    auto call = ScanCall(value, WholeBucket());
    call.set_level(1);
    v1::ScanResult page;
    ASSERT_TRUE(page.ParseFromString(w.Do(call).result));
    EXPECT_EQ(KeysOf(page), (Keys{value == 1 ? "low" : "high"}));
  }
}

TEST_F(ScansTest, AMovedBucketStartsItsScansAgainWithAReason) {
  for (const char* key : {"a", "b"}) Put(1, key);
  for (const char* key : {"a", "b"}) Put(2, key);
  const auto moved = Page(1, Orders(1));
  const auto stays = Page(2, Orders(1));
  EXPECT_EQ(w.calls.scans().refs(), 2u);
  w.MoveAway(1);
  EXPECT_EQ(w.calls.scans().RefsOf(1), 0u) << "nothing keeps the snapshot of what is gone";
  const Status s = Refusal(1, Orders(1, moved.cursor()));
  EXPECT_EQ(s.code(), Code::kAborted);
  EXPECT_EQ(s.reason(), Reason::kScanRestarted);
  EXPECT_EQ(s.hint().destination, testing::buckets::kB) << "where to start it again";
  EXPECT_EQ(s.hint().epoch, Epoch(2));
  EXPECT_EQ(KeysOf(Page(2, Orders(1, stays.cursor()))), (Keys{"b"}));
}

TEST_F(ScansTest, ABucketAtTheEndOfItsMoveIsStillRead) {
  for (const char* key : {"a", "b"}) Put(1, key);
  const auto page = Page(1, Orders(1));
  const TransferId id = w.Open(1);
  w.Control(StepCommand(v1::TransferStep::SENDING, id));
  EXPECT_EQ(KeysOf(Page(1, Orders(1, page.cursor()))), (Keys{"b"}));
}

TEST_F(ScansTest, ADoubledModulusStartsScansAgain) {
  for (const char* key : {"a", "b"}) Put(1, key);
  const auto page = Page(1, Orders(1));
  w.Control(RebaseCommand(1));
  EXPECT_EQ(w.calls.scans().refs(), 0u);
  EXPECT_EQ(Refusal(1, Orders(1, page.cursor())).reason(), Reason::kScanRestarted);
}

TEST_F(ScansTest, ReferencesAreLeased) {
  for (const char* key : {"a", "b", "c"}) Put(1, key);
  auto page = Page(1, Orders(1));
  w.now += Scans::kLease - seconds(1);
  w.calls.OnTick();
  page = Page(1, Orders(1, page.cursor()));
  EXPECT_EQ(KeysOf(page), (Keys{"b"})) << "every page renews the lease";
  w.now += Scans::kLease - seconds(1);
  w.calls.OnTick();
  EXPECT_EQ(w.calls.scans().refs(), 1u);
  w.now += seconds(1);
  w.calls.OnTick();
  EXPECT_EQ(w.calls.scans().refs(), 0u) << "given up by a caller who has gone";
  EXPECT_EQ(Refusal(1, Orders(1, page.cursor())).reason(), Reason::kScanRestarted);
}

TEST_F(ScansTest, TheScanThatWasUsedLeastRecentlyIsEvicted) {
  for (const char* key : {"a", "b", "c"}) Put(1, key);
  v1::ScanResult continued = Page(1, Orders(1));
  const v1::ScanResult abandoned = Page(1, Orders(1));
  continued = Page(1, Orders(1, continued.cursor()));
  for (std::size_t i = 1; i < Scans::kMaxOpen; ++i) Page(1, Orders(1));
  v1::Call of_map_run = ScanCall(1, Orders(1));
  of_map_run.set_level(0);
  EXPECT_TRUE(w.Do(of_map_run).status.ok());
  EXPECT_EQ(w.calls.scans().refs(), Scans::kMaxOpen);
  EXPECT_EQ(Refusal(1, Orders(1, abandoned.cursor())).reason(), Reason::kScanRestarted);
  EXPECT_EQ(KeysOf(Page(1, Orders(1, continued.cursor()))), (Keys{"c"}));
}

TEST_F(ScansTest, TheKeysOfOpenScansAreBounded) {
  for (const char* key : {"a", "b"}) Put(1, key);
  v1::ScanArgs args = Orders(1);
  args.set_end(std::string(Scans::kMaxKeyBytes / 3, 'z'));
  for (int i = 0; i < 4; ++i) Page(1, args);
  EXPECT_EQ(w.calls.scans().refs(), 2u);
}

TEST(ScanGenerations, OpenScansPinFewGenerationsOfWrites) {
  CallWorld w(testing::buckets::TestForm(testing::buckets::kA), 10, {.checkpoint_bytes = 1000});
  for (std::size_t i = 0; i < 3 * Scans::kMaxGenerations; ++i) {
    ASSERT_TRUE(w.Do(PutCall(1, std::to_string(i), std::string(1000, 'v'))).status.ok());
    for (int twice = 0; twice < 2; ++twice) ASSERT_TRUE(w.Do(ScanCall(1, Orders(1))).status.ok());
  }
  EXPECT_EQ(w.calls.scans().refs(), 2 * Scans::kMaxGenerations);
}

TEST(ScanGenerations, ScansAreEvictedWhileTheirIndexesTakeTooMuchMemory) {
  CallWorld w(testing::buckets::TestForm(testing::buckets::kA), 10, {.checkpoint_bytes = 10'000});
  w.view.index_bytes = [&] { return 1000 * w.calls.scans().refs(); };
  for (const char* key : {"a", "b"}) ASSERT_TRUE(w.Do(PutCall(1, key, "v")).status.ok());
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(w.Do(ScanCall(1, Orders(1))).status.ok());
  EXPECT_EQ(w.calls.scans().refs(), 21U);
}

TEST_F(ScansTest, AStatelessScanKeepsNothingAndSeesLaterWrites) {
  for (const char* key : {"a", "c"}) Put(1, key);
  v1::ScanArgs args = Orders(1);
  args.set_stateless(true);
  args.set_cursor(Page(1, args).cursor());
  EXPECT_EQ(w.calls.scans().refs(), 0u);
  Put(1, "d");
  w.Control(RebaseCommand(1));
  args.set_limit(10);
  EXPECT_EQ(KeysOf(Page(1, args)), (Keys{"c", "d"}));
  EXPECT_EQ(Refusal(1, Orders(1, args.cursor())).code(), Code::kInvalidArgument);
  w.MoveAway(1);
  EXPECT_EQ(Refusal(1, args).reason(), Reason::kWrongBucket) << "the router follows the bucket";
}

TEST_F(ScansTest, AStatelessScanOfABucketRestartsWhenTheBucketIsHalved) {
  for (const std::uint64_t value : {1u, 5u}) Put(value, "a");
  v1::ScanArgs args = WholeBucket();
  args.set_limit(1);
  args.set_stateless(true);
  args.set_cursor(Page(1, args).cursor());
  w.Control(RebaseCommand(1));
  EXPECT_EQ(Refusal(1, args).reason(), Reason::kScanRestarted);
}

// Version 0.1.0 ignores the field and returns the cursor of a snapshot.
TEST_F(ScansTest, AStatelessRequestDoesNotMisreadTheCursorOfASnapshot) {
  for (const char* key : {"a", "b"}) Put(1, key);
  v1::ScanArgs args = Orders(1, Page(1, Orders(1)).cursor());
  args.set_stateless(true);
  EXPECT_EQ(KeysOf(Page(1, args)), (Keys{"b"}));
  EXPECT_EQ(Refusal(1, args).reason(), Reason::kScanRestarted);
}

// The answer was lost, or the network doubled the question: no record may be left out.
TEST_F(ScansTest, APageThatIsAskedForAgainIsTheSamePage) {
  for (const char* key : {"a", "b", "c", "d", "e"}) Put(1, key);
  const auto first = Page(1, Orders(2));
  const auto second = Page(1, Orders(2, first.cursor()));
  EXPECT_EQ(KeysOf(second), (Keys{"c", "d"}));
  EXPECT_EQ(Page(1, Orders(2, first.cursor())).SerializeAsString(), second.SerializeAsString());
  EXPECT_EQ(KeysOf(Page(1, Orders(2, second.cursor()))), (Keys{"e"}));
  EXPECT_EQ(Refusal(1, Orders(2, second.cursor())).reason(), Reason::kScanRestarted)
      << "the scan has ended";
}

TEST_F(ScansTest, OnlyCursorsOfThisScanAreTaken) {
  for (const char* key : {"a", "b"}) Put(1, key);
  const std::string cursor = Page(1, Orders(1)).cursor();
  for (const std::string& bad :
       {std::string("x"), cursor.substr(0, 8), cursor.substr(0, 8) + "beyond the end"}) {
    EXPECT_EQ(Refusal(1, Orders(1, bad)).code(), Code::kInvalidArgument);
  }
  EXPECT_EQ(Refusal(1, Orders(1, std::string(8, 'x') + cursor.substr(8))).reason(),
            Reason::kScanRestarted);
  EXPECT_EQ(Refusal(5, Orders(1, cursor)).reason(), Reason::kScanRestarted)
      << "of another key of the same bucket";
}

TEST_F(ScansTest, RefusesWhatMakesNoSense) {
  auto args = Orders();
  args.set_space("nowhere");
  EXPECT_EQ(Refusal(1, args).reason(), Reason::kUnknownSpace);
  args = v1::ScanArgs();
  args.set_start("a");
  EXPECT_EQ(Refusal(1, args).code(), Code::kInvalidArgument) << "a key without a space";
  args = WholeBucket();
  args.set_space("orders");
  args.set_end("a");
  EXPECT_EQ(Refusal(1, args).code(), Code::kInvalidArgument);
}

}  // namespace
}  // namespace etalon::storage
