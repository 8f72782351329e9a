#include "engine/store/rocksdb/record_cache.h"

#include <map>
#include <string>

#include "common/random.h"
#include "gtest/gtest.h"

namespace etalon::store {
namespace {

TEST(RecordCache, KeysThatShareASlotNeverGetEachOthersValue) {
  RecordCache cache(256);  // It has one slot.
  cache.Put("ab", "c");
  EXPECT_EQ(cache.Get("ab"), "c");
  for (const char* other : {"", "a", "abc"}) EXPECT_EQ(cache.Get(other), std::nullopt);
  cache.Put("a", "bc");
  EXPECT_EQ(cache.Get("ab"), std::nullopt);
  cache.Put("", "");
  EXPECT_EQ(cache.Get(""), "");
  cache.Clear();
  EXPECT_EQ(cache.Get(""), std::nullopt);
}

TEST(RecordCache, StaysWithinItsLimitAndReturnsOnlyCurrentValues) {
  RecordCache cache(32U << 10);
  EXPECT_EQ(cache.bytes(), 0U);
  Random random(1);
  std::map<std::string, std::string> model;
  int hits = 0;
  for (int i = 0; i < 20'000; ++i) {
    if (i % 1000 == 0) {
      cache.Clear();
      model.clear();
    }
    const std::string key = std::to_string(random.Below(200));
    if (const auto value = cache.Get(key)) {
      ASSERT_EQ(*value, model.at(key));
      ++hits;
    }
    const std::size_t size = random.Below(random.Chance(1, 4) ? 6000 : 100);
    cache.Put(key, model.try_emplace(key, size, static_cast<char>(i)).first->second);
    ASSERT_LE(cache.bytes(), cache.max_bytes());
  }
  EXPECT_GT(hits, 2000);
}

}  // namespace
}  // namespace etalon::store
