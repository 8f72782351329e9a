#include "router/service/map_pager.h"

#include <gmock/gmock.h>

#include <map>
#include <string>
#include <vector>

#include "proto/wire.h"
#include "router/service/testing/pagers.h"

namespace etalon::router {
namespace {

using api::v1::MapCallResponse;
using MapRun = PagerRun<MapCallResponse>;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::Pair;

class MapPagerTest : public ::testing::Test {
 protected:
  MapPagerTest() { request_.set_function("m.f"); }

  // Like the node, it returns results in no useful order.
  v1::ClientResponse Node(const v1::ClientRequest& request) {
    if (request.has_bucket_id()) return BucketCountResponse(bucket_count_, level_);
    const v1::MapCallRequest& call = request.map_call();
    windows_.push_back(call.buckets_size());
    v1::ClientResponse response;
    v1::MapCallResponse& out = *response.mutable_map_call();
    for (std::uint32_t part = bucket_count_ << level_; part-- > 0;) {
      const auto& named = call.buckets();
      if (std::count(named.begin(), named.end(), part % (bucket_count_ << call.level())) == 0) {
        continue;
      }
      ++runs_[part];
      v1::MapResult& result = *out.add_results();
      result.set_bucket(part);
      result.set_level(level_);
      result.set_result(result_);
      if (failures_.contains(part)) *result.mutable_status() = ToProto(failures_.at(part));
    }
    if (call.buckets_size() > largest_window_) {
      out.clear_results();
      *out.mutable_status() = ToProto(ResourceExhausted("too much", Reason::kTooLarge));
    }
    return response;
  }

  MapRun Map(Duration round_time = Duration::zero()) {
    return RunPager<MapCallResponse>(
        MapPager::Create(request_), [this](const auto& one) { return Node(one); }, round_time);
  }
  void Answer(Pager& pager, const std::vector<v1::ClientRequest>& requests) {
    ASSERT_EQ(requests.size(), 1u);
    pager.OnResponse({}, Node(requests[0]));
  }

  static void AppendBuckets(const MapCallResponse& message, std::vector<std::uint32_t>* buckets) {
    for (const api::v1::MapResult& result : message.results()) buckets->push_back(result.bucket());
  }
  static std::vector<std::uint32_t> BucketsOf(const MapRun& run) {
    std::vector<std::uint32_t> buckets;
    for (const MapCallResponse& message : run.messages) AppendBuckets(message, &buckets);
    return buckets;
  }

  api::v1::MapCallRequest request_;
  std::uint32_t bucket_count_ = 100;
  std::uint32_t level_ = 0;
  std::string result_ = "1";
  std::map<std::uint32_t, Status> failures_;
  int largest_window_ = 1 << 20;
  std::vector<int> windows_;
  std::map<std::uint32_t, int> runs_;
};

TEST_F(MapPagerTest, ARenewableCallEndsBeforeItsIdExpires) {
  request_.set_write(true);
  request_.mutable_request_id()->set_client(7);
  request_.mutable_request_id()->set_ttl_millis(6000);
  EXPECT_EQ(BucketsOf(Map(std::chrono::seconds(1))).size(), bucket_count_);
  runs_.clear();
  request_.set_renewable(true);
  std::size_t results = 0;
  int streams = 0;
  for (bool renew = true; renew; ++streams) {
    const MapRun run = Map(std::chrono::seconds(1));
    ASSERT_TRUE(run.status.ok());
    results += BucketsOf(run).size();
    ASSERT_EQ(runs_.size(), results) << "no bucket after the token has started";
    renew = run.messages.back().renew();
    request_.set_resume_token(run.messages.back().resume_token());
  }
  EXPECT_GT(streams, 1);
  EXPECT_EQ(results, bucket_count_);
  EXPECT_THAT(runs_, Each(Pair(::testing::_, 1)));

  request_.clear_resume_token();
  largest_window_ = 2;
  EXPECT_EQ(BucketsOf(Map(std::chrono::seconds(1))).size(), bucket_count_)
      << "a window whose results were dropped rules out a renewal";
}

TEST_F(MapPagerTest, RunsEachBucketOnceInGrowingWindows) {
  const MapRun run = Map();
  ASSERT_TRUE(run.status.ok()) << run.status.ToString();
  const std::vector<std::uint32_t> buckets = BucketsOf(run);
  EXPECT_EQ(buckets.size(), 100u);
  EXPECT_TRUE(std::is_sorted(buckets.begin(), buckets.end()));
  EXPECT_THAT(runs_, Each(Pair(::testing::_, 1)));
  EXPECT_THAT(windows_, ElementsAre(4, 8, 16, 32, 40));
  EXPECT_EQ(run.messages.back().resume_token(), "");
}

TEST_F(MapPagerTest, SlowWindowsShrink) {
  bucket_count_ = 9;
  EXPECT_TRUE(Map(2 * MapPager::kWindowTime).status.ok());
  EXPECT_THAT(windows_, ElementsAre(4, 2, 1, 1, 1));
}

TEST_F(MapPagerTest, GroupsThePartsOfNamedBuckets) {
  level_ = 1;
  for (const std::uint32_t bucket : {9, 0, 9, 4}) request_.add_buckets(bucket);
  EXPECT_THAT(BucketsOf(Map()), ElementsAre(0, 100, 4, 104, 9, 109));
  request_.add_buckets(100);
  runs_.clear();
  EXPECT_EQ(Map().status.reason(), Reason::kBucketOutOfRange);
  EXPECT_TRUE(runs_.empty());
}

// The parts of one bucket need several messages here.
TEST_F(MapPagerTest, EveryTokenResumesWithExactlyTheMissingParts) {
  bucket_count_ = 5;
  level_ = 3;
  result_.assign(600'000, '1');
  request_.set_write(true);
  const MapRun whole = Map();
  EXPECT_LE(whole.largest_message, MapPager::kMessageBytes + 1024);
  const std::vector<std::uint32_t> all = BucketsOf(whole);
  ASSERT_EQ(all.size(), 40u);
  std::vector<std::uint32_t> before;
  for (const MapCallResponse& message : whole.messages) {
    AppendBuckets(message, &before);
    if (message.resume_token().empty()) break;
    request_.set_resume_token(message.resume_token());
    runs_.clear();
    std::vector<std::uint32_t> buckets = before;
    for (const MapCallResponse& rest : Map().messages) AppendBuckets(rest, &buckets);
    EXPECT_EQ(buckets, all);
    EXPECT_EQ(runs_.size(), all.size() - before.size());
  }
  EXPECT_EQ(before, all);
}

TEST_F(MapPagerTest, AFunctionsErrorIsItsBucketsResult) {
  bucket_count_ = 3;
  failures_[0] = FailedPrecondition(Reason::kFunctionFailed, "no", {.text = "NO"});
  failures_[2] = ResourceExhausted("steps", Reason::kFunctionLimit);
  const MapRun run = Map();
  ASSERT_TRUE(run.status.ok()) << run.status.ToString();
  const auto& results = run.messages.at(0).results();
  EXPECT_EQ(results[0].error().metadata().at("code"), "NO");
  EXPECT_EQ(results[1].result_json(), "1");
  EXPECT_EQ(results[2].error().reason(), "FUNCTION_LIMIT");
}

TEST_F(MapPagerTest, AWriteRejectsARequestIdWithClientZero) {
  request_.set_write(true);
  request_.mutable_request_id()->set_sequence(1);
  EXPECT_EQ(MapPager::Create(request_).status().reason(), Reason::kMalformed);
}

TEST_F(MapPagerTest, AnyOtherErrorEndsTheStream) {
  request_.set_write(true);
  request_.mutable_request_id()->set_client(1);
  for (const Status& failure :
       {ResourceExhausted("full", Reason::kDiskFull), Unavailable(Reason::kOutcomeUnknown, "lost"),
        DeadlineExceeded("late"), InvalidArgument("set write"),
        Status(Code::kUnimplemented, Reason::kUnknownFunction, "no such")}) {
    failures_[6] = failure;
    const MapRun run = Map();
    EXPECT_EQ(run.status.ToString(), failure.ToString());
    EXPECT_THAT(BucketsOf(run), ElementsAre(0, 1, 2, 3));
  }
}

TEST_F(MapPagerTest, HalvesAWindowThatIsTooLarge) {
  bucket_count_ = 4;
  largest_window_ = 1;
  EXPECT_THAT(BucketsOf(Map()), ElementsAre(0, 1, 2, 3));
  largest_window_ = 0;
  EXPECT_EQ(Map().status.reason(), Reason::kTooLarge);
}

TEST_F(MapPagerTest, AWriteWithoutARequestIdIsNeverRepeated) {
  request_.set_write(true);
  largest_window_ = 4;
  EXPECT_EQ(Map().status.reason(), Reason::kOutcomeUnknown);
  EXPECT_THAT(runs_, Each(Pair(::testing::_, 1)));

  // Other buckets of the window were written, so the error must not invite a resume.
  failures_[2] = ResourceExhausted("busy");
  EXPECT_EQ(Map().status.reason(), Reason::kOutcomeUnknown);
  request_.add_buckets(2);
  EXPECT_EQ(Map().status.reason(), Reason::kOverloaded);
}

TEST_F(MapPagerTest, TheResultsOfAWriteWithoutARequestIdAlwaysFitTheNode) {
  request_.set_write(true);
  level_ = 2;
  EXPECT_TRUE(Map().status.ok());
  EXPECT_EQ(*std::max_element(windows_.begin(), windows_.end()), 8);
}

TEST_F(MapPagerTest, OnlyAWriteInFlightDelaysAStop) {
  for (const bool write : {false, true}) {
    request_.set_write(write);
    const std::unique_ptr<Pager> pager = *MapPager::Create(request_);
    Answer(*pager, pager->TakeRequests({}));
    const std::vector<v1::ClientRequest> window = pager->TakeRequests({});
    pager->Stop(Unavailable(Reason::kRouterIsDisabled, ""));
    EXPECT_EQ(pager->end().has_value(), !write);
    Answer(*pager, window);
    EXPECT_TRUE(pager->TakeRequests({}).empty());
    EXPECT_EQ(pager->TakeMessage().has_value(), write);
    ASSERT_TRUE(pager->end());
    EXPECT_EQ(pager->end()->reason(), Reason::kRouterIsDisabled);
  }
}

TEST_F(MapPagerTest, RejectsBuiltInsAndForeignTokens) {
  request_.set_resume_token(Map().messages.at(0).resume_token());
  EXPECT_TRUE(Map().status.ok());
  bucket_count_ = 3;  // Another collection.
  EXPECT_EQ(Map().status.code(), Code::kInvalidArgument);
  bucket_count_ = 100;
  request_.set_args_json("2");
  EXPECT_EQ(Map().status.code(), Code::kInvalidArgument);
  request_.set_function("delete");
  EXPECT_EQ(Map().status.reason(), Reason::kUnknownFunction);
}

}  // namespace
}  // namespace etalon::router
