#include "sim/runner/shrink.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace etalon::sim {

ActSet Shrink(std::uint64_t acts, const StillFails& still_fails,
              const std::function<bool()>& enough) {
  ActSet without;
  for (std::uint64_t size = std::max<std::uint64_t>(acts, 1); !enough();) {
    std::vector<std::uint64_t> left;
    for (std::uint64_t act = 0; act < acts; ++act) {
      if (!without.contains(act)) left.push_back(act);
    }
    bool smaller = false;
    for (std::size_t from = 0; from < left.size() && !enough(); from += size) {
      ActSet more = without;
      const std::size_t to = std::min<std::size_t>(left.size(), from + size);
      for (std::size_t i = from; i < to; ++i) more.insert(left[i]);
      const auto asked = still_fails(more);
      if (!asked) continue;
      // Without these the story may go another way, with fewer acts or more.
      acts = *asked;
      without = std::move(more);
      smaller = true;
    }
    if (size > 1) {
      size = (size + 1) / 2;
    } else if (!smaller) {
      break;
    }
  }
  without.erase(without.lower_bound(acts), without.end());
  return without;
}

}  // namespace etalon::sim
