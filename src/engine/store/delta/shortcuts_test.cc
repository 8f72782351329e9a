#include "engine/store/delta/shortcuts.h"

#include <bitset>
#include <string>

#include "engine/store/testing/model.h"

namespace etalon::store {
namespace {

TEST(RangeSetTest, AgreesWithASetOfKeys) {
  constexpr std::size_t kKeys = 2000;
  Random random(1);
  RangeSet ranges;
  std::bitset<kKeys + 100> keys;
  for (int step = 0; step < 3000; ++step) {
    const std::uint64_t from = random.Below(kKeys);
    const std::uint64_t to = from + random.Between(1, step % 50 == 0 ? 90 : 6);
    const bool adds = random.Chance(1, 2);
    adds ? ranges.Add(JobKey(from), JobKey(to)) : ranges.Remove(JobKey(from), JobKey(to));
    for (std::uint64_t i = from; i < to; ++i) keys[i] = adds;
    ASSERT_EQ(ranges.map().values(), (keys & ~(keys << 1)).count());
    for (std::uint64_t i = 0; step % 100 == 0 && i < kKeys; ++i) {
      ASSERT_EQ(ranges.Containing(JobKey(i)).has_value(), keys.test(i));
      ASSERT_EQ(ranges.Reaching(JobKey(i + 1)).has_value(), keys.test(i));
    }
  }
}

TEST(ShortcutsTest, TheNextDeltaKeepsBothSidesOfTheNewRecords) {
  Shortcuts shortcuts;
  shortcuts.Report(JobKey(0), JobKey(5000));
  shortcuts.AdoptReports();
  PersistentMap records;
  for (std::uint64_t i = 0; i < 5000; ++i) records.PutTombstone(JobKey(i));
  records.Put(JobKey(2000), "");
  records.Put(JobKey(2500), "");
  const Shortcuts above = shortcuts.Above(records);
  for (std::uint64_t i = 0; i < 5000; ++i) {
    ASSERT_EQ(above.ranges().Containing(JobKey(i)).has_value(), i < 2000 || i > 2500) << i;
  }
}

TEST(ShortcutsTest, TheirMemoryIsBounded) {
  Shortcuts shortcuts;
  shortcuts.Report("a", std::string(Shortcuts::kMaxBytes / 2, 'b'));
  shortcuts.AdoptReports();
  EXPECT_TRUE(shortcuts.ranges().map().empty());
  for (std::uint64_t i = 1; i <= 40'000; ++i) {
    shortcuts.Report(JobKey(2 * i), JobKey(2 * i + 1));
    if (i % 10'000 == 0) shortcuts.AdoptReports();
  }
  EXPECT_GT(shortcuts.ranges().map().values(), 7000U);
  EXPECT_LT(shortcuts.ranges().map().Bytes("", ""), Shortcuts::kMaxBytes / 2);
}

}  // namespace
}  // namespace etalon::store
