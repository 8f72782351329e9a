// Many alarms behind one timer: at most one for each key.
#pragma once

// Debian's Abseil uses uintptr_t without including its header.
// clang-format off
#include <cstdint>
#include <absl/container/flat_hash_map.h>
// clang-format on

#include <cstddef>
#include <functional>
#include <queue>
#include <utility>
#include <vector>

#include "common/time.h"

namespace etalon::router {

// Nearly every alarm is cleared before its time, soon after it was set, by the call that it was
// for: so it is only forgotten then, and its place in the order goes when it comes to the front.
template <typename Key>
class Alarms {
 public:
  void Set(const Key& key, SteadyTime when) {
    const auto [it, added] = when_.try_emplace(key, when);
    if (!added && std::exchange(it->second, when) == when) return;
    order_.emplace(when, key);
    if (!added) Settle();
  }
  void Clear(const Key& key) {
    if (when_.erase(key) != 0) Settle();
  }
  // Those that are due, in the order of (time, key); they are cleared.
  std::vector<Key> TakeDue(SteadyTime now) {
    std::vector<Key> due;
    while (!order_.empty() && order_.top().first <= now) {
      due.push_back(order_.top().second);
      Clear(due.back());
    }
    return due;
  }
  SteadyTime next() const { return order_.empty() ? SteadyTime::max() : order_.top().first; }

 private:
  using Place = std::pair<SteadyTime, Key>;
  using Order = std::priority_queue<Place, std::vector<Place>, std::greater<Place>>;
  // One alarm that stays long may have as many behind it that are gone.
  static constexpr std::size_t kGone = 1024;

  bool Stands(const Place& place) const {
    const auto it = when_.find(place.second);
    return it != when_.end() && it->second == place.first;
  }
  void Settle() {
    while (!order_.empty() && !Stands(order_.top())) order_.pop();
    if (order_.size() <= 2 * when_.size() + kGone) return;
    std::vector<Place> stand;
    for (; !order_.empty(); order_.pop()) {
      const Place& place = order_.top();
      if (Stands(place) && (stand.empty() || stand.back() != place)) stand.push_back(place);
    }
    order_ = Order(std::greater<Place>(), std::move(stand));
  }

  absl::flat_hash_map<Key, SteadyTime> when_;
  Order order_;
};

}  // namespace etalon::router
