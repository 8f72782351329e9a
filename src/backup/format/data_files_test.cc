#include "backup/format/data_files.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "common/random.h"

namespace etalon::backup {
namespace {

std::string NoiseOf(std::size_t bytes, std::uint64_t symbols) {
  Random random(bytes);
  std::string noise(bytes, '\0');
  for (char& byte : noise) byte = static_cast<char>(random.Below(symbols));
  return noise;
}

TEST(Compression, IncompressibleValuesDoNotHideOtherSavings) {
  constexpr std::size_t kHalf = 400'000;
  const std::string encrypted = NoiseOf(kHalf, 256);
  EXPECT_LT(Compress(encrypted)->size(), kHalf + 100);
  EXPECT_LT(Compress(encrypted + NoiseOf(kHalf, 16))->size(), kHalf * 17 / 10);

  // No two samples overlap in this value.
  const std::string value = NoiseOf(48'000, 256);
  std::string repeated;
  for (int i = 0; i < 17; ++i) repeated += value;
  EXPECT_LT(Compress(repeated)->size(), repeated.size() / 4);
}

}  // namespace
}  // namespace etalon::backup
