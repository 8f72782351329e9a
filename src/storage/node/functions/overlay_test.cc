#include "storage/node/functions/overlay.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "common/random.h"
#include "engine/bucket/map_store.h"

namespace etalon::storage {
namespace {

// Keys that are prefixes of each other, with the bytes that end ranges.
std::string AwkwardKey(Random& random) {
  std::string key;
  for (auto n = random.Below(4); n > 0; --n) key += "\0a\xff"[random.Below(3)];
  return key;
}

TEST(Overlay, BehavesLikeAMapWithRollback) {
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    Random random(seed);
    bucket::testing::MapStore stored;
    std::map<std::string, std::string> committed;
    store::Batch batch;
    for (int i = 0; i < 15; ++i) committed[AwkwardKey(random)] = "stored";
    for (const auto& [key, value] : committed) batch.Put(key, value);
    ASSERT_TRUE(stored.Write(std::move(batch)).ok());
    const auto snapshot = stored.NewSnapshot();
    Overlay overlay({*snapshot, store::ReadMode::kBlocking});
    std::map<std::string, std::string> model = committed;

    for (int step = 0; step < 300; ++step) {
      const std::string key = AwkwardKey(random);
      const auto choice = random.Below(12);
      if (choice < 2) {
        overlay.Write(key, model[key] = std::to_string(step));
      } else if (choice < 4) {
        overlay.Write(key, std::nullopt);
        model.erase(key);
      } else if (choice == 4) {
        overlay.Commit();
        committed = model;
      } else if (choice == 5) {
        overlay.Rollback();
        model = committed;
      }
      ASSERT_EQ(overlay.Get(key)->value_or("absent"), model.contains(key) ? model[key] : "absent");

      const store::KeyRange range{std::string(random.Below(3), 'a'),
                                  std::string(1 + random.Below(3), '\xff')};
      const auto found = overlay.First(range, key);
      ASSERT_TRUE(found.ok());
      const auto expected = model.lower_bound(std::max(key, range.begin));
      ASSERT_EQ(found->has_value(), expected != model.end() && expected->first < range.end);
      if (!found->has_value()) continue;
      ASSERT_EQ(found->value_or(Overlay::Entry()).key, expected->first) << seed << " " << step;
      ASSERT_EQ(found->value_or(Overlay::Entry()).value, expected->second);
    }
  }
}

}  // namespace
}  // namespace etalon::storage
