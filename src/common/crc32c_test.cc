#include "common/crc32c.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace etalon {
namespace {

// RFC 3720, appendix B.4, and the common check value.
TEST(Crc32c, PublishedVectors) {
  EXPECT_EQ(Crc32c("123456789"), 0xE3069283u);
  EXPECT_EQ(Crc32c(std::string(32, '\0')), 0x8A9136AAu);
  EXPECT_EQ(Crc32c(std::string(32, '\xff')), 0x62A8AB43u);
  EXPECT_EQ(Crc32c(""), 0u);
}

TEST(Crc32c, ExtendsAtEveryCut) {
  const std::string text = "The quick brown fox jumps over the lazy dog";
  for (std::size_t cut = 0; cut <= text.size(); ++cut) {
    EXPECT_EQ(Crc32cExtend(Crc32c(text.substr(0, cut)), text.substr(cut)), Crc32c(text));
  }
}

TEST(Crc32c, MatchesTheDefinitionAtEveryAlignmentAndLength) {
  std::string bytes;
  for (int i = 0; i < 300; ++i) bytes.push_back(static_cast<char>(i * 167));
  for (std::size_t start = 0; start < 8; ++start) {
    std::uint32_t crc = 0xFFFFFFFFu;
    for (std::size_t last = start; last < bytes.size(); ++last) {
      crc ^= static_cast<unsigned char>(bytes[last]);
      for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) * 0x82F63B78u);
      ASSERT_EQ(Crc32c(std::string_view(bytes).substr(start, last - start + 1)), ~crc)
          << "bytes " << start << " to " << last;
    }
  }
}

}  // namespace
}  // namespace etalon
