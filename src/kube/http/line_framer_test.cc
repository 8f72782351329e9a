#include "kube/http/line_framer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace etalon::kube {
namespace {

using testing::ElementsAre;

TEST(LineFramerTest, LinesAreTheSameHoweverTheBytesAreCut) {
  const std::string text = "one\n\ntwo and more\nthree\nbegun";
  for (std::size_t step = 1; step <= text.size(); ++step) {
    LineFramer framer(100);
    std::deque<std::string> lines;
    for (std::size_t at = 0; at < text.size(); at += step) {
      ASSERT_TRUE(framer.Feed(std::string_view(text).substr(at, step), lines));
    }
    EXPECT_THAT(lines, ElementsAre("one", "", "two and more", "three")) << step;
  }
}

TEST(LineFramerTest, LineOfTheLimitPassesAndALongerOneDoesNot) {
  LineFramer framer(4);
  std::deque<std::string> lines;
  EXPECT_TRUE(framer.Feed("12", lines));
  EXPECT_TRUE(framer.Feed("34\n123", lines));
  EXPECT_FALSE(framer.Feed("45\n", lines));
  EXPECT_THAT(lines, ElementsAre("1234"));
}

}  // namespace
}  // namespace etalon::kube
