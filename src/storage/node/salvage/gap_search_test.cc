#include "storage/node/salvage/gap_search.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

namespace etalon::storage {
namespace {

// Where a search from `cursor` ends if reads succeed up to `bound`.
std::string SearchUpTo(std::string cursor, const std::string& bound) {
  GapSearch search;
  std::string failed;
  while (const std::optional<std::string> end = search.NextEnd(cursor, failed)) {
    EXPECT_GT(*end, cursor);
    failed = *end <= bound ? "" : *end;
    if (failed.empty()) cursor = *end;
  }
  return cursor;
}

TEST(GapSearch, ReachesExactlyTheLastReadableEnd) {
  using namespace std::string_literals;
  const std::string keys[] = {""s,    "\0"s,    "\0state"s,         "\1"s,  "\1\0\0\0"s,
                              "\1a"s, "\1a\0"s, "\1a\xff\xff\xff"s, "\1b"s, "\1customer-17"s};
  for (const std::string& cursor : keys) {
    for (const std::string& bound : keys) {
      EXPECT_EQ(SearchUpTo(cursor, bound), cursor < bound ? bound : cursor);
    }
  }
}

TEST(GapSearch, EndsAlthoughEverySingleKeyCanBeRead) {
  GapSearch search;
  std::string cursor = "a";
  std::string failed;
  while (const std::optional<std::string> end = search.NextEnd(cursor, failed)) {
    failed = *end == cursor + '\0' ? "" : *end;
    if (failed.empty()) cursor = *end;
    ASSERT_LT(cursor.size(), 1000U);
  }
}

}  // namespace
}  // namespace etalon::storage
