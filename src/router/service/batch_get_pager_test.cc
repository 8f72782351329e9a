#include "router/service/batch_get_pager.h"

#include <gmock/gmock.h>

#include <string>

#include "proto/wire.h"
#include "router/service/testing/pagers.h"

namespace etalon::router {
namespace {

using api::v1::BatchGetResponse;

api::v1::BatchGetRequest ReadsOf(int count) {
  api::v1::BatchGetRequest request;
  for (int i = 0; i < count; ++i) request.add_requests()->mutable_sharding_key()->set_int_(i);
  return request;
}

// A record's value is its sharding key and `padding`. A negative key cannot be read.
PagerRun<BatchGetResponse> BatchGet(const api::v1::BatchGetRequest& request,
                                    const std::string& padding = "") {
  return RunPager<BatchGetResponse>(
      BatchGetPager::Create(request), [&](const v1::ClientRequest& read) {
        const std::int64_t key = read.call().target().int_key();
        v1::GetResult result;
        result.set_value(std::to_string(key) + padding);
        v1::ClientResponse response;
        response.mutable_call()->set_result(result.SerializeAsString());
        if (key < 0) *response.mutable_call()->mutable_status() = ToProto(DeadlineExceeded("late"));
        return response;
      });
}

TEST(BatchGetPager, RespondsOnceInTheOrderOfTheRequests) {
  for (const int count : {0, 1, BatchGetPager::kMaxReads}) {
    const auto run = BatchGet(ReadsOf(count));
    ASSERT_TRUE(run.status.ok()) << run.status.ToString();
    ASSERT_EQ(run.messages.size(), 1u);
    ASSERT_EQ(run.messages[0].responses_size(), count);
    for (int i = 0; i < count; ++i) {
      EXPECT_EQ(run.messages[0].responses(i).value(), std::to_string(i));
    }
    EXPECT_LE(run.most_in_flight, BatchGetPager::kMaxInFlight);
  }
}

TEST(BatchGetPager, FailsWithTheReadThatFailed) {
  api::v1::BatchGetRequest request = ReadsOf(100);
  request.mutable_requests(70)->mutable_sharding_key()->set_int_(-1);
  const auto run = BatchGet(request);
  EXPECT_EQ(run.status.ToString(), "DEADLINE_EXCEEDED/DEADLINE_PASSED: read 70: late");
  EXPECT_TRUE(run.messages.empty());
  request.mutable_requests(3)->clear_sharding_key();
  EXPECT_THAT(BatchGet(request).status.message(), ::testing::StartsWith("read 3: sharding_key"));
}

TEST(BatchGetPager, LimitsReadsAndValues) {
  EXPECT_EQ(BatchGet(ReadsOf(BatchGetPager::kMaxReads + 1)).status.reason(), Reason::kTooLarge);
  const std::string mebibyte(std::size_t{1} << 20, 'x');
  EXPECT_TRUE(BatchGet(ReadsOf(31), mebibyte).status.ok());
  EXPECT_EQ(BatchGet(ReadsOf(32), mebibyte).status.reason(), Reason::kTooLarge);
}

}  // namespace
}  // namespace etalon::router
