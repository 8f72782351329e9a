#include "ctl/files/expiry.h"

#include <gtest/gtest.h>

namespace etalon::ctl {
namespace {

TEST(ParseTtl, TakesSecondsAndUnits) {
  for (const char* day : {"86400", "1d", "24h", "23.5h30m", "86400000ms"}) {
    EXPECT_EQ(ParseTtl(day).value(), 86'400'000U) << day;
  }
  EXPECT_EQ(TtlText(5'400'000), "1h30m");
  for (const char* invalid :
       {"", "0", "-1", "-1s", "1us", "d", "1h30", "1M", "inf", "36526d", "99999999999999999999"}) {
    EXPECT_FALSE(ParseTtl(invalid).ok()) << invalid;
  }
}

TEST(ParseExpiry, TakesOnlyUnambiguousTimes) {
  for (const char* time : {"1893456000", "1893456000000", "2030-01-01T00:00:00Z",
                           "2030-01-01T02:00:00.000+02:00", "2030-01-01 00:00:00+00"}) {
    EXPECT_EQ(ExpiryText(ParseExpiry(time).value()), "2030-01-01T00:00:00.000Z") << time;
  }
  EXPECT_EQ(ParseExpiry(ExpiryText(kNeverExpires)).value(), kNeverExpires);
  EXPECT_EQ(ParseExpiry(ExpiryText(kLatestExpiry)).value(), kLatestExpiry);
  for (const char* invalid : {"", "3600", "-1", "20300101", "2030-01-01", "2030-01-01 00:00:00",
                              "1970-01-01T00:00:00Z", "1893456000000000", "infinite-future"}) {
    EXPECT_FALSE(ParseExpiry(invalid).ok()) << invalid;
  }
}

}  // namespace
}  // namespace etalon::ctl
