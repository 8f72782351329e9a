#include "common/text/utf8.h"

#include <gtest/gtest.h>

namespace etalon::text {
namespace {

TEST(Utf8, AcceptsOnlyWellFormedText) {
  for (const char* good : {"", "a", "\xC2\x80", "\xED\x9F\xBF", "\xEE\x80\x80", "\xF4\x8F\xBF\xBF"})
    EXPECT_TRUE(IsUtf8(good)) << Printable(good);
  for (const char* bad : {"\x80", "\xC0\x80", "\xC3", "\xC3(", "\xE0\x9F\xBF", "\xED\xA0\x80",
                          "\xF0\x8F\xBF\xBF", "\xF4\x90\x80\x80", "\xFF"})
    EXPECT_FALSE(IsUtf8(bad)) << Printable(bad);
}

TEST(Utf8, PrintableEscapesControlsAndCutsBetweenCharacters) {
  EXPECT_EQ(Printable("é\n\x1b[1m\xff\xC2\x9B"), R"(é\x0a\x1b[1m\xff\xc2\x9b)");
  EXPECT_EQ(Printable("aéé", 2), "aé...");
}

}  // namespace
}  // namespace etalon::text
