#include "ctl/verify.h"

#include <gmock/gmock.h>

#include <map>
#include <string>

namespace etalon::ctl {
namespace {

class FileCheckTest : public ::testing::Test {
 protected:
  FileCheckTest() { info_.set_formed(true); }

  v1::Integrity& integrity() { return *info_.mutable_integrity(); }
  Result<bool> PollAt(int seconds) { return check_.Poll(std::chrono::seconds(seconds)); }

  Status started_;
  int requests_ = 0;
  v1::InfoResponse info_;
  FileCheck check_{{[this] { return ++requests_, started_; }, [this] { return info_; }},
                   std::chrono::seconds(5)};
};

TEST_F(FileCheckTest, IgnoresAnEarlierResultAndWaitsWhileThereIsProgress) {
  integrity().mutable_finished()->set_ended_millis_ago(200'000);
  for (int second = 0; second < 100; second += 10) {
    integrity().mutable_running()->set_bytes(second);
    ASSERT_FALSE(*PollAt(second));
  }
  EXPECT_EQ(PollAt(96).status().code(), Code::kDeadlineExceeded);
  EXPECT_EQ(requests_, 1);
}

TEST_F(FileCheckTest, ReportsDamageAlthoughTheReplicaIsVerifyingAgain) {
  integrity().mutable_running();
  ASSERT_FALSE(*PollAt(0));
  integrity().set_state(v1::Integrity::DAMAGED);
  integrity().set_cause("bad block");
  integrity().mutable_finished()->set_ended_millis_ago(500);
  EXPECT_EQ(PollAt(1).status().code(), Code::kDataLoss);
  EXPECT_THAT(PollAt(1).status().message(), ::testing::HasSubstr("bad block"));
}

TEST_F(FileCheckTest, ReportsDamageInTheLog) {
  integrity().mutable_finished()->set_damage("bad segment");
  EXPECT_THAT(PollAt(0).status().message(), ::testing::HasSubstr("bad segment"));
}

TEST_F(FileCheckTest, AReplicaWithoutItsStateIsDamaged) {
  started_ = FailedPrecondition(Reason::kUnformed, "no state");
  info_.set_formed(false);
  integrity().set_without_state(true);
  EXPECT_EQ(PollAt(0).status().code(), Code::kDataLoss);
}

TEST_F(FileCheckTest, AsksAgainAfterARestartButNotForever) {
  ASSERT_FALSE(*PollAt(0));
  ASSERT_FALSE(*PollAt(1));
  EXPECT_EQ(PollAt(2).status().code(), Code::kUnavailable);
  EXPECT_EQ(requests_, FileCheck::kMaxRequests);
}

TEST_F(FileCheckTest, SkipsAnOlderStorage) {
  started_ = Status(Code::kUnimplemented, Reason::kNone, "unknown method");
  EXPECT_TRUE(*PollAt(0));
}

// A shard whose leader "a" logs each marker at index 100.
class MarkedComparisonTest : public ::testing::Test {
 protected:
  static v1::ChecksumResponse Sum(std::uint64_t checksum) {
    v1::ChecksumResponse sum;
    sum.set_applied_index(100);
    sum.set_checksum(checksum);
    return sum;
  }
  static v1::ChecksumResponse Reading(std::uint64_t bytes) {
    v1::ChecksumResponse sum = Sum(0);
    sum.set_pending(true);
    sum.set_bytes_read(bytes);
    return sum;
  }
  Result<v1::ChecksumResponse> Answer(const std::string& replica,
                                      const v1::ChecksumRequest& request) {
    if (!request.log_marker()) return replica == "a" ? Sum(1) : follower_;
    if (replica != "a") return Unavailable(Reason::kNonMaster, "not the leader", {.leader = "a"});
    ++logged_[request.marker()];
    return Reading(0);
  }
  Result<bool> PollAt(int seconds) { return comparison_.Poll(std::chrono::seconds(seconds)); }

  Result<v1::ChecksumResponse> follower_ = Reading(0);
  std::map<std::uint64_t, int> logged_;
  MarkedComparison comparison_{
      "b",
      {"a", "b"},
      [this](const auto& replica, const auto& request) { return Answer(replica, request); },
      1,
      std::chrono::seconds(5)};
};

TEST_F(MarkedComparisonTest, WaitsAsLongAsThereIsProgress) {
  for (int second = 0; second < 100; second += 10) {
    follower_ = Reading(second);
    ASSERT_FALSE(*PollAt(second));
  }
  follower_ = Sum(1);
  EXPECT_TRUE(*PollAt(100));
  EXPECT_EQ(logged_.size(), 1U);
}

TEST_F(MarkedComparisonTest, NamesAReplicaThatMakesNoProgress) {
  ASSERT_FALSE(*PollAt(0));
  ASSERT_FALSE(*PollAt(5));
  EXPECT_THAT(PollAt(6).status().ToString(), ::testing::HasSubstr("b: the replica has read no"));
}

TEST_F(MarkedComparisonTest, ReportsDifferentChecksums) {
  follower_ = Sum(2);
  const Status status = PollAt(0).status();
  EXPECT_EQ(status.code(), Code::kDataLoss);
  EXPECT_THAT(status.message(), ::testing::HasSubstr("b has 0000000000000002"));
}

TEST_F(MarkedComparisonTest, AMissedMarkerIsReplacedByANewOne) {
  follower_ = NotFound("missed");
  ASSERT_FALSE(*PollAt(0));
  follower_ = Sum(1);
  EXPECT_TRUE(*PollAt(1));
  EXPECT_EQ(logged_.size(), 2U);
}

TEST_F(MarkedComparisonTest, MarkersAreNotRepeatedForever) {
  follower_ = NotFound("missed");
  for (int i = 1; i < MarkedComparison::kMaxMarkers; ++i) ASSERT_FALSE(*PollAt(i));
  EXPECT_EQ(PollAt(9).status().message(), "b: missed");
}

}  // namespace
}  // namespace etalon::ctl
