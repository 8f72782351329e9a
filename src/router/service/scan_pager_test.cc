#include "router/service/scan_pager.h"

#include <gmock/gmock.h>

#include <map>
#include <string>
#include <vector>

#include "proto/wire.h"
#include "router/service/testing/pagers.h"

namespace etalon::router {
namespace {

using api::v1::ScanRequest;
using api::v1::ScanResponse;
using ScanRun = PagerRun<ScanResponse>;

// Record i of bucket b has the key "b/i". Every sharding key has the records of bucket 0.
class ScanPagerTest : public ::testing::Test {
 protected:
  v1::ClientResponse Node(const v1::ClientRequest& request) {
    if (request.has_bucket_id()) return BucketCountResponse(bucket_count_, 1);
    v1::ScanArgs args;
    EXPECT_TRUE(args.ParseFromString(request.call().args()));
    EXPECT_NE(args.stateless(), args.has_position());
    last_call_ = request.call();
    const auto bucket =
        static_cast<std::uint32_t>(request.call().target().routing_value() % bucket_count_);
    v1::ClientResponse response;
    if (bucket == broken_bucket_) {
      *response.mutable_call()->mutable_status() = ToProto(DeadlineExceeded("late"));
      return response;
    }
    const std::string from = args.position() + args.cursor();
    int next = from.empty() ? 0 : std::stoi(from);
    v1::ScanResult page;
    const int end =
        std::min(sizes_[bucket], next + std::min(page_records_, static_cast<int>(args.limit())));
    for (; next < end; ++next) {
      v1::Record& record = *page.add_records();
      record.set_key(Key(bucket, next));
      record.set_value(value_);
    }
    if (args.has_position()) {
      page.mutable_next()->set_done(next == sizes_[bucket]);
      page.mutable_next()->set_routing_value(bucket + bucket_count_);
      page.mutable_next()->set_position(std::to_string(next));
    } else if (next < sizes_[bucket]) {
      page.set_cursor(std::to_string(next));
    }
    response.mutable_call()->set_result(page.SerializeAsString());
    return response;
  }

  ScanRun Scan(const ScanRequest& request) {
    return RunPager<ScanResponse>(ScanPager::Create(request),
                                  [this](const auto& one) { return Node(one); });
  }

  static std::string Key(std::uint32_t bucket, int index) {
    return std::to_string(bucket) + "/" + std::to_string(index);
  }
  std::vector<std::string> AllKeys() const {
    std::vector<std::string> keys;
    for (const auto& [bucket, size] : sizes_) {
      for (int i = 0; i < size; ++i) keys.push_back(Key(bucket, i));
    }
    return keys;
  }
  static void AppendKeys(const ScanResponse& message, std::vector<std::string>* keys) {
    for (const api::v1::Record& record : message.records()) keys->push_back(record.key());
  }
  static std::vector<std::string> KeysOf(const ScanRun& run) {
    std::vector<std::string> keys;
    for (const ScanResponse& message : run.messages) AppendKeys(message, &keys);
    return keys;
  }

  std::uint32_t bucket_count_ = 50;
  std::map<std::uint32_t, int> sizes_ = {{0, 7}, {1, 1}, {20, 12}, {21, 3}, {22, 9}, {49, 4}};
  int page_records_ = 5;
  std::string value_ = "v";
  std::optional<std::uint32_t> broken_bucket_;
  v1::ClientCall last_call_;
};

TEST_F(ScanPagerTest, ReadsTheCollectionInOrder) {
  const ScanRun run = Scan({});
  ASSERT_TRUE(run.status.ok()) << run.status.ToString();
  EXPECT_EQ(KeysOf(run), AllKeys());
  EXPECT_EQ(run.messages.back().resume_token(), "");
}

TEST_F(ScanPagerTest, ReadsOneBucketOrShardingKey) {
  ScanRequest request;
  request.set_bucket(21);
  EXPECT_THAT(KeysOf(Scan(request)), ::testing::ElementsAre("21/0", "21/1", "21/2"));
  request.mutable_sharding_key()->set_text("alice");
  request.mutable_read()->set_mode(api::v1::READ_MODE_BALANCED);
  request.mutable_read()->set_max_staleness_millis(7);
  EXPECT_EQ(KeysOf(Scan(request)).size(), 7u);
  EXPECT_EQ(last_call_.target().string_key(), "alice");
  EXPECT_EQ(last_call_.mode(), v1::MODE_BRO);
  EXPECT_EQ(last_call_.max_staleness_millis(), 7u);
}

TEST_F(ScanPagerTest, EveryTokenResumesWithoutGapsOrRepeats) {
  std::vector<std::string> before;
  const ScanRun whole = Scan({});
  ASSERT_GT(whole.messages.size(), 3u);
  for (const ScanResponse& message : whole.messages) {
    AppendKeys(message, &before);
    if (message.resume_token().empty()) break;
    ScanRequest request;
    request.set_resume_token(message.resume_token());
    std::vector<std::string> keys = before;
    for (const ScanResponse& rest : Scan(request).messages) AppendKeys(rest, &keys);
    EXPECT_EQ(keys, AllKeys());
  }
}

TEST_F(ScanPagerTest, EveryLimitIsExact) {
  for (const bool by_key : {false, true}) {
    if (by_key) sizes_ = {{0, 23}};
    const std::vector<std::string> all = AllKeys();
    for (std::size_t limit = 1; limit <= all.size() + 1; ++limit) {
      ScanRequest request;
      if (by_key) request.mutable_sharding_key()->set_int_(0);
      request.set_limit(limit);
      std::vector<std::string> keys;
      do {
        const ScanRun run = Scan(request);
        ASSERT_TRUE(run.status.ok()) << run.status.ToString();
        ASSERT_EQ(KeysOf(run).size(), std::min(limit, all.size() - keys.size())) << limit;
        for (const ScanResponse& message : run.messages) AppendKeys(message, &keys);
        request.set_resume_token(run.messages.back().resume_token());
      } while (!request.resume_token().empty());
      EXPECT_EQ(keys, all) << limit;
    }
  }
}

TEST_F(ScanPagerTest, EmptyBucketsCostOnlyAnOccasionalToken) {
  bucket_count_ = 3000;
  sizes_.clear();
  const ScanRun run = Scan({});
  EXPECT_TRUE(run.status.ok());
  EXPECT_GE(run.messages.size(), 10u);
  EXPECT_LE(run.messages.size(), 12u);
  EXPECT_EQ(run.most_in_flight, ScanPager::kMaxReadAhead);
}

TEST_F(ScanPagerTest, LargePagesLimitTheReadAheadAndTheMessages) {
  sizes_.clear();
  for (std::uint32_t bucket = 0; bucket < 20; ++bucket) sizes_[bucket] = 1;
  bucket_count_ = 20;
  value_.assign(std::size_t{1} << 20, 'x');
  const ScanRun run = Scan({});
  EXPECT_EQ(KeysOf(run), AllKeys());
  EXPECT_LE(run.most_in_flight, 4u);
  EXPECT_LT(run.largest_message, std::size_t{2} << 20);
}

TEST_F(ScanPagerTest, RequestsNothingWhileTheClientDoesNotRead) {
  const std::unique_ptr<Pager> pager = *ScanPager::Create({});
  int answered = 0;
  for (int round = 0; round < 10; ++round) {
    for (const v1::ClientRequest& request : pager->TakeRequests({})) {
      v1::ClientResponse response = Node(request);
      response.set_id(request.id());
      pager->OnResponse({}, response);
      ++answered;
    }
  }
  EXPECT_EQ(answered, 2);  // The bucket count and one page.
  pager->Stop(Unavailable(Reason::kRouterIsDisabled, ""));
  EXPECT_FALSE(pager->TakeMessage());
  EXPECT_EQ(pager->end()->reason(), Reason::kRouterIsDisabled);
}

TEST_F(ScanPagerTest, AFailureFollowsTheRecordsBeforeIt) {
  broken_bucket_ = 21;
  const ScanRun run = Scan({});
  EXPECT_EQ(run.status.code(), Code::kDeadlineExceeded);
  std::vector<std::string> keys = KeysOf(run);
  EXPECT_EQ(keys.back(), "20/11");
  broken_bucket_.reset();
  ScanRequest request;
  request.set_resume_token(run.messages.back().resume_token());
  for (const ScanResponse& message : Scan(request).messages) AppendKeys(message, &keys);
  EXPECT_EQ(keys, AllKeys());
}

TEST_F(ScanPagerTest, RejectsDamagedAndForeignTokens) {
  ScanRequest request;
  request.set_limit(25);
  const std::string token = Scan(request).messages.back().resume_token();
  const auto rejected = [&](ScanRequest other, const std::string& with) {
    other.set_resume_token(with);
    return Scan(other).status.code() == Code::kInvalidArgument;
  };
  EXPECT_FALSE(rejected(request, token));
  for (std::size_t i = 0; i < token.size(); ++i) {
    std::string damaged = token;
    damaged[i] ^= 1;
    EXPECT_TRUE(rejected(request, damaged)) << i;
    EXPECT_TRUE(i == 0 || rejected(request, token.substr(0, i))) << i;
  }
  std::vector<ScanRequest> others(3);
  others[0].set_space("other");
  others[1].set_bucket(22);
  others[2].mutable_sharding_key()->set_text("");
  for (const ScanRequest& other : others) EXPECT_TRUE(rejected(other, token));
  bucket_count_ = 7;  // Another collection.
  EXPECT_TRUE(rejected(request, token));
}

TEST_F(ScanPagerTest, RejectsInvalidRequests) {
  ScanRequest request;
  request.set_bucket(50);
  EXPECT_EQ(Scan(request).status.reason(), Reason::kBucketOutOfRange);
  request.set_space("s");
  request.set_start("a");
  EXPECT_EQ(Scan(request).status.code(), Code::kInvalidArgument);
  request.mutable_sharding_key();
  EXPECT_THAT(Scan(request).status.message(), ::testing::HasSubstr("sharding_key is missing"));
}

}  // namespace
}  // namespace etalon::router
