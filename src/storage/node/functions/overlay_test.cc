#include "storage/node/functions/overlay.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "common/random.h"
#include "engine/bucket/testing/map_store.h"

namespace etalon::storage {
namespace {

// Keys that are prefixes of each other, with the bytes that end ranges.
std::string AwkwardKey(Random& random) {
  std::string key;
  for (auto n = random.Below(4); n > 0; --n) key += "\0a\xff"[random.Below(3)];
  return key;
}

TEST(Overlay, BehavesLikeAMapWithRollback) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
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
      } else if (choice == 6 && seed > 50) {
        const store::KeyRange deleted{key, AwkwardKey(random)};
        overlay.DeleteRange(deleted);
        std::erase_if(model, [&](const auto& record) { return deleted.Contains(record.first); });
      }
      ASSERT_EQ(overlay.Get(key)->value_or("absent"), model.contains(key) ? model[key] : "absent");

      const store::KeyRange range{std::string(random.Below(3), 'a'),
                                  std::string(1 + random.Below(3), '\xff')};
      const std::string before = AwkwardKey(random);
      const std::optional<Overlay::Entry> last = overlay.Last(range, before).value();
      const auto below = std::make_reverse_iterator(model.lower_bound(std::min(before, range.end)));
      ASSERT_EQ(last.has_value(), below != model.rend() && below->first >= range.begin);
      if (last) {
        ASSERT_EQ(last->key, below->first) << seed << " " << step;
        ASSERT_EQ(last->value, below->second);
      }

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
