#include "ctl/collection_scan.h"

#include <gtest/gtest.h>

#include <set>

namespace etalon::ctl {
namespace {

constexpr std::uint32_t kScannedBuckets = 20;

// Each bucket has an empty page, and then a page with one record at a higher routing value.
Result<std::string> TwoPages(const v1::ClientCall& call) {
  v1::ScanArgs args;
  EXPECT_TRUE(args.ParseFromString(call.args()) && args.has_position());
  v1::ScanResult page;
  if (args.position().empty()) {
    page.mutable_next()->set_routing_value(call.target().routing_value() + kScannedBuckets);
    page.mutable_next()->set_position("second");
  } else {
    page.add_records()->set_routing_value(call.target().routing_value());
    page.mutable_next()->set_done(true);
  }
  return page.SerializeAsString();
}

TEST(ScanCollection, FollowsEveryBucketToItsEndWithBoundedReads) {
  std::multiset<std::uint64_t> seen;
  std::uint32_t unhandled = 0;
  double progress = 0;
  const Status status = ScanCollection(
      kScannedBuckets, "",
      [&](const v1::ClientCall& call, const auto& done) {
        EXPECT_LE(++unhandled, kPagesInFlight + 1);
        done(TwoPages(call));
      },
      [&](const v1::ScanResult& page, double fraction) {
        --unhandled;
        progress = fraction;
        for (const v1::Record& record : page.records()) seen.insert(record.routing_value());
        return OkStatus();
      });
  EXPECT_TRUE(status.ok());
  EXPECT_EQ(progress, 1);
  EXPECT_EQ(seen.size(), kScannedBuckets);
  for (std::uint32_t i = 0; i < kScannedBuckets; ++i)
    EXPECT_EQ(seen.count(kScannedBuckets + i), 1u);
}

TEST(ScanCollection, FailsIfAnyPageFailsOrComesFromAnOldStorage) {
  const auto code = [](const Result<std::string>& last_page) {
    return ScanCollection(
               kScannedBuckets, "",
               [&](const v1::ClientCall& call, const auto& done) {
                 const bool last = call.target().routing_value() == 2 * kScannedBuckets - 1;
                 done(last ? last_page : TwoPages(call));
               },
               [](const v1::ScanResult&, double) { return OkStatus(); })
        .code();
  };
  EXPECT_EQ(code(DataLoss("corrupt")), Code::kDataLoss);
  EXPECT_EQ(code(std::string()), Code::kUnimplemented);
}

}  // namespace
}  // namespace etalon::ctl
