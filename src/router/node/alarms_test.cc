#include "router/node/alarms.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "common/random.h"

namespace etalon::router {
namespace {

SteadyTime At(std::uint64_t millis) {
  return SteadyTime(std::chrono::milliseconds(static_cast<std::int64_t>(millis)));
}

// What stands, and the order in which it is due.
class Model {
 public:
  void Set(int key, SteadyTime when) { when_[key] = when; }
  void Clear(int key) { when_.erase(key); }
  SteadyTime next() const {
    SteadyTime first = SteadyTime::max();
    for (const auto& [key, when] : when_) first = std::min(first, when);
    return first;
  }
  std::vector<int> TakeDue(SteadyTime now) {
    std::vector<std::pair<SteadyTime, int>> due;
    for (const auto& [key, when] : when_) {
      if (when <= now) due.emplace_back(when, key);
    }
    std::sort(due.begin(), due.end());
    std::vector<int> keys;
    for (const auto& [when, key] : due) {
      keys.push_back(key);
      Clear(key);
    }
    return keys;
  }

 private:
  std::map<int, SteadyTime> when_;
};

// Most are set anew long before they are due, so what is gone piles up behind what stands.
TEST(Alarms, AreDueInOrderWhateverWasClearedOrSetAnew) {
  Random random(1);
  Alarms<int> alarms;
  Model model;
  for (std::uint64_t now = 0; now < 50'000; ++now) {
    const int key = static_cast<int>(random.Below(20));
    if (random.Chance(2, 3)) {
      const SteadyTime when = At(now + random.Below(5000));
      alarms.Set(key, when);
      model.Set(key, when);
    } else {
      alarms.Clear(key);
      model.Clear(key);
    }
    ASSERT_EQ(alarms.next(), model.next());
    if (random.Chance(1, 5)) {
      ASSERT_EQ(alarms.TakeDue(At(now)), model.TakeDue(At(now)));
    }
  }
  EXPECT_EQ(alarms.TakeDue(SteadyTime::max()), model.TakeDue(SteadyTime::max()));
  EXPECT_EQ(alarms.next(), SteadyTime::max());
}

}  // namespace
}  // namespace etalon::router
