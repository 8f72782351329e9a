#include "engine/store/delta/delta.h"

#include <algorithm>

#include "engine/store/delta/delta_iterator.h"
#include "engine/store/delta/record_ranges.h"
#include "engine/store/testing/map_iterator.h"
#include "engine/store/testing/model.h"
#include "gmock/gmock.h"

namespace etalon::store {
namespace {

using ::testing::ElementsAre;
using ::testing::Pair;

// Two deltas over a map, as a store has them.
struct Layers {
  Model below;
  Delta older;
  Delta newer;

  std::unique_ptr<Iterator> Walk(const std::string& begin, const std::string& end) const {
    const auto walk = std::make_shared<store::Walk>(store::Walk{begin, end});
    std::unique_ptr<Iterator> it =
        std::make_unique<MapIterator>(std::make_shared<Model>(below), *walk);
    it = NewDeltaIterator(std::make_shared<Delta>(older), nullptr, std::move(it), walk);
    it = NewDeltaIterator(std::make_shared<Delta>(newer), nullptr, std::move(it), walk);
    it->Seek(begin);
    return it;
  }
  std::optional<std::string> Get(const std::string& key) const {
    std::optional<std::string> value;
    if (newer.Get(key, &value) || older.Get(key, &value)) return value;
    const auto found = below.find(key);
    return found == below.end() ? std::nullopt : std::optional(found->second);
  }
};

Model Collect(Iterator& it) {
  Model out;
  for (; it.Valid(); it.Next()) {
    EXPECT_TRUE(out.empty() || out.rbegin()->first < it.key()) << "out of order";
    out.emplace(it.key(), it.value());
  }
  return out;
}

TEST(Delta, LayersOfChangesReadAsOneMap) {
  for (std::uint64_t seed = 0; seed < 40; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    Layers layers;
    Model frozen;  // `below` with what `older` changes
    Model model;
    for (int step = 0; step < 300; ++step) {
      const Batch batch = RandomBatch(random);
      layers.newer.Apply(batch.ops());
      Apply(batch, &model);
      if (random.Chance(1, 20)) {
        layers.below = std::exchange(frozen, model);
        layers.older = std::exchange(layers.newer, {});
      }
      std::string begin = RandomKey(random);
      std::string end = RandomKey(random);
      if (end < begin) std::swap(begin, end);
      ASSERT_EQ(layers.Get(begin),
                model.count(begin) == 0 ? std::nullopt : std::optional(model.at(begin)));
      if (step % 10 != 0 || begin == end) continue;
      ASSERT_EQ(Collect(*layers.Walk("", "")), model);
      const auto it = layers.Walk(begin, end);
      const std::string key = RandomKey(random);
      ASSERT_EQ(Collect(*it), Model(model.lower_bound(begin), model.lower_bound(end)));
      it->Seek(key);
      ASSERT_EQ(Collect(*it),
                key < end ? Model(model.lower_bound(std::max(key, begin)), model.lower_bound(end))
                          : Model());
    }
  }
}

class FailedIterator final : public Iterator {
 public:
  bool Valid() const override { return false; }
  std::string_view key() const override { return {}; }
  std::string_view value() const override { return {}; }
  void Next() override {}
  void Seek(std::string_view /*key*/) override {}
  Status status() const override { return Internal("EIO"); }
};

TEST(Delta, OnlyARangeThatIsKnownToBeEmptyNeedsNoDeletion) {
  Batch batch;
  batch.DeleteRange("a", "k");
  batch.DeleteRange("p", "q");
  Delta delta;
  delta.Apply(batch.ops());
  const Model records = {{"g", ""}, {"q", ""}};
  MapIterator below(std::make_shared<Model>(records), {});
  EXPECT_THAT(DeletionsWithEffect(delta, below), ElementsAre(::testing::FieldsAre("a", "k")));
  FailedIterator failed;
  EXPECT_EQ(DeletionsWithEffect(delta, failed).size(), 2U);
}

TEST(Delta, DroppedRangesThatMeetBecomeOne) {
  Delta delta;
  const auto drop = [&delta](const char* begin, const char* end) {
    Batch batch;
    batch.DeleteRange(begin, end);
    delta.Apply(batch.ops());
    Model out;
    PersistentMap::Cursor range(delta.dropped());
    for (range.Seek(""); range.Valid(); range.Next()) out.emplace(range.value(), range.key());
    return out;
  };
  drop("b", "c");
  EXPECT_THAT(drop("e", "f"), ElementsAre(Pair("b", "c"), Pair("e", "f")));
  EXPECT_THAT(drop("c", "d"), ElementsAre(Pair("b", "d"), Pair("e", "f")));
  EXPECT_THAT(drop("bb", "cc"), ElementsAre(Pair("b", "d"), Pair("e", "f")));
  EXPECT_THAT(drop("a", "g"), ElementsAre(Pair("a", "g")));
}

TEST(Delta, ARecordRangeThatCannotBeReadIsKept) {
  const KeyRange range = KeyedRange(RoutingValue(1), 10);
  RangeSet ranges;
  ranges.Add(range.begin, range.end);
  std::vector<KeyRange> kept;
  const auto open = [](const RangeSet::Range&) { return std::make_unique<FailedIterator>(); };
  EXPECT_FALSE(RecordRangeKeys(ranges, open, kept).Valid());
  EXPECT_THAT(kept, ElementsAre(range));
}

}  // namespace
}  // namespace etalon::store
