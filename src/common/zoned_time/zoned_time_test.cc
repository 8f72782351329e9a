#include "common/zoned_time/zoned_time.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

namespace etalon {
namespace {

constexpr std::int64_t kMorning = 1798877640000;  // 2027-01-02T08:14:00Z, a Saturday.

void ExpectTime(std::int64_t millis, std::initializer_list<std::string_view> texts) {
  for (const std::string_view text : texts) {
    const Result<std::int64_t> parsed = ParseZonedTime(text);
    EXPECT_EQ(parsed.ok() ? *parsed : 0, millis) << text << ": " << parsed.status().ToString();
  }
}

void ExpectRejected(const std::string& cause, std::initializer_list<std::string_view> texts) {
  for (const std::string_view text : texts) {
    const Status status = ParseZonedTime(text).status();
    EXPECT_EQ(status.code(), Code::kInvalidArgument) << text;
    EXPECT_NE(status.message().find(cause), std::string::npos) << text << ": " << status.message();
  }
}

TEST(ZonedTime, AcceptsTimesAsPeopleTypeThem) {
  ExpectTime(kMorning, {"2027-01-02T08:14:00Z", "2027-01-02t08:14:00z", "2027-01-02 08:14Z",
                        "2027-01-02 8:14 UTC", "2027-1-2  08:14:00 utc", "2027-01-02 08:14GMT",
                        " \t2027-01-02T08:14:00Z\r\n", "2027-01-02 8:14 am Z"});
}

TEST(ZonedTime, AppliesOffsets) {
  ExpectTime(kMorning,
             {"2027-01-02T10:14:00+02:00", "2027-01-02 10:14+02", "2027-01-02 10:14 +0200",
              "2027-01-02 10:14:00 +02:00", "2027-01-02 10:14 UTC+2", "2027-01-02 13:59+05:45",
              "2027-01-01 22:44 -0930", "2027-01-02 22:14+14", "2027-01-02 07:44-00:30",
              "2027-01-02T08:14:00-00:00"});
}

TEST(ZonedTime, AcceptsTheOutputOfDate) {
  ExpectTime(kMorning, {"Sat Jan  2 08:14:00 UTC 2027", "Sat Jan  2 08:14:00 AM UTC 2027",
                        "Sat 02 Jan 2027 08:14:00 AM UTC", "Sat  2 Jan 08:14:00 UTC 2027",
                        "Sat Jan  2 12:14:00 PM +04 2027", "Sat Jan  2 12:14:00 AM -08 2027",
                        "Sat, 02 Jan 2027 08:14:00 +0000", "Fri, 01 Jan 2027 23:14:00 -0900",
                        "2 Jan 2027 08:14 GMT"});
}

TEST(ZonedTime, DropsFractionsBelowAMillisecond) {
  ExpectTime(kMorning + 500, {"2027-01-02T08:14:00.5Z", "2027-01-02T08:14:00.500999999999999Z",
                              "2027-01-02T08:14:00,500000000+00:00"});
}

TEST(ZonedTime, RejectsATimeWithoutAClearZone) {
  ExpectRejected("no zone", {"2027-01-02T08:14:00", "2027-01-02 08:14", "2027-01-02 08:14:00.25 ",
                             "Sat Jan  2 08:14:00 2027", "2027-01-02 08:14 PM"});
  ExpectRejected("ambiguous", {"2027-01-02 08:14 CST", "Sat Jan  2 08:14:00 IST 2027"});
  ExpectRejected("valid offset",
                 {"2027-01-02 08:14 +24", "2027-01-02 08:14+02:60", "2027-01-02 08:14 0200",
                  "2027-01-02 08:14+", "2027-01-02 08:14+200", "2027-01-02 08:14Z+02",
                  "2027-01-02 08:14Z tomorrow", "2027-01-02 08:14 Europe/Berlin"});
}

TEST(ZonedTime, RejectsTimesThatDoNotExist) {
  ExpectTime(1835395200000, {"2028-02-29 00:00Z"});
  ExpectRejected("does not exist", {"2027-02-29 08:14Z", "2027-04-31 08:14Z", "2027-13-01 08:14Z",
                                    "27-01-02 08:14Z", "01/02/2027 08:14Z", "T08:14Z"});
  ExpectRejected("time of day", {"2027-01-02 24:00Z", "2027-01-02 08:60Z", "2027-01-02 08:14:61Z",
                                 "2027-01-02 08:1Z", "2027-01-02 13:00 PM Z",
                                 "2027-01-02 08:14:00.Z", "2027-01-02 99999999999999999999:14Z"});
  ExpectRejected("weekday", {"Tue Jan  2 08:14:00 UTC 2027"});
  ExpectRejected("1970", {"1969-12-31 23:59Z"});
}

TEST(ZonedTime, RejectsOtherText) {
  ExpectRejected("needs a date", {"", " ", "yesterday", "2027-01-02", "08:14Z", "1798877640"});
  ExpectRejected("printable",
                 {std::string_view("2027-01-02\0 08:14Z", 18), "2027-01-02 08:14 −02"});
  EXPECT_FALSE(ParseZonedTime("infinite-future 08:14Z").ok());
}

}  // namespace
}  // namespace etalon
