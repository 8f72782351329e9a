#include "operator/manifest/quantity.h"

#include <gtest/gtest.h>

namespace etalon::controller {
namespace {

TEST(Quantity, TakesWhatKubernetesTakes) {
  EXPECT_EQ(ParseQuantity("0"), 0u);
  EXPECT_EQ(ParseQuantity("1500"), 1500u);
  EXPECT_EQ(ParseQuantity("200Mi"), 200u << 20);
  EXPECT_EQ(ParseQuantity("1.5Gi"), 3u << 29);
  EXPECT_EQ(ParseQuantity("1k"), 1000u);
  EXPECT_EQ(ParseQuantity("1Ki"), 1024u);
  EXPECT_EQ(ParseQuantity("10G"), 10'000'000'000u);
  EXPECT_EQ(ParseQuantity("2e3"), 2000u);
  EXPECT_EQ(ParseQuantity("1E"), 1'000'000'000'000'000'000u);
}

TEST(Quantity, RoundsUpAndCapsAsKubernetesDoes) {
  EXPECT_EQ(ParseQuantity("10.1Gi"), 10'844'792'423u);
  EXPECT_EQ(ParseQuantity("10844792422400m"), 10'844'792'423u) << "as the API server stores it";
  EXPECT_EQ(ParseQuantity("1.2Ti"), 1'319'413'953'332u);
  EXPECT_EQ(ParseQuantity("4.1G"), 4'100'000'000u);
  EXPECT_EQ(ParseQuantity("+.5Ki"), 512u);
  EXPECT_EQ(ParseQuantity("5.e+2"), 500u);
  EXPECT_EQ(ParseQuantity("15E-1"), 2u);
  EXPECT_EQ(ParseQuantity("1n"), 1u);
  EXPECT_EQ(ParseQuantity("0e9999"), 0u);
  for (const char* text : {"9999E", "8Ei", "1e9999", "9223372036854775807.5"})
    EXPECT_EQ(ParseQuantity(text), 9'223'372'036'854'775'807u) << text;
}

TEST(Quantity, RefusesTheRest) {
  for (const char* text : {"", "Mi", ".", "-1", "1K", "1ki", "1Mib", "1.2.3", " 1", "1 ", "1e",
                           "1e+", "1e3k", "0x10", "inf", "nan"}) {
    EXPECT_FALSE(ParseQuantity(text).has_value()) << text;
  }
}

}  // namespace
}  // namespace etalon::controller
