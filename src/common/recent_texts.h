// A bounded set of texts, each of which is dropped a fixed time after it was last added.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "common/time.h"

namespace etalon {

class RecentTexts {
 public:
  RecentTexts(Duration period, std::size_t capacity) : period_(period), capacity_(capacity) {}

  // Returns false if the set is full of other texts.
  bool Add(const std::string& text, SteadyTime now) {
    if (!until_.contains(text)) {
      std::erase_if(until_, [now](const auto& entry) { return entry.second <= now; });
      if (until_.size() >= capacity_) return false;
    }
    until_[text] = now + period_;
    return true;
  }

  bool Contains(const std::string& text, SteadyTime now) const {
    const auto found = until_.find(text);
    return found != until_.end() && now < found->second;
  }

  // Sorted.
  std::vector<std::string> All(SteadyTime now) const {
    std::vector<std::string> texts;
    for (const auto& [text, until] : until_) {
      if (now < until) texts.push_back(text);
    }
    return texts;
  }

 private:
  const Duration period_;
  const std::size_t capacity_;
  std::map<std::string, SteadyTime> until_;
};

}  // namespace etalon
