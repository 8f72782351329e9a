#include "kube/objects/packed.h"

#include <gtest/gtest.h>

#include "common/random.h"

namespace etalon::kube {
namespace {

TEST(PackedTest, GivesBackWhatItWasMadeOf) {
  Random random(1);
  for (const std::size_t size : {0, 1, 255, 256, 257, 5000, 1'000'000}) {
    std::string noise;
    while (noise.size() < size) noise.push_back(static_cast<char>(random.Below(256)));
    EXPECT_EQ(Packed(noise).Text(), noise) << size;
    const std::string same(size, 'a');
    EXPECT_EQ(Packed(same).Text(), same) << size;
    EXPECT_TRUE(Packed(same) == Packed(same));
    EXPECT_EQ(Packed(same) == Packed(noise), size == 0);
  }
  EXPECT_EQ(Packed().Text(), "");
}

}  // namespace
}  // namespace etalon::kube
