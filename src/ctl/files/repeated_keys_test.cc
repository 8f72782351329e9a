#include "ctl/files/repeated_keys.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

namespace etalon::ctl {
namespace {

TEST(RepeatedKeys, ComparesShardingKeySpaceAndKey) {
  const std::vector<Record> records = {{"1", "s", "k", ""},
                                       {std::int64_t{1}, "s", "k", ""},
                                       {RoutingValue(1), "s", "k", ""},
                                       {"", "s", "k1", ""},
                                       {"1", "sk", "", ""},
                                       {"1", "t", "k", ""},
                                       {"\xff", "s", "\xff", ""}};
  RepeatedKeys keys;
  for (const Record& record : records) EXPECT_FALSE(keys.Add(record));
  for (Record record : records) {
    record.value = "other";
    EXPECT_TRUE(keys.Add(record));
  }
  EXPECT_EQ(keys.count(), records.size());
  EXPECT_TRUE(keys.exact());
}

TEST(RepeatedKeys, EstimatesBeyondItsCapacityWithoutAFalseAlarm) {
  constexpr int kKeys = 50'000;
  RepeatedKeys keys(/*capacity=*/2000);
  const auto add_all = [&] {
    for (int i = 0; i < kKeys; ++i) keys.Add({"a", "s", std::to_string(i), ""});
  };
  add_all();
  EXPECT_FALSE(keys.exact());
  EXPECT_EQ(keys.count(), 0U);
  for (int i = 0; i <= 100; ++i) keys.Add({"a", "s", "frequent", ""});
  EXPECT_EQ(keys.count(), 100U);
  add_all();
  EXPECT_NEAR(static_cast<double>(keys.count()), kKeys, kKeys * 0.1);
}

}  // namespace
}  // namespace etalon::ctl
